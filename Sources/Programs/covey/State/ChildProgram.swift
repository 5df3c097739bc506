import Console
import Glibc
import Model
import Posix
import StateRuntime
import Synchronization

/// A program that this process runs, and to which it passes SIGTERM, SIGINT and SIGHUP. There can be only one.
///
/// It gets a process group of its own, so that the children of a script end with it. One that reads from a terminal
/// must stay in the terminal's group; then only the program itself is ended.
struct ChildProgram {
    private let process: pid_t

    init(_ words: [String], environment: [String: String]) throws {
        for (name, value) in environment { setenv(name, value, 1) }
        let arguments = words.map { strdup($0) } + [nil]
        defer { for argument in arguments { free(argument) } }
        var (attributes, unblocked, restored) = (posix_spawnattr_t(), sigset_t(), sigset_t())
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        sigaddset(&restored, SIGPIPE)
        posix_spawnattr_setsigmask(&attributes, &unblocked)
        posix_spawnattr_setsigdefault(&attributes, &restored)
        let hasGroup = isatty(STDIN_FILENO) == 0
        posix_spawnattr_setflags(
            &attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | (hasGroup ? POSIX_SPAWN_SETPGROUP : 0)))
        var process: pid_t = 0
        let code = posix_spawnp(&process, words[0], nil, &attributes, arguments, environ)
        guard code == 0 else { throw Failure(.usage, SystemError("start", words[0], number: code).description) }
        self.process = process
        signalTarget.store(hasGroup ? -process : process, ordering: .relaxed)
        for number in [SIGTERM, SIGINT, SIGHUP] { signal(number) { kill(signalTarget.load(ordering: .relaxed), $0) } }
    }

    /// The exit code as a shell gives it; `nil` if the program still runs after this time.
    func wait(for time: Duration) -> Int32? {
        let end = Alarm.now + time
        var status: Int32 = 0
        while waitpid(process, &status, WNOHANG) == 0 {
            guard Alarm.now < end else { return nil }
            usleep(10_000)
        }
        return status & 0x7F == 0 ? status >> 8 & 0xFF : 128 + status & 0x7F
    }

    func terminate(grace: Duration) {
        let target = signalTarget.load(ordering: .relaxed)
        kill(target, SIGTERM)
        if wait(for: grace) == nil || target < 0 { kill(target, SIGKILL) }
    }
}

private let signalTarget = Atomic<pid_t>(0)
