package import Glibc
import Threads

/// A child process whose output is read line by line, so that a test can wait for a line or for the end of the process.
/// It is killed with its last reference.
package final class ChildProcess: Sendable {
    /// The exit code or the signal that ended a process.
    package enum ExitStatus: Hashable, Sendable {
        case exited(Int32)
        case killed(signal: Int32)
    }

    package let processID: pid_t
    private let record: ChildRecord

    /// Starts `program`, and returns when that is done. Standard output and error go into one log, and `onLine` gets
    /// each line as it arrives.
    package init(
        _ program: String, _ arguments: [String], onLine: (@Sendable (String) -> Void)? = nil
    ) throws {
        var ends: [Int32] = [-1, -1]
        // Other children must not inherit these, or they would keep this log open.
        let kind = Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue)
        guard socketpair(AF_UNIX, kind, 0, &ends) == 0 else { throw ChildFailure("socketpair", errno) }
        let output = ends[0]
        let input = ends[1]
        let record = ChildRecord(onLine: onLine)
        let isStarted = Semaphore()
        // A child may ask the kernel to kill it when the thread that started it ends, so this one lasts as long.
        startThread {
            let process = Result { try spawn(program, arguments, output: input, errors: input) }
            _ = close(input)
            record.started(process)
            isStarted.post()
            if case .success(let process) = process { Self.follow(process, output, record) }
            _ = close(output)
        }
        isStarted.wait()
        processID = try record.process.get()
        self.record = record
    }

    deinit { send(SIGKILL) }

    /// `true` until it has ended.
    package var isRunning: Bool { record.isRunning }

    package func send(_ signal: Int32) {
        record.whileRunning { _ = Glibc.kill(processID, signal) }
    }

    /// Kills it as a crash would, and returns when it has ended.
    package func kill() async {
        send(SIGKILL)
        _ = await waitForExit()
    }

    /// Asks it to end with SIGTERM, and returns how it ended.
    package func terminate() async -> ExitStatus {
        send(SIGTERM)
        return await waitForExit()
    }

    /// Waits until it has ended, and returns how. Kills it after ``hangLimit``.
    package func waitForExit() async -> ExitStatus {
        let limit = Task {
            try await Task.sleep(for: hangLimit)
            send(SIGKILL)
        }
        defer { limit.cancel() }
        return await record.waitForExit()
    }

    /// Returns `true` when a log line contains `text`, and `false` if the process ends first, or after ``hangLimit``.
    @discardableResult
    package func waitForLog(containing text: String) async -> Bool {
        let limit = Task {
            try await Task.sleep(for: hangLimit)
            record.stopWaiting(text)
        }
        defer { limit.cancel() }
        return await record.waitForLog(containing: text)
    }

    /// The lines of the log so far.
    package var log: [String] { record.lines }

    /// Reads the log until its end, then reaps the process.
    private static func follow(_ process: pid_t, _ output: Int32, _ record: ChildRecord) {
        var rest: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while case let count = read(output, &buffer, buffer.count), count > 0 {
            rest += buffer[..<count]
            var lines = rest.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            rest = Array(lines.removeLast())
            record.append(lines.map { String(decoding: $0, as: UTF8.self) })
        }
        var status: Int32 = 0
        _ = waitpid(process, &status, 0)
        let signal = status & 0x7F
        record.ended(signal == 0 ? .exited(status >> 8 & 0xFF) : .killed(signal: signal))
    }
}
