import ArgumentParser
import Glibc
import Posix

/// Stands between `covey state lock` and its program. Each of the two ends the program if the other is killed.
struct LockGuardCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lock-guard", abstract: "Run a program, and end it when the parent process ends.",
        shouldDisplay: false)

    /// Microseconds between two looks at the processes.
    static let pause: useconds_t = 20_000

    @Argument(help: "The id of the parent process.")
    var parent: pid_t

    @Argument(help: "The milliseconds between SIGTERM and SIGKILL.")
    var grace: Int

    @Argument(parsing: .postTerminator)
    var program: [String]

    func run() throws {
        var child = try ChildProgram(program)
        while getppid() == parent {
            if let number = child.pendingSignal() { child.signalAll(number) }
            child.reap()
            if let code = child.exitCode, Descendants.running.isEmpty { throw ExitCode(code) }
            // Looking for descendants costs more than looking for the program's end.
            usleep(child.exitCode == nil ? Self.pause : 5 * Self.pause)
        }
        child.terminateAll(grace: .milliseconds(grace))
    }
}
