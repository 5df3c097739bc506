import Supervision
import Devices
import Environment
import GatewaySetup
import MQTTLink
import Model
import Posix
import Synchronization
import TOMLConfiguration

/// Watches the mosquitto that Covey has set up on this board: whether it lives, whom it refuses, and how clients reach
/// it.
///
/// It has a connection of its own, for the broker's log. So nothing that a device announces makes the broker look dead.
final class BrokerWatcher: Sendable {
    private struct State {
        var link: IngestLink?
        var log = BrokerLog()
        /// Hosts that were connected to this board's own address at the last two looks.
        var bypassing: [String] = []
        var oldLogin: Condition?
    }

    private static let logTopic = "$SYS/broker/log/N"
    private static let pollInterval = Duration.seconds(10)

    private let site: SiteSurroundings
    private let state = Mutex(State())

    init(_ site: SiteSurroundings) { self.site = site }

    var isConnected: Bool { state.withLock { $0.link?.status.state == .connected } }

    /// `true` if the broker has stopped answering. This connection notices that first, by its short keep-alive.
    var isSilent: Bool {
        guard let status = state.withLock({ $0.link })?.status else { return false }
        return status.state != .connected && status.lastFailure?.code == .timeout
    }

    var conditions: [Condition] {
        let (state, now) = (state.withLock(\.self), site.clock.uptime)
        // Earlier versions of mosquitto do not name the probes of `covey doctor`, or a gateway with an old password.
        let own = FoundInterface.all.map(\.host)
        let refused = state.log.clientsWithRefusedLogin(now: now).filter { !own.contains($0) }
        var conditions = [state.oldLogin].compactMap(\.self)
        if let clients = Self.list(refused) {
            conditions.append(Condition(.clientsRefused, "login", "the broker refuses the login of \(clients)"))
        }
        if let clients = Self.list(state.log.clientsWithOversizedMessage(now: now)) {
            conditions.append(
                Condition(
                    .clientsRefused, "size", "the broker has refused a message of \(clients) for its size",
                    remedy: "publish messages of more than 16 MiB at another broker"))
        }
        if let clients = Self.list(state.log.clientsWithRefusedCommand(now: now)) {
            conditions.append(
                Condition(
                    .clientsRefused, "command",
                    "the broker has refused a command of \(clients), as sensors may not switch a relay with rules",
                    remedy: "give the login operator to a client that should"))
        }
        if let clients = Self.list(state.bypassing), let address = site.context.configuration.site?.address {
            conditions.append(
                Condition(
                    .siteAddressBypassed, site.gateway,
                    "these clients connect to \(site.gateway) instead of the site's virtual IP, and would fail with it: \(clients)",
                    remedy: "enter \(address.host) as the broker there"))
        }
        return conditions
    }

    private static func list(_ clients: [String]) -> String? {
        let more = clients.count > 5 ? " and \(clients.count - 5) more" : ""
        return clients.isEmpty ? nil : clients.prefix(5).joined(separator: ", ") + more
    }

    /// - Parameter peers: The hosts of the other gateways.
    func run(peers: () -> [String]) async {
        var running: Task<Void, Never>?
        defer { running?.cancel() }
        var settings: BrokerSettings?
        var lookedAt = Duration.zero
        var bypassing: Set<String> = []
        var knownSensors: [BrokerUser] = []
        var wasHolder = false
        let changes = site.configurationChanges()
        while await changes.next(until: settings == nil ? nil : MonotonicInstant(uptime: lookedAt + Self.pollInterval))
        {
            let configuration = site.context.configuration
            let wanted = configuration.ownBroker.map(Self.settings)
            if exchange(&settings, with: wanted) != wanted {
                running?.cancel()
                await running?.value
                state.withLock { $0 = State() }
                running = wanted.map(connect)
            }
            guard let settings, site.clock.uptime - lookedAt >= Self.pollInterval else { continue }
            lookedAt = site.clock.uptime
            let (address, peers) = (configuration.site?.address?.host, peers())
            let clients = BrokerConnection.all(port: settings.port).filter { !peers.contains($0.remoteHost) }
            let direct = Set(clients.filter { address != nil && $0.localHost != address }.map(\.remoteHost))
            let lasting = exchange(&bypassing, with: direct).intersection(direct).sorted()
            let sensors = await site.onDisk { _ in (try? BrokerSetup(configuration))?.sensors ?? [] }
            // Refused clients may be admitted now, here or at the next holder. Otherwise they show again.
            let isHolder = FoundInterface.all.contains { $0.host == address }
            let hasLostAddress = exchange(&wasHolder, with: isHolder) && !isHolder
            let hasOtherLogins = exchange(&knownSensors, with: sensors) != sensors
            state.withLock { state in
                if hasLostAddress || hasOtherLogins { state.log.forgetRefusedLogins() }
                state.bypassing = lasting
                state.log.keepUsers(of: Set(clients.map(\.remote)))
                state.oldLogin = Self.oldLogin(sensors, clients: clients, users: state.log.users)
            }
        }
    }

    /// Its subject is empty if all clients have logged in with another user since this gateway has watched.
    private static func oldLogin(_ sensors: [BrokerUser], clients: [BrokerConnection], users: [String: String])
        -> Condition?
    {
        guard sensors.count == 2 else { return nil }
        let old = sensors[1].name
        let text = "the old login \(old) is valid beside \(sensors[0].name)"
        // The user of a client is unknown if it logged in before the gateway began to watch.
        let suspects = clients.filter { users[$0.remote] == nil || users[$0.remote] == old }
        let hosts = Set(suspects.map(\.remoteHost)).sorted()
        guard let names = list(hosts) else { return Condition(.oldLoginValid, "", text) }
        return Condition(.oldLoginValid, old, "\(text), and may be in use by \(names)")
    }

    private static func settings(of broker: BrokerConfiguration) -> BrokerSettings {
        var settings = broker.settings(clientSuffix: "log", publishes: false)
        settings.sessionExpiry = .zero
        settings.silentAlarm = nil
        if broker.siteAddress != nil { settings.keepAlive = .seconds(5) }
        return settings
    }

    private func connect(_ settings: BrokerSettings) -> Task<Void, Never> {
        let link = IngestLink(settings: settings, filters: [Self.logTopic], seed: .random(in: .min ... .max)) { _ in
        } deliver: { [self] batch in
            state.withLock { [now = site.clock.uptime] state in
                for inbound in batch.messages {
                    state.log.read(String(decoding: inbound.message.payload, as: UTF8.self), now: now)
                }
            }
            return true
        }
        state.withLock { $0.link = link }
        return Task { [clock = site.clock] in
            // The connection that reads sensors has the same faults, and reports them.
            repeat { try? await link.run(heartbeat: {}) } while (try? await clock.sleep(for: .seconds(2))) != nil
        }
    }
}
