import Glibc
import Synchronization

/// Asks systemd if a time service has set the clock. The sandbox of `covey.service` refuses the question to the kernel,
/// as the same system call sets the clock. Never blocks.
final class TimeService: Sendable {
    static let shared = TimeService(
        mark: "/run/systemd/timesync/synchronized",
        // The answer of D-Bus may take 25 s.
        command: "timeout 30 timedatectl show --property=NTPSynchronized --value 2>/dev/null")

    private struct State {
        var isSynchronized = false
        /// The running command.
        nonisolated(unsafe) var stream: UnsafeMutablePointer<FILE>?
        var output: [UInt8] = []
        /// Seconds of the monotonic clock.
        var due = 0
    }

    /// Seconds between two questions. A synchronized clock is right for hours without its service.
    private static let retry = 10
    private static let recheck = 600

    /// systemd-timesyncd creates this file once it has set the clock.
    private let mark: String
    /// Prints `yes` if any service, such as chrony, has set it.
    private let command: String
    private let state = Mutex(State())

    init(mark: String, command: String) {
        self.mark = mark
        self.command = command
    }

    /// The latest answer. Starts the next question if it is due.
    var isSynchronized: Bool {
        if access(mark, F_OK) == 0 { return true }
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return state.withLock { state in
            if state.stream == nil, time.tv_sec >= state.due { start(&state) }
            if let stream = state.stream, readAnswer(stream, &state) {
                pclose(stream)
                state.stream = nil
                state.isSynchronized = state.output.starts(with: "yes".utf8)
                state.due = time.tv_sec + (state.isSynchronized ? Self.recheck : Self.retry)
            }
            return state.isSynchronized
        }
    }

    private func start(_ state: inout State) {
        state.output = []
        guard let stream = popen(command, "re") else { return }
        _ = fcntl(fileno(stream), F_SETFL, O_NONBLOCK)
        state.stream = stream
    }

    /// Returns `true` at the end of the answer.
    private func readAnswer(_ stream: UnsafeMutablePointer<FILE>, _ state: inout State) -> Bool {
        var buffer = [UInt8](repeating: 0, count: 64)
        while true {
            let count = read(fileno(stream), &buffer, buffer.count)
            guard count > 0 else { return count == 0 || (errno != EAGAIN && errno != EINTR) }
            if state.output.count < buffer.count { state.output += buffer[..<count] }
        }
    }
}
