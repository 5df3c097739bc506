import ArgumentParser
import Console
import ControlClient
import Glibc
import Model

struct JoinCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "join", abstract: "Join a cluster by address, with its key in place. For a site, see invite.",
        discussion: """
            Has the effect of `seeds` in the configuration, without a restart. The gateway keeps the addresses until \
            covey leave, and goes on trying them after this command has ended. Both gateways need the same key: \
            covey key generate.
            """)

    @Argument(help: ArgumentHelp("Address of a gateway in the cluster.", valueName: "host:port"))
    var addresses: [String]

    @Option(help: ArgumentHelp("How long to wait for an answer.", valueName: "time"))
    var timeout = "30s"

    @OptionGroup var daemon: DaemonOptions

    /// Microseconds between two requests for the progress.
    private static let pause: useconds_t = 250_000

    func run() throws {
        guard let limit = Duration(text: timeout), limit > .zero else {
            throw Failure(.usage, "--timeout \"\(timeout)\" is not a duration; write 30s or 2 min")
        }
        defer { Progress.end() }
        Progress.begin("waiting for the daemon")
        let order = "/v1/join?" + addresses.map { "address=" + percentEncoded($0) }.joined(separator: "&")
        let end = ContinuousClock.now.advanced(by: limit)
        var answer = try daemon.client.post(order)
        while Self.joined(answer).isEmpty, ContinuousClock.now < end {
            let count = addresses.count
            Progress.update { "waiting for \(count == 1 ? "an answer" : "one of \(count) addresses to answer")" }
            usleep(Self.pause)
            answer = try daemon.client.post(order)
        }
        Progress.end()
        let joined = Self.joined(answer)
        guard !joined.isEmpty else { throw Failure(.unhealthy, Self.complaint(answer, timeout)) }
        let output = Output()
        let alive = answer["alive"]?.integer ?? 0
        try output.line(
            "joined: \(joined.joined(separator: ", ")); \(alive) other gateway\(alive == 1 ? " is" : "s are") alive")
        try output.flush()
    }

    private static func joined(_ answer: JSONValue) -> [String] {
        (answer["addresses"]?.elements ?? []).compactMap { entry in
            guard let name = entry["member"]?.string else { return nil }
            return "\(printable(name)) at \(entry["address"]?.string ?? "–")"
        }
    }

    private static func complaint(_ answer: JSONValue, _ timeout: String) -> String {
        if let error = answer["link_error"]?.string {
            return "this gateway's own link to the cluster is down: \(error)"
        }
        let reasons = (answer["addresses"]?.elements ?? []).map { entry in
            "\(entry["address"]?.string ?? "–"): \(entry["error"]?.string ?? "no answer")"
        }
        return "no gateway answered within \(timeout); still trying. " + reasons.joined(separator: "; ")
    }
}
