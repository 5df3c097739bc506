import CCovey
import Glibc
import Model
import Posix

/// A running program whose output is read line by line. It has a process group of its own, which ends with this object.
final class Subprocess {
    /// Standard output or error.
    struct Pipe {
        fileprivate var descriptor: Int32
        fileprivate let lineLimit: Int
        /// The beginning of the next line. A program that is killed leaves half a line here.
        fileprivate(set) var partial: [UInt8] = []

        /// The lines that one read completes, cut to the limit; `nil` if there is nothing to read.
        mutating func read() -> [[UInt8]]? {
            guard descriptor >= 0 else { return nil }
            var buffer = [UInt8](repeating: 0, count: 16_384)
            let count = Glibc.read(descriptor, &buffer, buffer.count)
            if count < 0, errno == EAGAIN || errno == EINTR { return nil }
            guard count > 0 else {
                close(exchange(&descriptor, with: -1))
                return []
            }
            var lines: [[UInt8]] = []
            for (index, part) in buffer[..<count].split(separator: 0x0A, omittingEmptySubsequences: false).enumerated()
            {
                if index > 0 { lines.append(exchange(&partial, with: [])) }
                partial += part.prefix(lineLimit - partial.count)
            }
            return lines
        }
    }

    var output: Pipe
    var errors: Pipe
    private let process: pid_t
    private var status: Int32?

    /// Time between SIGTERM and SIGKILL, in steps of 10 ms.
    private static let graceSteps = 50

    init(_ words: [String]) throws(SystemError) {
        var (out, error): ([Int32], [Int32]) = ([-1, -1], [-1, -1])
        defer { for descriptor in out + error where descriptor >= 0 { close(descriptor) } }
        guard pipe(&out) == 0, pipe(&error) == 0 else { throw SystemError("start", words[0]) }
        for descriptor in [out[0], error[0]] { _ = fcntl(descriptor, F_SETFL, O_NONBLOCK) }
        process = try Self.spawn(words, output: out[1], errors: error[1])
        // One byte beyond the limit shows that the payload is too long.
        output = Pipe(descriptor: exchange(&out[0], with: -1), lineLimit: Limits.payloadBytes + 1)
        errors = Pipe(descriptor: exchange(&error[0], with: -1), lineLimit: 300)
    }

    deinit {
        if exitCode == nil {
            kill(-process, SIGTERM)
            for _ in 0..<Self.graceSteps where exitCode == nil { usleep(10_000) }
        }
        if exitCode == nil {
            kill(-process, SIGKILL)
            waitpid(process, nil, 0)
        }
        for pipe in [output, errors] where pipe.descriptor >= 0 { close(pipe.descriptor) }
    }

    /// As a shell gives it; `nil` while the program runs.
    var exitCode: Int32? {
        var found: Int32 = 0
        if status == nil, waitpid(process, &found, WNOHANG) != 0 {
            status = found
            kill(-process, SIGKILL)
        }
        return status.map { $0 & 0x7F == 0 ? $0 >> 8 & 0xFF : 128 + $0 & 0x7F }
    }

    /// Returns when there is output, and after 250 ms at the latest.
    func wait() {
        var pipes = [output, errors].map { pollfd(fd: $0.descriptor, events: Int16(POLLIN), revents: 0) }
        poll(&pipes, 2, output.descriptor < 0 ? 20 : 250)
    }

    private static func spawn(_ words: [String], output: Int32, errors: Int32) throws(SystemError) -> pid_t {
        var actions = posix_spawn_file_actions_t()
        var attributes = posix_spawnattr_t()
        posix_spawn_file_actions_init(&actions)
        posix_spawnattr_init(&attributes)
        // Python would keep lines until its buffer is full. Other variables of the service are not for its children.
        let variables: [String] =
            ["PYTHONUNBUFFERED=1"]
            + ["PATH", "HOME", "LANG", "TZ"].compactMap { (name: String) in
                getenv(name).map { "\(name)=\(String(cString: $0))" }
            }
        let arguments = words.map { strdup($0) } + [nil]
        let environment = variables.map { strdup($0) } + [nil]
        defer {
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
            for text in arguments + environment { free(text) }
        }
        posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
        posix_spawn_file_actions_adddup2(&actions, output, 1)
        posix_spawn_file_actions_adddup2(&actions, errors, 2)
        _ = covey_spawn_close_from(&actions, 3)
        var none = sigset_t()
        var all = sigset_t()
        sigfillset(&all)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setsigdefault(&attributes, &all)
        posix_spawnattr_setflags(
            &attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP))
        var process: pid_t = 0
        let code = posix_spawnp(&process, words[0], &actions, &attributes, arguments, environment)
        guard code == 0 else {
            let start = code == ENOENT ? (try? File.read(words[0], limit: 256)) ?? [] : []
            let firstLine = start.prefix { $0 != 0x0A }
            guard firstLine.starts(with: "#!".utf8) else { throw SystemError("start", words[0], number: code) }
            let hint = firstLine.last == 0x0D ? " (the script has Windows line ends: convert it with dos2unix)" : ""
            throw SystemError("start", "the interpreter in the first line of \(words[0])\(hint)", number: code)
        }
        return process
    }
}
