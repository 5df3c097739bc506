import ArgumentParser
import Commissioning
import Console
import Glibc
import Model
import Settings
import TOMLConfiguration

/// `covey init`: the options, and the choice between its kinds of set-up.
struct InitCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Find sensors, and set up the broker and the configuration.",
        discussion: """
            Listens to the local broker and to brokers that are announced by mDNS, and shows each sensor with its \
            current value. Offers to set up mosquitto for sensors on the network, with a password. Asks before it \
            writes, if it runs on a terminal. Adds to an existing configuration, unless --force replaces it.
            """)

    @Option(help: ArgumentHelp("The file to write.", valueName: "file"), completion: .file(extensions: ["toml"]))
    var output = ServiceCommand.configuration

    @Flag(
        name: .shortAndLong, help: "Accept everything that is found, without questions. This does not open the broker.")
    var yes = false

    @Flag(help: "Set up mosquitto for sensors on the network, with a password. Installs it if it is missing.")
    var openBroker = false

    @Flag(help: "Only print the MQTT settings for sensors, including their password.")
    var sensors = false

    @Flag(help: "Replace an existing configuration instead of adding to it. Its contents are kept in FILE.old.")
    var force = false

    @Option(
        help:
            ArgumentHelp("How long to listen for sensors, from 1s to 10min (default: 5s).", valueName: "duration"))
    var wait: String?

    @Flag(
        help:
            "Only give the service access to the hardware and files that its drivers need, and restart it."
    )
    var drivers = false

    @Option(
        help: ArgumentHelp(
            "Make this board the first of a site with this site file. Keeps the configuration.", valueName: "file"),
        completion: .file(extensions: ["toml"]))
    var site: String?

    @Option(
        help: ArgumentHelp(
            "Add this board to a site, with a join token from covey invite. Use - to read the token from standard input.",
            valueName: "token"))
    var join: String?

    @Flag(help: "Only set up mosquitto and keepalived for the site's virtual IP.")
    var address = false

    @OptionGroup(title: "Settings")
    var settings: SetupOptions

    func validate() throws {
        if let wait, BoardSetup.listeningTime(wait) == nil {
            throw ValidationError("--wait must be 1 to 600 seconds, such as 30s, not \(quoted(wait))")
        }
        guard [site != nil, join != nil, address, drivers, sensors, openBroker].count(where: \.self) <= 1 else {
            throw ValidationError("use only one of --site, --join, --address, --drivers, --sensors and --open-broker")
        }
        if openBroker, !settings.broker.isEmpty || settings.username != nil {
            throw ValidationError(
                "--open-broker creates the logins of this board's broker: omit --broker and --username")
        }
        if site != nil || join != nil || address, settings.hasMoreThanName {
            throw ValidationError(
                "of the settings, only --name goes with a site: write the others to the site file or to covey.toml")
        }
    }

    func run() async throws {
        if drivers { return try installDropIn() }
        if sensors { return try SetupReport().show(SensorSettings(configuration: output)) }
        let setup = SiteSetup(path: output, name: settings.name, force: force)
        if let site { return try setup.begin(with: site) }
        if let join { return try setup.join(join) }
        if address { return try setup.setUpAddress() }
        let dialog = Dialog(isOpen: !yes && isatty(STDIN_FILENO) == 1)
        var gateway = try BoardSetup(
            path: output, settings: settings, force: force, opensBroker: openBroker, dialog: dialog)
        try await gateway.run(listening: wait.flatMap(BoardSetup.listeningTime))
    }

    private func installDropIn() throws {
        switch GatewayConfiguration.load(path: ServiceCommand.configuration) {
        case .success(let configuration): print(try DriverDropIn(configuration).install())
        case .failure(let faults): throw Failure(.unhealthy, faults.lines.joined(separator: "; "))
        }
    }
}
