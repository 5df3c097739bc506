import APIDocuments
import ArgumentParser
import Commissioning
import Console
import APIClient
import Gateway
import Model
import Posix
import Settings
import TOMLConfiguration

struct SiteCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "site",
        abstract: "Manage the configuration that all gateways share, and see which gateway does what.",
        subcommands: [
            Status.self, Apply.self, Move.self, Show.self, Rollback.self, Undo.self, Password.self, Address.self,
        ],
        defaultSubcommand: Status.self)

    struct Status: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "Show the site file of each gateway, the holder of the virtual IP, and the duties.",
            discussion: "Exits with 1 if a live gateway does not use the newest site file.")

        @OptionGroup var format: FormatOptions

        @OptionGroup var daemon: DaemonOptions

        func run() throws {
            let bytes = try daemon.client.get("/v1/site")
            let site = SiteText(site: try SiteDocument(answer: JSONValue(bytes)))
            let output = Output()
            for line in format.isJSON ? [String(decoding: bytes, as: UTF8.self)] : site.lines(Terminal.current) {
                try output.line(line)
            }
            for line in format.isJSON ? [] : adjustmentLines(daemon.client) { try output.line(line) }
            try output.flush()
            if !site.lagging.isEmpty { throw ExitCode(Failure.Code.unhealthy.rawValue) }
        }
    }

    struct Apply: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "apply", abstract: "Check a site file, and give it to all gateways without a restart.",
            discussion: """
                It runs on this gateway for some seconds first, and is rolled back if it breaks that one. The \
                passwords, tokens and certificates that it names travel with it. Gateways that are offline get it when \
                they return. Exits with 1 if it has errors, which changes nothing, or if a live gateway does not use \
                it.
                """)

        @Argument(help: "The site file.", completion: .file(extensions: ["toml"]))
        var file: String

        @Flag(
            help:
                "Apply the file even if it removes everything or entries that it has not seen, or interrupts the virtual IP."
        )
        var force = false

        @OptionGroup var daemon: DaemonOptions

        func run() throws {
            let change = SiteChange(client: daemon.client)
            defer { for line in adjustmentLines(daemon.client).dropFirst() { printMessage(line) } }
            try change.apply(SiteBundle.load(file, known: change.knownFiles()), isForced: force)
        }
    }

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Print a site file with its version, and without the files that it names.")

        @Argument(help: ArgumentHelp("A version of covey site status (default: the one in use).", valueName: "version"))
        var number: String?

        @OptionGroup var daemon: DaemonOptions

        func run() throws {
            let file: SiteFileDocument = try daemon.client.document("/v1/site/file" + versionQuery(number))
            let text = VersionLine.marking(file.text, as: file.version)
            let output = Output()
            // It may come from another board, and must not steer a terminal.
            let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
            let shown = lines.map {
                $0.split(separator: "\t", omittingEmptySubsequences: false).map { printable(String($0)) }.joined(
                    separator: "\t")
            }
            try output.write(Terminal.width(of: 1) == nil ? text : shown.joined(separator: "\n"))
            try output.flush()
        }
    }

    struct Rollback: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rollback", abstract: "Apply an earlier site file again, with the files that came with it.",
            discussion:
                "It becomes the newest version, so a second rollback undoes the first. Name a version to go further back. It also works while the gateway does not run."
        )

        @Argument(
            help: ArgumentHelp(
                "A version of covey site status (default: the one before the newest).", valueName: "version"))
        var number: String?

        @Flag(help: "Apply the file even if it removes everything, or interrupts the virtual IP.")
        var force = false

        @Option(help: "The gateway's configuration, if it does not run.", completion: .file(extensions: ["toml"]))
        var config = ServiceCommand.configuration

        @OptionGroup var daemon: DaemonOptions

        func run() throws {
            var client = daemon.client
            if !Self.answers(client), case .success(let local) = GatewayConfiguration.load(path: config, files: .none),
                [nil, local.api.socket].contains(daemon.socket ?? environment("COVEY_SOCKET"))
            {
                client = DaemonClient(path: local.api.socket)
                guard Self.answers(client) else { return try rollBackStored(local) }
            }
            var query = versionQuery(number)
            if force { query += query.isEmpty ? "?force" : "&force" }
            try SiteChange(client: client).post("/v1/site/rollback" + query)
        }

        private static func answers(_ client: DaemonClient) -> Bool { (try? client.get("/v1/version")) != nil }

        private func rollBackStored(_ local: GatewayConfiguration) throws {
            let (version, origin) = try StoredSite(local).rollBack(to: number)
            let output = Output()
            try output.line("site file \(version), a copy of \(origin)")
            try output.flush()
            printMessage(
                "the gateway does not answer; it uses this version at its next start, and gives it to the others")
        }
    }

    struct Undo: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "undo", abstract: "Undo the changes that were made to a rule in the web UI.",
            discussion: "The values of the file apply again. An alarm that was made in the web UI is removed.")

        @Argument(help: "alarm or control.")
        var kind: String

        @Argument(help: "The name of the rule, as in covey site status.")
        var name: String

        @OptionGroup var daemon: DaemonOptions

        func run() throws {
            let answer = try daemon.client.exchange(
                "DELETE", "/v1/rules/\(percentEncoded(kind))/\(percentEncoded(name))")
            if let failure = answer.failure { throw failure }
            printMessage(printable("the adjustment of \(kind) \(name) is undone"))
        }
    }

    struct Address: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "address", abstract: "Change the site's virtual IP, for example after replacing the router.",
            discussion: "Changes `address` in the site file, and applies the file to all boards.")

        @Argument(help: "A free IPv4 address in the boards' network, outside the router's DHCP pool.")
        var address: String

        @OptionGroup var daemon: DaemonOptions

        func run() throws {
            guard SiteConfiguration.isHost(address) else {
                throw Failure(.usage, "\(quoted(address)) is not an IPv4 address, such as 192.168.1.50")
            }
            guard let own = FoundInterface.all.first(where: { $0.isNeighbour(address) }) else {
                throw Failure(.usage, InstalledAddress.networkFault(for: address) ?? "this board has no network")
            }
            let change = SiteChange(client: daemon.client)
            guard
                try daemon.client.site().address == address || !AddressInstaller.isInUse(address)
            else {
                throw Failure(.usage, "another machine has \(address): choose a free address outside the DHCP pool")
            }
            let peers = try daemon.client.peers().map {
                String($0.address.prefix { $0 != ":" })
            }
            try change.amend { text in
                guard
                    let moved = SiteBundle.moving(
                        text, to: address, boards: ([own.host] + peers.filter(own.isNeighbour)).sorted())
                else {
                    throw Failure(.usage, "the site file has no table [site]: change `address` by hand, and apply it")
                }
                return moved
            }
            let site = try change.wait(for: "the virtual IP") { $0.holders.count == 1 }
            guard site.holders.count == 1 else {
                throw Failure(.unhealthy, "no single board has \(address) yet: sudo covey doctor shows why")
            }
            printMessage(
                "\(site.holders[0]) has \(address): enter it in the sensors"
            )
        }
    }
}

/// A blank line, a heading and a line for each; nothing if no rule is adjusted.
private func adjustmentLines(_ client: DaemonClient) -> [String] {
    let entries = (try? client.rules().adjustments) ?? []
    guard !entries.isEmpty else { return [] }
    return ["", "Changes from the web UI override the file, until covey site undo KIND NAME:"]
        + entries.map { "  " + printable($0.text) }
}

private func versionQuery(_ version: String?) -> String { version.map { "?version=" + percentEncoded($0) } ?? "" }
