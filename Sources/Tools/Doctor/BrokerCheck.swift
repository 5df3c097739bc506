import Commissioning
import ConnectorKit
import Decoders
import Devices
import Drivers
import MQTTLink
import Model
import Settings
import Synchronization
import TOMLConfiguration

/// Connects to a broker with the login of the gateway, but with a client id of its own, and leaves nothing there.
struct BrokerCheck: Sendable {
    let broker: BrokerConfiguration
    let configuration: GatewayConfiguration

    init(broker: BrokerConfiguration, configuration: GatewayConfiguration) {
        self.broker = broker
        self.configuration = configuration
    }

    /// Limit for each of the three connections, so that all of them fit into the time of a check.
    private static let timeout = Duration.seconds(3)

    var check: Check {
        Check("broker \(broker.name)") { await facts.findings(for: broker) + reach + localSettings }
    }

    /// Why a connection fails; `nil` if it succeeds. It leaves no session.
    var failure: String? {
        get async {
            var settings = broker.probe(clientID: probeClientID(), timeout: Self.timeout)
            settings.sessionExpiry = .zero
            return await connect(settings, []).failure
        }
    }

    /// Warns of a broker on this machine that sensors cannot reach. That is right for programs such as zigbee2mqtt on
    /// the same board, so it is no problem.
    private var reach: [Finding] {
        guard broker.address.isLoopback, broker.siteAddress == nil, !filters.isEmpty,
            ListeningPort(broker.address.port) == .loopbackOnly
        else { return [] }
        let canOpen = broker.address.port == LocalBroker.port && LocalBroker.state == .closed
        let byHand =
            "give the broker a listener for the network, with passwords (mosquitto: listener \(broker.address.port), "
            + "allow_anonymous false, password_file FILE)"
        return [
            Finding(
                "broker \(broker.name)", .warning,
                "port \(broker.address.port) is open only on the loopback address, so sensors on the network cannot connect to it",
                remedy: canOpen ? LocalBroker.command : byHand)
        ]
    }

    /// Settings of a mosquitto on this machine that lose messages or repeat commands.
    private var localSettings: [Finding] {
        guard broker.address.isLoopback, let settings = MosquittoSettings.installed,
            settings.ports.contains(broker.address.port)
        else { return [] }
        let sources = configuration.sources(at: broker.name)
        var findings = [settings.listenerFinding(broker: broker.name)]
        if broker.siteAddress == nil {
            let readsTasmota = sources.contains { $0.decoder == .tasmota }
            findings.append(settings.finding(broker: broker.name, readsQoS0: readsTasmota))
        }
        if sources.contains(where: { $0.commands != nil }) {
            findings.append(settings.commandFinding(broker: broker.name))
        }
        return findings.compactMap(\.self)
    }

    private var filters: [String] { Set(configuration.sources(at: broker.name).flatMap(\.subscriptions)).sorted() }

    /// The first connection creates an empty session. The second one shows if the broker has kept it, subscribes, and
    /// ends the session.
    private var facts: BrokerFacts {
        get async {
            var facts = BrokerFacts()
            var settings = broker.probe(clientID: probeClientID(), timeout: Self.timeout)
            settings.sessionExpiry = broker.sessionExpiry
            let first = await connect(settings, [])
            facts.failure = first.failure
            facts.isPortClosed = first.isPortClosed
            facts.version = first.status.version
            facts.grantedExpiry = first.status.grantedExpiry
            guard first.failure == nil else { return facts }
            settings.sessionExpiry = .zero
            let filters = filters
            let second = await connect(settings, filters)
            facts.failure = second.failure
            facts.keepsSessions = second.status.isSessionPresent
            facts.refusals = second.status.refusedFilters.map { .init(filter: $0.filter, reason: $0.reason) }
            facts.subscriptions = second.granted
            facts.unanswered = max(0, filters.count - second.granted - second.status.refusedFilters.count)
            if first.status.version == .version311 { await endSession(settings) }
            return facts
        }
    }

    private struct Outcome: Sendable {
        var status = LinkStatus()
        var failure: String?
        var isPortClosed = false
        /// Number of accepted subscriptions.
        var granted = 0
    }

    /// Connects, and returns when all subscriptions are answered.
    private func connect(_ settings: BrokerSettings, _ filters: [String]) async -> Outcome {
        let outcome = Mutex(Outcome())
        let answers = Mutex(0)
        let (ends, end) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let link = IngestLink(
            settings: settings, filters: filters, seed: 0,
            events: { event in
                switch event {
                case .connected: if filters.isEmpty { end.yield() }
                case .subscribed, .refused:
                    if case .subscribed = event { outcome.withLock { $0.granted += 1 } }
                    let count = answers.withLock { count in
                        count += 1
                        return count
                    }
                    if count == filters.count { end.yield() }
                case .disconnected(let failure, _):
                    outcome.withLock { outcome in
                        outcome.failure = failure.message
                        outcome.isPortClosed = failure == .closedPort
                    }
                    end.yield()
                default: break
                }
            }, deliver: { _ in true })
        let fault = await link.run(until: ends, within: Self.timeout + .milliseconds(500))
        return outcome.withLock { outcome in
            outcome.status = link.status
            let silence = outcome.status.connects == 0 ? "no answer within \(Self.timeout.text)" : nil
            outcome.failure = outcome.failure ?? fault ?? silence
            return outcome
        }
    }
}
