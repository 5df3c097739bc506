import Glibc
import Synchronization

/// Keeps drivers hanging until the test opens it.
final class Gate: Sendable {
    private let isOpened = Atomic(false)
    private let sleepers = Mutex<[CheckedContinuation<Void, Never>]>([])
    /// Readable once the gate is open.
    private let ends: (reader: Int32, writer: Int32)

    init() {
        var ends: [Int32] = [-1, -1]
        precondition(Glibc.pipe(&ends) == 0, "no pipe: \(errno)")
        self.ends = (ends[0], ends[1])
    }

    deinit {
        close(ends.reader)
        close(ends.writer)
    }

    var isOpen: Bool { isOpened.load(ordering: .acquiring) }

    func open() {
        let waiting = sleepers.withLock { sleepers in
            isOpened.store(true, ordering: .releasing)
            defer { sleepers = [] }
            return sleepers
        }
        for sleeper in waiting { sleeper.resume() }
        write(ends.writer, "x", 1)
    }

    /// Returns when the gate is open. Ignores cancellation.
    func sleep() async {
        await withCheckedContinuation { sleeper in
            let isOver = sleepers.withLock { sleepers in
                if !isOpen { sleepers.append(sleeper) }
                return isOpen
            }
            if isOver { sleeper.resume() }
        }
    }

    /// Blocks the thread in the C library until the gate is open.
    func block() {
        var waiting = pollfd(fd: ends.reader, events: Int16(POLLIN), revents: 0)
        while !isOpen { _ = poll(&waiting, 1, -1) }
    }
}
