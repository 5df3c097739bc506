import GatewaySetup
import Supervision
import Duties
import Environment
import GatewayLog
import Glibc
import Logging
import Model
import Posix
import SiteVersions
import Synchronization
import TOMLConfiguration

/// The shell of ``SetupMachine``. It compares the board's set-up with the configuration, and asks the privileged unit
/// to update it.
final class SetupWatcher: Sendable {
    /// The result of reading the board's files.
    private struct Look {
        var setup: BrokerSetup?
        /// Why mosquitto and keepalived must be set up; `nil` if they are.
        var setupFault: String?
        /// `true` if a board without a site cannot use its password files.
        var lacksPasswords = false
        var interfaceFault: String?
        var networkFault: String?
        var wantedInterface: String?

        /// Blocks.
        init(_ configuration: GatewayConfiguration?, peers: [String] = [], ofPeers: [SensorLimits] = []) {
            guard let configuration else { return }
            let host = configuration.site?.address?.host
            do { setup = try BrokerSetup(configuration, peers: peers, ofPeers: ofPeers) } catch {
                setupFault = host.map { _ in "the site's brokers cannot be set up: \(error)" }
                lacksPasswords = host == nil
            }
            guard let host, let setup else { return }
            let installed = InstalledAddress(folder: configuration.folder)
            if !installed.matches(setup) {
                setupFault = "mosquitto and keepalived are not set up for the present settings of the site"
            }
            interfaceFault = installed.interfaceFault(for: host)
            networkFault = InstalledAddress.networkFault(for: host)
            wantedInterface = installed.wantedInterface(for: host)
        }
    }

    private struct State {
        var machine = SetupMachine()
        var look = Look(nil)
        /// That of the configuration which ``look`` is of.
        var edition: Int?
        /// When keepalived has last read the lease; `nil` without an address.
        var leaseReadAt: Duration?
        var wasWorking = false
        /// `true` if the last request has repeated the settings of the one before.
        var isRepair = false
        /// The edition of the configuration that has changed the settings of a working address.
        var changingEdition: Int?
        /// By the file that was set aside, of which a board has only a few.
        var repairs: [String: (warning: Condition, at: Duration)] = [:]
    }

    /// Longer than the start of keepalived.
    private static let leasePatience = Duration.seconds(15)
    private static let pollInterval = Duration.seconds(15)
    /// Between two looks for the answer of the unit.
    private static let answerInterval = Duration.milliseconds(250)
    private static let repairWarningTime = Duration.seconds(86_400)

    private let site: SiteSurroundings
    private let broker: BrokerWatcher
    private let hasSiteFile: @Sendable () -> Bool
    /// `nil` if the gateway is no service of systemd.
    private let runtimeFolder = getenv("RUNTIME_DIRECTORY").map { String(cString: $0) }
    private let state = Mutex(State())

    init(_ site: SiteSurroundings, broker: BrokerWatcher, hasSiteFile: @escaping @Sendable () -> Bool) {
        self.site = site
        self.broker = broker
        self.hasSiteFile = hasSiteFile
    }

    /// `true` while the unit works, or has yet to be asked for the configuration in effect.
    var isPending: Bool {
        state.withLock { [edition = site.context.live.edition] state in
            if case .asked = state.machine.state { true } else { runtimeFolder != nil && state.edition != edition }
        }
    }

    var trialState: VersionTrial.Setup {
        guard !isPending else { return .pending }
        return state.withLock { state in
            guard case .failed(let error) = state.machine.state, state.changingEdition == state.edition else {
                return .settled
            }
            return .failed(error)
        }
    }

    var watchesRightInterface: Bool { state.withLock { $0.look.interfaceFault == nil } }

    /// `true` if mosquitto and keepalived run with the site's present settings.
    var isSetUp: Bool { state.withLock { $0.look.setupFault == nil && runsKeepalived($0) } }

    /// Reads the files anew.
    func isOutdated() async -> Bool { await look().setupFault != nil }

    private func runsKeepalived(_ state: State) -> Bool {
        state.leaseReadAt.map { site.clock.uptime - $0 <= Self.leasePatience } ?? true
    }

    var conditions: [Condition] {
        let state = state.withLock(\.self)
        let repairs = state.repairs.sorted { $0.key < $1.key }.map(\.value)
            .filter { site.clock.uptime - $0.at < Self.repairWarningTime }.map(\.warning)
        guard case .asked(let time) = state.machine.state, !state.isRepair else {
            return [addressCondition(state)].compactMap(\.self) + repairs
        }
        // New settings are no fault until the unit has had its chance. A mere check ends at once.
        var update = Condition(
            .siteSetupNeeded, "", "the board is updating mosquitto and keepalived", remedy: "wait a moment")
        update.severity = .warning
        return [site.clock.uptime - time > .seconds(2) ? update : nil].compactMap(\.self) + repairs
    }

    private static func repairWarnings(of answer: SetupRequest.Answer) -> [String: Condition] {
        var warnings: [String: Condition] = [:]
        for file in answer.damaged {
            warnings[file] = Condition(
                .brokerRepaired, file, "a damaged file was rewritten, and is kept as \(file)",
                remedy: "add your own lines again, if it had any, and check the card")
        }
        for file in answer.restored {
            warnings[file] = Condition(.fileRepaired, file, "\(file) was missing or damaged; its copy is intact")
        }
        if let file = answer.setAside {
            let text = "mosquitto did not start with its database, which is now \(file)"
            warnings[file] = Condition(.brokerRepaired, "", text)
        }
        return warnings
    }

    private func addressCondition(_ state: State) -> Condition? {
        guard let host = site.context.configuration.site?.address?.host else { return nil }
        if let fault = state.look.networkFault {
            return Condition(
                .siteAddressUnguarded, host, fault,
                remedy: "for a new network, run sudo covey site address ADDRESS on one board")
        }
        if let fault = state.look.setupFault {
            guard case .failed(let error) = state.machine.state else { return Condition(.siteSetupNeeded, "", fault) }
            return Condition(.siteSetupNeeded, "", "\(fault): \(error)")
        }
        if let fault = state.look.interfaceFault {
            return Condition(.siteAddressUnguarded, host, fault, remedy: "run sudo covey init --address")
        }
        guard !runsKeepalived(state) else { return nil }
        return Condition(
            .siteAddressUnguarded, host, "keepalived does not run, so this board cannot take or give up \(host)")
    }

    func run() async {
        var lookedAt = Duration.zero
        var request: SetupRequest?
        var interval: Duration?
        let changes = site.configurationChanges()
        while await changes.next(every: request == nil ? interval : Self.answerInterval) {
            let edition = site.context.live.edition
            let now = site.clock.uptime
            let before = state.withLock(\.self)
            // In this order, as the unit answers before it ends.
            let isUnitBusy = request?.isUnitBusy ?? false
            let answer = request?.answer
            if answer != nil { request = nil }
            let isFaulty = before.look.setupFault != nil || before.look.interfaceFault != nil
            var look = before.look
            if answer != nil || edition != before.edition
                || now - lookedAt >= (isFaulty ? .seconds(1) : Self.pollInterval)
            {
                look = await self.look()
                lookedAt = now
            }
            if let error = answer?.error {
                site.log.line(.error, source: "board set-up", "cannot set up mosquitto or keepalived: \(error)")
            }
            let wanted = settings(of: look)
            interval = wanted == nil && site.context.configuration.ownBroker == nil ? nil : .seconds(1)
            let mustAsk = state.withLock { [look] state in
                if state.wasWorking, state.look.setup?.address != nil, look.setup?.digest != state.look.setup?.digest {
                    state.changingEdition = edition
                }
                state.look = look
                state.edition = edition
                if let answer { state.machine.answered(error: answer.error, now: now) }
                if let answer {
                    for (file, warning) in Self.repairWarnings(of: answer) { state.repairs[file] = (warning, now) }
                }
                let isSound = look.setupFault == nil && look.interfaceFault == nil && runsKeepalived(state)
                state.wasWorking = look.setup == nil || isSound && broker.isConnected
                let isRepair = state.machine.settings == wanted
                let mustAsk = state.machine.step(
                    wanted: wanted, isWorking: state.wasWorking, isUnitBusy: isUnitBusy, now: now)
                if mustAsk { state.isRepair = isRepair }
                return mustAsk
            }
            guard mustAsk, let runtimeFolder else { continue }
            do {
                request = try SetupRequest.send(look.setup, isForPasswords: look.lacksPasswords, in: runtimeFolder)
            } catch {
                state.withLock { $0.machine.answered(error: error.description, now: now) }
            }
        }
    }

    private func look() async -> Look {
        let configuration = site.context.configuration
        let peers = site.duties.machine.knownPeers
        let ofPeers = site.context.names.ownerships.filter { $0.key != site.gateway }.map(
            \.value.limits)
        // A gateway without such a broker must not wait for its disk.
        return configuration.ownBroker == nil
            ? Look(nil) : await site.onDisk { _ in Look(configuration, peers: peers, ofPeers: ofPeers) }
    }

    private func settings(of look: Look) -> String? {
        guard runtimeFolder != nil else { return nil }
        if let setup = look.setup {
            return setup.digest + (look.wantedInterface ?? "") + setup.deniedTopics.flatMap(setup.denials).joined()
                + setup.limitLists.flatMap(\.texts).joined()
        }
        if look.lacksPasswords { return "passwords" }
        // A gateway that has lost its site file leaves the board as it is.
        return hasSiteFile() && site.context.configuration.ownBroker == nil ? "no address" : nil
    }

    /// Looks whether keepalived has read the lease. Call it every second. It does not wait for the disk.
    func followLease() {
        let configuration = site.context.configuration
        guard configuration.site?.address != nil else { return state.withLock { $0.leaseReadAt = nil } }
        let wasRead = unlink(BrokerSetup.markFile(of: BrokerSetup.leaseFile(of: configuration))) == 0
        state.withLock { [now = site.clock.uptime] state in
            // keepalived starts anew with its set-up.
            if wasRead || state.leaseReadAt == nil || state.look.setupFault != nil { state.leaseReadAt = now }
        }
    }
}
