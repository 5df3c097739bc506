import Glibc
import Synchronization

/// A progress line for operations that take longer than a second. It appears only if standard error is a terminal, and
/// disappears before other output is written.
///
/// The state is global because a process has one terminal.
package enum Progress {
    private struct State {
        var text = ""
        /// Earliest time of the next output, in milliseconds of the monotonic clock.
        var dueAt: Int64 = 0
        var hasBegun = false
        var isOnScreen = false
    }

    private static let state = Mutex(State())
    package static let isShown = isatty(STDERR_FILENO) == 1 && environment("TERM") != "dumb"
    private static let delay: Int64 = 1000
    /// Milliseconds between two updates: short enough to look alive, long enough to cost nothing.
    private static let interval: Int64 = 200

    /// Starts an operation. Its text appears after a second, or at once if `isDelayed` is `false`.
    package static func begin(_ text: String, isDelayed: Bool = true) {
        guard isShown else { return }
        state.withLock { state in
            state.text = text
            state.hasBegun = true
            state.dueAt = now + (isDelayed ? delay : 0)
        }
        if !isDelayed { tick() }
    }

    /// Changes the text. `text` is called only if an update is due.
    package static func update(_ text: () -> String) {
        guard isDue else { return }
        let text = text()
        state.withLock { $0.text = text }
        tick()
    }

    /// Shows the current text if an update is due.
    package static func tick() {
        guard isDue else { return }
        state.withLock { state in
            state.dueAt = now + interval
            state.isOnScreen = true
            let width = Terminal.width(of: STDERR_FILENO) ?? 80
            writeError("\r" + cut(printable(state.text), to: width - 1) + Self.eraseRest)
        }
    }

    /// Erases the line before other output. The next update shows it again.
    package static func clear() {
        guard isShown else { return }
        state.withLock { state in
            if state.isOnScreen { writeError("\r" + Self.eraseRest) }
            state.isOnScreen = false
        }
    }

    /// Erases the line and ends the operation.
    package static func end() {
        clear()
        state.withLock { $0.hasBegun = false }
    }

    private static let eraseRest = "\u{1B}[K"

    private static var isDue: Bool { isShown && state.withLock { $0.hasBegun && now >= $0.dueAt } }

    private static var now: Int64 {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
    }
}

/// A count with grouped digits: `12 034`.
package func grouped(_ count: Int) -> String {
    var digits = String(count.magnitude)
    var groups: [String] = []
    while digits.count > 3 {
        groups.insert(String(digits.suffix(3)), at: 0)
        digits.removeLast(3)
    }
    return (count < 0 ? "-" : "") + ([digits] + groups).joined(separator: " ")
}
