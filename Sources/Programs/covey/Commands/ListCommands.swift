import ArgumentParser
import Console
import ControlClient
import Model

/// Prints one of the daemon's JSON arrays, as it is or as a table.
func list(
    _ options: DaemonOptions, _ path: String, asJSON: Bool, empty: String, _ table: ([JSONValue], Milliseconds) -> Table
) throws {
    Progress.begin("waiting for the daemon")
    defer { Progress.end() }
    let output = Output()
    if asJSON {
        try output.write(options.client.get(path))
        try output.write("\n")
    } else {
        let elements = try options.client.document(path).elements
        if elements.isEmpty { printMessage(empty) }
        for line in elements.isEmpty ? [] : table(elements, .now).lines(.current) { try output.line(line) }
    }
    try output.flush()
}

struct DevicesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "devices", abstract: "The state of all devices, configured and discovered.",
        subcommands: [RetireCommand.self, ReplaceCommand.self, SeriesCommand.self])

    @OptionGroup var daemon: DaemonOptions

    @Flag(help: "Print the daemon's own JSON array.")
    var json = false

    @Option(
        help: ArgumentHelp(
            "Show the raw messages of a device and what became of each, until Ctrl-C. \"(unrouted)\" has those without a device.",
            valueName: "device"), completion: Completion.series)
    var watch: String?

    func run() throws {
        if let watch { return try MessageWatch(device: watch, client: daemon.client, asJSON: json).run() }
        let empty = "no devices: none is configured, or none has sent anything; add a [[device]] to the configuration"
        try list(daemon, "/v1/devices", asJSON: json, empty: empty) { ListText.devices($0, now: $1) }
    }
}

struct PeersCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "peers", abstract: "The other gateways of the cluster, as this one sees them.")

    @OptionGroup var daemon: DaemonOptions

    @Flag(help: "Print the daemon's own JSON array.")
    var json = false

    func run() throws {
        try list(daemon, "/v1/peers", asJSON: json, empty: "no peers: no other gateway is known") { peers, _ in
            ListText.peers(peers)
        }
    }
}
