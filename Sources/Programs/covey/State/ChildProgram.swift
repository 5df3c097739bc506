import Console
import Glibc
import Model
import Posix
import StateRuntime
import Synchronization

/// A program that this process runs, with all that the program starts. There can be only one.
struct ChildProgram {
    private static let passedSignals = [SIGTERM, SIGINT, SIGHUP]

    let process: pid_t
    /// As a shell gives it; `nil` while the program itself runs.
    private(set) var exitCode: Int32?

    /// - Parameter hasOwnGroup: `true` keeps signals for this process's group away from it. It then cannot read from
    ///   a terminal.
    init(_ words: [String], hasOwnGroup: Bool = false) throws {
        try Descendants.adoptOrphans()
        for number in Self.passedSignals { signal(number) { receivedSignal.store($0, ordering: .relaxed) } }
        let arguments = words.map { strdup($0) } + [nil]
        defer { for argument in arguments { free(argument) } }
        var attributes = posix_spawnattr_t()
        var unblocked = sigset_t()
        var restored = sigset_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        sigaddset(&restored, SIGPIPE)
        posix_spawnattr_setsigmask(&attributes, &unblocked)
        posix_spawnattr_setsigdefault(&attributes, &restored)
        posix_spawnattr_setflags(
            &attributes,
            Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | (hasOwnGroup ? POSIX_SPAWN_SETPGROUP : 0)))
        var process: pid_t = 0
        let code = posix_spawnp(&process, words[0], nil, &attributes, arguments, environ)
        guard code == 0 else { throw Failure(.usage, SystemError("start", words[0], number: code).description) }
        self.process = process
    }

    /// The SIGTERM, SIGINT or SIGHUP that this process has got since the last call, to be passed on.
    func pendingSignal() -> Int32? {
        let number = receivedSignal.exchange(0, ordering: .relaxed)
        return number == 0 ? nil : number
    }

    /// Collects the processes that have ended, and updates ``exitCode``.
    mutating func reap() {
        var status: Int32 = 0
        while case let ended = waitpid(-1, &status, WNOHANG), ended > 0 {
            if ended == process { exitCode = status & 0x7F == 0 ? status >> 8 & 0xFF : 128 + status & 0x7F }
        }
    }

    /// Sends the signal to the program, and to all that it has started.
    func signalAll(_ number: Int32) {
        for process in Descendants.running { kill(process, number) }
    }

    /// Ends them by SIGTERM, and by SIGKILL after `grace`. Returns when none is left that this user may end.
    mutating func terminateAll(grace: Duration) {
        signalAll(SIGTERM)
        let end = TickTimer.now + grace
        while Descendants.running.count(where: { kill($0, TickTimer.now < end ? 0 : SIGKILL) == 0 }) > 0 {
            usleep(10_000)
            reap()
        }
        reap()
    }
}

private let receivedSignal = Atomic<Int32>(0)
