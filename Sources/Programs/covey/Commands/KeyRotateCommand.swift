import ArgumentParser
import Console
import ControlClient
import Glibc
import Model

extension KeyCommand {
    struct Rotate: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rotate",
            abstract: "Changes the key of the whole cluster while it runs, from any one of its gateways.",
            discussion: """
                The gateway creates a key and sends it to all others. They use it once all of them have it, and delete \
                the old key once all of them use the new one. The change waits for a gateway that is away, unless \
                --without names it; that one receives the key when it returns. Ctrl-C ends only this command: run it \
                again to go on watching.
                """)

        @Option(
            help: ArgumentHelp(
                "A gateway that is away: use the new key without waiting for it. Can be repeated.", valueName: "node"))
        var without: [String] = []

        @Flag(help: "Show the progress and change nothing. Exits with 1 while a change waits for an absent gateway.")
        var status = false

        @Flag(help: "Cancel the change in progress and return to the previous key.")
        var abort = false

        @OptionGroup var daemon: DaemonOptions

        /// Microseconds between two requests for the progress.
        private static let pause: useconds_t = 500_000

        func validate() throws {
            if status, abort || !without.isEmpty {
                throw ValidationError("--status cannot be combined with --abort or --without")
            }
            if abort, !without.isEmpty { throw ValidationError("--abort cannot be combined with --without") }
        }

        func run() throws {
            if status { return try printStatus() }
            defer { Progress.end() }
            Progress.begin("waiting for the daemon")
            let names = without.map { "without=" + percentEncoded($0) }.joined(separator: "&")
            let order = abort ? "/v1/key/abort" : "/v1/key/rotate" + (names.isEmpty ? "" : "?" + names)
            var state = KeyProgress(try daemon.client.post(order))
            var reported: [String] = []
            while !state.isDone {
                let line = state.line
                Progress.update { line }
                // Each remark that may need an action is printed once, on a terminal or not.
                for remark in state.remarks where !reported.contains(remark) {
                    reported.append(remark)
                    printMessage(remark)
                }
                usleep(Self.pause)
                state = try ask()
            }
            Progress.end()
            let output = Output()
            try output.line(
                "The cluster has \(abort ? "its old" : "a new") key, \(state.id). All other keys are deleted.")
            try output.line(
                "New gateways need it as their key_file: copy data_dir/cluster.key of any gateway of the cluster.")
            try output.flush()
        }

        private func printStatus() throws {
            let state = try ask()
            let output = Output()
            for line in [state.line] + state.remarks { try output.line(line) }
            try output.flush()
            if !state.remarks.isEmpty { throw ExitCode(Failure.Code.unhealthy.rawValue) }
        }

        private func ask() throws -> KeyProgress {
            let document = try daemon.client.document("/v1/status")
            guard let covey = document["covey"], covey != .null else {
                throw Failure(.usage, "this gateway is not in a cluster; add [cluster] to its configuration")
            }
            guard let key = covey["key"], key != .null else {
                throw Failure(.usage, "this cluster has no shared key; cluster.key_file sets one")
            }
            return KeyProgress(key)
        }
    }
}

/// Progress of a change of the cluster's key, from the daemon's status.
private struct KeyProgress {
    let id: String
    private let stage: String?
    private let number: Int64
    private let error: String?
    private let awaited: [(name: String, state: String, stage: String)]

    init(_ key: JSONValue) {
        id = key["id"]?.string ?? "–"
        error = key["error"]?.string
        let change = key["change"]
        stage = change?["stage"]?.string
        number = change?["number"]?.integer ?? 0
        awaited = (change?["waits_for"]?.elements ?? []).map { other in
            let name = other["name"]?.string ?? ""
            return (
                name.isEmpty ? other["node"]?.string ?? "–" : name, other["state"]?.string ?? "unknown",
                other["stage"]?.string ?? "unaware"
            )
        }
    }

    var isDone: Bool { stage == nil || stage == "done" }

    var line: String {
        switch stage {
        case nil: "the key is \(id); it has never been changed"
        case "done": "the key is \(id), set by change \(number); all other keys are deleted"
        case "using": "change \(number): all gateways use the new key and still accept the old one" + names
        case "installed": "change \(number): the new key is stored here, but not yet used" + names
        default: "change \(number): the new key has not arrived here yet"
        }
    }

    private var names: String {
        let names = awaited.prefix(4).map(\.name).joined(separator: ", ")
        return awaited.isEmpty
            ? "" : "; waiting for \(names)" + (awaited.count > 4 ? " and \(awaited.count - 4) more" : "")
    }

    /// Problems that may need an action.
    var remarks: [String] {
        var remarks = error.map { ["cannot store the keys: \($0)"] } ?? []
        for other in awaited where other.state != "alive" && other.state != "suspect" {
            remarks.append(
                stage == "using"
                    ? "\(other.name) is \(other.state): the old key stays valid until it returns; "
                        + "if it will not return: covey forget \(other.name)"
                    : "\(other.name) is \(other.state): start it, or use the new key without it: "
                        + "covey key rotate --without \(other.name)")
        }
        return remarks
    }
}
