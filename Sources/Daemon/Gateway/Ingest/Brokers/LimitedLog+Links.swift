import GatewayLog
import GatewayStatus
import Logging
import MQTTLink
import Model
import Synchronization

/// Makes one line of a connection and its subscriptions.
private final class ConnectionLine: Sendable {
    private static let listedFilters = 24

    private let state = Mutex((subscribes: false, connection: String?.none))

    /// Returns the line once it is complete.
    func add(_ event: LinkEvent) -> (text: String, isConnection: Bool)? {
        state.withLock { state in
            switch event {
            // Only a link that subscribes reports this.
            case .resolved: state.subscribes = true
            case .connected(let sessionPresent, let version):
                let text = "connected (\(version)\(sessionPresent ? ", session resumed" : ""))"
                guard state.subscribes else { return (text, true) }
                state.connection = text
            case .subscriptionsAnswered(let filters):
                let connection = state.connection.take()
                let parts = [connection, Self.text(of: filters)].compactMap(\.self)
                return parts.isEmpty ? nil : (parts.joined(separator: ", "), connection != nil)
            default: break
            }
            return nil
        }
    }

    private static func text(of filters: [String]) -> String? {
        guard !filters.isEmpty else { return nil }
        let more = filters.count > listedFilters ? " and \(filters.count - listedFilters) more" : ""
        return "subscribed to " + filters.prefix(listedFilters).joined(separator: ", ") + more
    }
}

extension LimitedLog {
    func lostSession(at broker: String) {
        line(
            .warning, source: "broker \(broker) session",
            "broker \(broker): it has forgotten our session and what it kept for us: see its persistence")
    }

    /// The handler for the events of a connection to a broker.
    func linkEvents(
        _ name: String, _ contact: FirstSubscription? = nil, _ instruments: Instruments? = nil,
        sessionLost: @escaping @Sendable () -> Void = {}
    ) -> @Sendable (LinkEvent) -> Void {
        { [connection = ConnectionLine()] event in
            if let (text, isConnection) = connection.add(event) {
                self.line(
                    isConnection ? .notice : .info,
                    source: "broker \(name) \(isConnection ? "connected" : "subscribed")",
                    burst: isConnection ? 2 : 8, "broker \(name): \(text)")
            }
            switch event {
            case .connecting, .queueLost, .resolved, .subscriptionsAnswered: break
            case .batch(let count, _, let window, _): instruments?.acknowledged(count, of: name, window: window)
            case .connected(let sessionPresent, _): if !sessionPresent { sessionLost() }
            case .renewed:
                self.line(
                    .info, source: "broker \(name) renewed",
                    "broker \(name): reconnected, as mosquitto 2.0 holds back QoS 1 after a backlog with QoS 0")
            case .disconnected(let failure, let retry):
                self.line(
                    // Each reason is a source of its own, so that a new one is logged at once.
                    .warning, source: "broker \(name) \(failure.message)", burst: 2,
                    "broker \(name): \(failure.message); next try in \(retry.text)")
            case .sessionShortened(let granted):
                self.line(
                    .notice, source: "broker \(name) expiry",
                    "broker \(name): it keeps messages for a gateway that is away for \(granted.text) at most, less than session_expiry"
                )
            case .stamps(let support):
                guard support == .verified else { break }
                self.line(.info, source: "broker \(name) stamps", "broker \(name): its messages have stamps")
            case .subscribed(let filter, let qos):
                self.line(
                    .debug, source: "broker \(name) subscribed \(filter)",
                    "broker \(name): subscribed to \(filter) at QoS \(qos)")
                contact?.answered("\(name) \(filter)")
            case .refused(let filter, let reason):
                self.line(
                    .error, source: "broker \(name) refuses \(filter)", "broker \(name) refuses \(filter): \(reason)")
                contact?.answered("\(name) \(filter)")
            case .silent(let duration):
                self.line(
                    .warning, source: "broker \(name) silent",
                    "broker \(name): connected, but silent for \(duration.text)")
            case .outsideLocalNetwork:
                self.line(
                    .notice, source: "broker \(name) outside",
                    "broker \(name): it is outside the local network, so it gets no covey/… topics and gives no commands; publish = true allows that"
                )
            case .silenceEnded:
                self.line(.notice, source: "broker \(name) heard", "broker \(name): receiving messages again")
            }
        }
    }
}
