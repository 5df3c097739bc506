import ArgumentParser
import Model

struct RingRepairCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "repair",
        abstract: "Find all damaged readings of a ring and restore them from peers.",
        discussion: """
            The running gateway reads every segment while it works, and restores damaged readings from the gateways of \
            its cluster that hold copies. Ctrl-C ends only this command. With --data-dir, reads the ring of a stopped \
            gateway and records what is lost, so that peers restore it after the next start. An intact ring is not \
            written to. Exits with 1 if readings are missing at the end.
            """)

    @Option(
        help: ArgumentHelp("Repair the ring in this data_dir, while no gateway runs on it.", valueName: "dir"),
        completion: .directory)
    var dataDir: String?

    @Option(
        help: ArgumentHelp(
            "Longest wait for the next restored reading (default: 1 min).", valueName: "time"))
    var wait: String?

    @OptionGroup var daemon: DaemonOptions

    func validate() throws {
        guard dataDir != nil else { return }
        if daemon.socket != nil { throw ValidationError("--data-dir asks no daemon: leave out --socket") }
        if wait != nil { throw ValidationError("--data-dir does not wait for peers: leave out --wait") }
    }

    func run() throws {
        defer { Progress.end() }
        let isWhole: Bool
        if let dataDir {
            var repair = try StoppedRepair(directory: dataDir)
            isWhole = try repair.run()
        } else {
            let wait = wait ?? "1 min"
            guard let timeout = Duration(text: wait) else {
                throw Failure(.usage, "--wait \"\(wait)\" is not a duration; write 30s or 2 min")
            }
            isWhole = try LiveRepair(client: daemon.client, timeout: timeout).run()
        }
        if !isWhole { throw ExitCode(Failure.Code.unhealthy.rawValue) }
    }
}

/// Readings of one log that were lost to damage and are not restored yet.
struct MissingReadings {
    let log: String
    let first: Int64
    let count: Int64

    /// Limit for the ranges that are listed; `ring info` has all.
    private static let maxLines = 16

    /// Returns one line for each range, and one with the total.
    static func lines(_ missing: [MissingReadings]) -> [String] {
        var lines = missing.prefix(maxLines).map {
            "missing: \($0.count) reading\($0.count == 1 ? "" : "s") of log \($0.log), from offset \($0.first) on"
        }
        let more = missing.count - maxLines
        if more > 0 { lines.append("and \(more) range\(more == 1 ? "" : "s") more: covey ring info --json") }
        let count = missing.reduce(0) { $0 &+ $1.count }
        guard count > 0 else { return lines + ["nothing is missing"] }
        return lines + ["\(count) reading\(count == 1 ? " is" : "s are") missing because of damage"]
    }

    /// Copies of other gateways' readings that are missing here. The originals still exist, so nothing is lost.
    static func copies(_ count: Int) -> String {
        "\(count) cop\(count == 1 ? "y" : "ies") of other gateways' readings damaged; replaced where needed"
    }
}
