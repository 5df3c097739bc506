import APIClient
import APIDocuments
import ArgumentParser
import Commissioning
import Console
import Glibc
import Model
import Posix
import Settings
import TOMLConfiguration

struct InviteCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "invite", abstract: "Print a join token that adds a new board.",
        discussion: """
            A single board first becomes a site with the board's name. Pass the token to covey init --join on the new \
            board. It is valid once and for ten minutes, while this gateway runs. Whoever has it gets the cluster's key.
            """)

    @Option(
        help: ArgumentHelp(
            "The virtual IP of a new site: a free IPv4 address outside the router's DHCP pool, or none.",
            valueName: "address"))
    var address: String?

    @Option(help: "The gateway's configuration.", completion: .file(extensions: ["toml"]))
    var config: String = ServiceCommand.configuration

    @OptionGroup var daemon: DaemonOptions

    private static let noAddress: String = "none"

    func run() async throws {
        let path = absolutePath(config)
        let client = daemon.client(ofConfiguration: path)
        if case .success(let local) = GatewayConfiguration.load(path: path, files: .none), local.cluster == nil,
            local.api.socket == client.path
        {
            try await convert(path, merged: StoredSite(local).configuration)
            guard ServiceCommand.canStart(path) else { return try SetupReport().say("then run covey invite again") }
        } else if let address, try client.site().address ?? Self.noAddress != address {
            throw Failure(.usage, "--address is for a single board; sudo covey site address changes that of a site")
        }
        let answer = try client.post("/v1/site/invite", as: InvitationDocument.self)
        printMessage("run this on the new board within \(answer.validity / 60) minutes:")
        let output = Output()
        try output.line("sudo covey init --join \(answer.code)")
        try output.flush()
    }

    private func convert(_ path: String, merged: GatewayConfiguration) async throws {
        let board = try SiteBoard(running: path)
        let dialog = Dialog(isOpen: isatty(STDIN_FILENO) == 1)
        let report = SetupReport()
        try report.say(
            "This board becomes the site \(merged.site?.name ?? board.name), and its gateway restarts. "
                + "Topics, rows, alarms and relays continue.")
        let needsAddress = board.ownBrokerPort != nil && merged.site?.address == nil
        var chosen = try address.map(Self.checked)
        if chosen == nil, needsAddress {
            chosen = try await askForAddress(dialog)
        } else if !dialog.confirm("Continue?") {
            throw Failure(.unhealthy, "nothing was changed")
        }
        let virtualIP = chosen == Self.noAddress ? nil : chosen
        try SiteSetup(path: path, name: nil, force: false).convert(board, address: virtualIP)
        if let virtualIP {
            try report.emptyLine()
            try report.say("To outlast this board, these must use \(virtualIP), unless they do already:")
            try report.list(Self.changes(for: virtualIP))
        } else if needsAddress {
            try report.say("without a virtual IP, the sensors of this board's broker are not read while it is down")
        }
        try report.emptyLine()
    }

    private func askForAddress(_ dialog: Dialog) async throws -> String {
        try SetupReport().say(
            "Sensors need a virtual IP, which moves to a board that runs: a free address outside the router's DHCP "
                + "pool. To leave sensors and phones as they are, first give this board another static address, and "
                + "then enter its present one here.")
        var chosen: String?
        try await dialog.ask("Virtual IP (Enter to cancel):") {
            chosen = try Self.checked($0.filter { !$0.isWhitespace })
        }
        guard let chosen else {
            throw Failure(
                .usage, "nothing was changed: name the virtual IP, as in sudo covey invite --address 192.168.1.50")
        }
        return chosen
    }

    private static func checked(_ address: String) throws -> String {
        guard address == noAddress || SiteConfiguration.isHost(address) else {
            throw Failure(.usage, "\(quoted(address)) is not an IPv4 address, such as 192.168.1.50")
        }
        return address
    }

    /// Whatever uses the board's own address works until that board fails.
    private static func changes(for address: String) -> [String] {
        [
            "Sensors, with a keep-alive of \(SensorSettings.keepAlive) s. "
                + "sudo covey init --sensors prints their settings.",
            "Programs such as Node-RED and Home Assistant, also those at 127.0.0.1. Their user is operator, and "
                + "sudo covey site password operator prints the password.",
            "Phones. They stay signed in at their present address, and sudo covey web prints a link for \(address).",
        ]
    }
}
