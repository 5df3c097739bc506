import APIClient
import ArgumentParser
import Commissioning
import Console
import Devices
import Drivers
import Gateway
import MQTTLink
import Model
import Posix
import Settings
import TOMLConfiguration

/// `covey init`: finds sensors, asks, and only then changes the broker and the configuration.
struct BoardSetup {
    private let path: String
    private let settings: SetupOptions
    private let dialog: Dialog
    private let report = SetupReport()
    private let existing: ExistingSetup?

    /// `true` once the user has asked for it, by the flag or by an answer.
    private var opensBroker: Bool
    private var plan: SetupPlan
    private var secrets: [SecretCopy] = []
    private var levels: [LineProbe.Level] = []

    /// Time for mDNS. Services that are present answer within a second.
    private static let discoveryTime = Duration.seconds(2)
    /// Retained messages arrive within this time.
    private static let briefTime: Duration = .seconds(5)

    /// Finds faults of the options and of the existing configuration.
    init(path: String, settings: SetupOptions, force: Bool, opensBroker: Bool, dialog: Dialog) throws {
        self.path = path
        self.settings = settings
        self.dialog = dialog
        self.opensBroker = opensBroker
        try SetupFile(path: path).checkReplaceable(force: true)
        existing = force ? nil : try ExistingSetup(path: path)
        plan = try settings.plan()
        plan.existing = existing
        if existing == nil { plan.describeNewBoard() }
        if opensBroker, let obstacle { throw Failure(.usage, "the broker is not changed: " + obstacle) }
        let folder = Paths.folder(of: absolutePath(path))
        if let file = plan.cluster?.keyFile {
            guard existing?.configuration.cluster == nil else {
                throw Failure(
                    .usage, "\(path) has [cluster] already: change it there, or replace the file with --force")
            }
            let key = try SecretCopy(of: file, named: "cluster.key", in: folder)
            try key.checkIsKey()
            plan.cluster?.keyFile = key.path
            secrets.append(key)
        }
        if let file = settings.passwordFile {
            secrets.append(try SecretCopy(of: absolutePath(file), named: "broker.password", in: folder))
        }
        _ = try load(plan)
    }

    /// Returns `nil` unless the text is a time within the limits. A number without a unit means seconds.
    static func listeningTime(_ text: String) -> Duration? {
        (Int(text).map(Duration.seconds) ?? Duration(text: text)).flatMap {
            (.seconds(1) ... .seconds(600)).contains($0) ? $0 : nil
        }
    }

    /// - Parameter duration: `nil` listens briefly, and then offers more time if that has found nothing.
    mutating func run(listening duration: Duration?) async throws {
        levels = try await readLevels(of: plan.lines)
        Progress.begin("looking for brokers and gateways", isDelayed: false)
        // D-Bus may block for longer.
        let services =
            settings.broker.isEmpty
            ? await bounded(Self.discoveryTime * 2) { FoundService.all(within: Self.discoveryTime) } ?? [] : []
        var surveys = try BrokerSurvey.all(settings, services: services, existing: existing) { try load($0) }
        surveys = await BrokerSurvey.listen(at: surveys, for: duration ?? Self.briefTime)
        while duration == nil, let time = try await askForMoreTime(after: surveys) {
            surveys = await BrokerSurvey.listen(at: surveys, for: time)
        }

        let chips = FoundChip.all()
        try report.found(chips)
        let isInCluster = settings.clusterKey != nil || existing?.configuration.cluster != nil
        try report.found(services.filter { $0.kind == .gateway }, joins: isInCluster)
        for survey in surveys { try report.found(survey.settings, survey.outcome) }
        try report.flush()
        if surveys.contains(where: \.isDefault) { try offerBroker() }
        for survey in surveys { try add(survey) }
        if plan.lines.isEmpty, !chips.isEmpty { try await askForLines() }
        try checkBrokersHaveAnswered(surveys)
        try showReadings(surveys)
        if plan.upload == nil, existing?.configuration.uploads.isEmpty ?? true, !(existing?.isInSite ?? false) {
            try await askForReceiver()
        }
        try await finish()
    }

    // MARK: The plan

    /// Why this command cannot set up mosquitto; `nil` if it can.
    private var obstacle: String? {
        guard ServiceCommand.canStart(path) else {
            return "that needs sudo, covey.service, and its configuration \(ServiceCommand.configuration)"
        }
        if existing?.isInSite ?? false { return "the broker of a site comes with `address` in its site file" }
        guard case .foreign(let reason) = LocalBroker.state else { return nil }
        return reason + ", which is not from covey init; Guides/MQTT.md of the manual has the settings for sensors"
    }

    private var canOpenBroker: Bool {
        settings.broker.isEmpty && settings.username == nil && obstacle == nil && LocalBroker.state != .open
    }

    /// Most sensors send only every few minutes. None can send to a broker that is still closed.
    private func askForMoreTime(after surveys: [BrokerSurvey]) async throws -> Duration? {
        let answered = surveys.filter(\.hasAnswered)
        let isClosed = opensBroker || canOpenBroker && answered.allSatisfy(\.isDefault)
        guard dialog.isOpen, !answered.isEmpty, !isClosed, answered.allSatisfy({ proposal(for: $0).devices.isEmpty })
        else { return nil }
        var time: Duration?
        try await dialog.ask("No new sensor was found. How long to keep listening, such as 2min (Enter to skip):") {
            time = Self.listeningTime($0)
            if time == nil { throw Failure(.usage, "enter a time from 1s to 10min") }
        }
        return time
    }

    private func proposal(for survey: BrokerSurvey) -> DeviceProposal {
        DeviceProposal(
            survey.outcome.survey.messages, senders: survey.outcome.survey.senders,
            gateway: plan.gateway ?? existing?.configuration.gateway.name, beside: configuredDevices(at: survey))
    }

    private func configuredDevices(at survey: BrokerSurvey) -> [DeviceConfiguration] {
        existing?.merged.devices(at: survey.planned.name) ?? []
    }

    private mutating func offerBroker() throws {
        guard !opensBroker, dialog.isOpen, canOpenBroker else { return }
        let isMissing = LocalBroker.state == .missing
        try report.emptyLine()
        try report.say(
            (isMissing
                ? "Sensors on the network need an MQTT broker, and this board has none."
                : "Sensors on the network cannot connect to this board's mosquitto.")
                + (isMissing ? "" : " If it is opened, all programs that use it now need a password too."))
        opensBroker = dialog.agree(
            "\(isMissing ? "Install mosquitto and open it" : "Open mosquitto") to the network, with a password?",
            isProposed: isMissing)
    }

    /// Adds the broker with its devices, if the user means it.
    private mutating func add(_ survey: BrokerSurvey) throws {
        var survey = survey
        let opens = opensBroker && survey.isDefault
        if opens { survey.logInAsGateway() }
        guard opens || survey.hasAnswered else { return }
        var proposal = proposal(for: survey)
        if proposal.hasDiscovery {
            try report.say("broker \(survey.planned.name) gets no further devices, as it has one with `discover`")
        }
        let isQuiet = proposal.devices.isEmpty
        switch survey.origin {
        case .announced where isQuiet || !dialog.confirm("Read the sensors of \(survey.planned.url)?"): return
        case .assumed where isQuiet && existing != nil && !opens: return
        case .assumed, .named: if !survey.outcome.isRestricted { proposal.addCommonFirmwares() }
        case .configured: if opens { proposal.addCommonFirmwares() }
        case .announced: break
        }
        var broker = survey.planned
        broker.devices = proposal.devices
        broker.usesAnnouncements =
            configuredDevices(at: survey).isEmpty && !broker.devices.isEmpty && !survey.outcome.isRestricted
        if let copy = secrets.first(where: { $0.source == broker.passwordFile }) { broker.passwordFile = copy.path }
        plan.brokers.append(broker)
    }

    /// A configuration without sensors is fine, but not one that lacks them because of a wrong address or password.
    private func checkBrokersHaveAnswered(_ surveys: [BrokerSurvey]) throws {
        guard !plan.hasDevices, plan.cluster == nil, !opensBroker else { return }
        for survey in surveys where !survey.hasAnswered {
            let isMeant = survey.origin == .named || survey.planned.username != nil
            let needsLogin =
                existing == nil && survey.origin == .assumed && survey.outcome.failure?.code == .credentials
            guard isMeant || needsLogin else { continue }
            throw Failure(
                .unhealthy, "nothing was written, because the broker at \(survey.settings.address) cannot be read")
        }
    }

    private mutating func askForLines() async throws {
        var lines: [SetupPlan.Line] = []
        var found = levels
        try await dialog.ask("GPIO lines to read, such as door=17 (Enter for none):") { [self] answer in
            var next = plan
            next.lines = try answer.split(separator: " ").map { try SetupOptions.line(String($0)) }
            _ = try load(next)
            found = try await readLevels(of: next.lines)
            lines = next.lines
        }
        plan.lines = lines
        levels = found
    }

    private mutating func askForReceiver() async throws {
        var upload: String?
        try await dialog.ask("URL of an HTTP receiver for the readings (Enter to keep them here):") { [self] answer in
            var next = plan
            next.upload = answer
            _ = try load(next)
            upload = answer
        }
        plan.upload = upload
    }

    /// Reads only these lines, since a running gateway holds the others.
    private func readLevels(of lines: [SetupPlan.Line]) async throws -> [LineProbe.Level] {
        var alone = SetupPlan()
        alone.lines = lines
        return try await LineProbe.levels(of: load(alone))
    }

    private func showReadings(_ surveys: [BrokerSurvey]) throws {
        let configuration = try editOfSite()?.merged ?? load(plan)
        try report.found(levels)
        for survey in surveys where plan.brokers.contains(where: { $0.name == survey.planned.name }) {
            let name = survey.planned.name
            try report.readings(
                SetupPreview(configuration, broker: name, messages: survey.outcome.survey.messages),
                title: plan.brokers.count > 1 ? "Broker \(name)" : nil)
        }
        try report.flush()
    }

    /// Reads the plan as `covey check` does.
    ///
    /// - Parameter files: `.none` while the secrets are not in their places yet.
    private func load(_ plan: SetupPlan, files: FileCheck = .none) throws -> GatewayConfiguration {
        let bytes = Array(plan.text.utf8)
        switch GatewayConfiguration.load(bytes: bytes, path: path, files: files, inspect: { ClusterFiles.inspect($0) })
        {
        case .success(let configuration): return configuration
        case .failure(let faults):
            let texts = faults.errors.map { $0.message + ($0.suggestion.map { " (\($0))" } ?? "") }
            // The existing file is valid by itself.
            let start =
                existing == nil
                ? ""
                : "\(path) is unchanged, as it would be invalid with the additions (they cannot extend inline tables): "
            throw Failure(.usage, start + texts.joined(separator: "; "))
        }
    }

    /// In a site, the additions are an edit, which gives the other boards those that they can run.
    private func editOfSite() throws -> ConfigurationEdit? {
        guard existing?.hasSiteFile == true else { return nil }
        let stored = try StoredConfiguration(path: absolutePath(path))
        return try installation.check(
            ConfigurationTexts(board: plan.text, site: stored.texts.site).joined, named: path, of: stored)
    }

    private var installation: EditInstallation {
        EditInstallation(client: DaemonClient(path: existing?.configuration.api.socket ?? ""), dialog: dialog)
    }

    // MARK: The changes

    private func finish() async throws {
        try checkLoginsAreWritten()
        let isChanged = plan.text != existing?.text
        let target = existing?.hasSiteFile == true ? "the site" : path
        if isChanged, !dialog.confirm(existing == nil ? "Write \(path)?" : "Add to \(target)?") {
            throw Failure(.unhealthy, "nothing was written")
        }
        try report.emptyLine()
        for secret in secrets where plan.text.contains(TOMLText.quoted(secret.path)) {
            try secret.write()
            if secret.path != secret.source { try report.say("copied \(secret.source) to \(secret.path)") }
        }
        if opensBroker {
            if LocalBroker.state == .missing { try report.say("installing mosquitto with apt") }
            try LocalBroker.open()
        }
        if isChanged, let edit = try editOfSite() { return try installation.run(edit) }
        let configuration = try load(plan, files: .fault)
        if isChanged { try write(configuration) } else { try report.say("there is nothing to add to \(target)") }

        let canStart = ServiceCommand.canStart(path)
        let needsStart = isChanged || opensBroker || !(canStart && ServiceCommand.isRunning)
        let runs = canStart && (!needsStart || dialog.confirm("Start the gateway?"))
        if runs {
            if needsStart { try report.restartService() }
            let expectsPeer = plan.cluster != nil
            try report.started(
                StartedGateway.wait(at: configuration.api.socket, expectsPeer: expectsPeer), expectsPeer: expectsPeer)
        }
        try await adviseOnSensors(configuration)
        guard runs else { return try report.say("next: \(ServiceCommand.apply(path))") }
        guard dialog.isOpen, dialog.agree("Set up alarms, relays and uploads in a browser now?", isProposed: true)
        else {
            return try report.say("next: sudo covey web --setup opens the set-up in your browser")
        }
        try WebCommand.parse(["--setup", "--socket", configuration.api.socket]).run()
    }

    /// Only a `[[broker]]` with a header line can get a login, but TOML has other forms.
    private func checkLoginsAreWritten() throws {
        let written = try load(plan).brokers
        for broker in plan.brokers where broker.username != nil {
            guard written.first(where: { $0.name == broker.name })?.username != broker.username else { continue }
            throw Failure(
                .usage,
                "nothing was changed: to get a login, broker \(broker.name) in \(path) needs the form [[broker]]")
        }
    }

    private func write(_ configuration: GatewayConfiguration) throws {
        let old = try SetupFile(path: path).write(plan.text)
        let added = plan.brokers.flatMap(\.devices).map(\.decoder.name) + plan.lines.map { _ in "gpio" }
        let kinds = Set(added).sorted().joined(separator: ", ")
        try report.say(
            "\(existing == nil ? "wrote" : "added to") \(path)"
                + (added.isEmpty ? configuration.devices.isEmpty ? ", without devices" : "" : ": devices for \(kinds)")
                + (old.map { "; the old contents are in \($0)" } ?? ""))
    }

    private func adviseOnSensors(_ configuration: GatewayConfiguration) async throws {
        guard opensBroker else {
            if canOpenBroker {
                return try report.say(
                    "sensors on the network cannot connect to this board: \(LocalBroker.command) sets up mosquitto for them"
                )
            }
            for broker in configuration.brokers
            where broker.address.isLoopback && ListeningPort(broker.address.port) == .loopbackOnly {
                try report.say(
                    "sensors on the network cannot connect to broker \(broker.name): it listens only on the loopback address"
                )
            }
            return
        }
        let host = FoundInterface.main?.host
        try await LocalBroker.verify(at: host ?? "127.0.0.1")
        try report.say(
            host.map {
                "mosquitto at \($0):\(LocalBroker.port) accepts the sensors' password, and refuses clients without one"
            }
                ?? "mosquitto is set up, but this board has no address in a network yet")
        try report.emptyLine()
        try report.show(SensorSettings(configuration: path))
        try report.emptyLine()
        try report.say("sudo covey init --sensors prints this again. Set a static IP address on this board.")
    }
}
