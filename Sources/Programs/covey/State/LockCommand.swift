import ArgumentParser
import Console
import ControlClient
import Glibc
import Model
import SharedState
import StateRuntime

struct LockCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lock", abstract: "Run a program while holding a lock in a linearizable bucket.",
        discussion: """
            Waits for the lock, renews it while the program runs, and exits with the program's code. If the lock cannot \
            be renewed, it ends the program and exits with 1. The program gets $COVEY_FENCING_TOKEN, which is higher for \
            each holder. A paused program may outlive its lock, so the resource should refuse older tokens.
            """)

    @OptionGroup var options: BucketOptions

    @Argument(help: "The key of the lock.")
    var key: String

    @Option(
        name: .customLong("for"),
        help: ArgumentHelp(
            "The lease: how long others wait after the holder has died. 1s to 1d.", valueName: "duration"))
    var lease = "30s"

    @Argument(parsing: .postTerminator, help: "After --, the program and its arguments.")
    var program: [String] = []

    func run() throws {
        guard let lease = Duration(text: lease), (.seconds(1) ... .seconds(86_400)).contains(lease) else {
            throw Failure(.usage, "--for must be a duration from 1s to 1d, not \(lease)")
        }
        guard !program.isEmpty else {
            throw Failure(.usage, "name the program: covey state lock BUCKET KEY -- PROGRAM…")
        }
        let gateway = try options.client.daemon.document("/v1/status")["gateway"]?.string ?? ""
        var lock = Lock(
            BucketKey(key),
            owner: "\(gateway), process \(getpid()) (\(String(UInt64.random(in: .min ... .max), radix: 36)))",
            lease: lease)
        let token = try acquire(&lock)
        defer { if let release = lock.release { _ = try? perform(release) } }
        let child = try ChildProgram(program, environment: ["COVEY_FENCING_TOKEN": String(token)])
        while case .held(_, let until) = lock.state, Alarm.now < until {
            if let code = child.wait(for: min(lock.due, until) - Alarm.now) {
                if code == 0 { return }
                throw ExitCode(code)
            }
            let result = try? perform(lock.request(now: Alarm.now), within: until - Alarm.now)
            lock.receive(result ?? .failure(StateError(.unknown, "no answer")), now: Alarm.now)
        }
        child.terminate(grace: lease / 20)
        throw Failure(.unhealthy, "the lock could not be renewed, so \(program[0]) was ended; see covey state list")
    }

    private func acquire(_ lock: inout Lock) throws -> UInt64 {
        var reported: String?
        while true {
            let result = try perform(lock.request(now: Alarm.now))
            if case .failure(let error) = result, error.code != .conflict, error.code != .unknown {
                throw Failure(error.code == .unavailable ? .unhealthy : .usage, error.description)
            }
            lock.receive(result, now: Alarm.now)
            switch lock.state {
            case .held(let token, let until): if Alarm.now < until { return token }
            case .lost: throw Failure(.unhealthy, "the lock was lost at once: choose a longer lease with --for")
            case .notALock: throw Failure(.usage, "the key \(key) has a value that is not a lock: choose another key")
            case .waiting(let holder):
                if let holder, holder != reported { printMessage("waiting for the lock, which is held by \(holder)") }
                reported = holder
            }
            usleep(useconds_t(clamping: (lock.due - Alarm.now).nanoseconds / 1000))
        }
    }

    private func perform(_ request: StateRequest, within time: Duration = .seconds(20)) throws -> StateResult {
        var client = options.client
        client.daemon.timeout = max(time, .milliseconds(1))
        let answer = try client.send(request).json
        if let code = answer["code"]?.string, code != "absent" {
            return .failure(StateError(StateError.Code(rawValue: code) ?? .unknown, answer.text("error")))
        }
        let entry = answer["value"]?.string.map {
            StateEntry(key: request.key, value: .text($0), revision: answer.text("revision"))
        }
        return .success(StateResponse(entry))
    }
}
