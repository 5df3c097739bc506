import GatewayLog
package import GatewayStatus
import Logging
package import MQTTLink
import Model

extension LimitedLog {
    func lostSession(at broker: String) {
        line(
            .warning, source: "broker \(broker) session",
            "broker \(broker): it has forgotten our session and what it kept for us: see its persistence")
    }

    /// The handler for the events of a connection to a broker.
    package func linkEvents(
        _ name: String, _ contact: FirstSubscription? = nil, _ instruments: Instruments? = nil,
        sessionLost: @escaping @Sendable () -> Void = {}
    ) -> @Sendable (LinkEvent) -> Void {
        { event in
            switch event {
            case .connecting, .queueLost, .resolved: break
            case .batch(let count, _, let window, _): instruments?.acknowledged(count, of: name, window: window)
            case .connected(let sessionPresent, let version):
                self.line(
                    .notice, source: "broker \(name) connected", burst: 2,
                    "broker \(name): connected (\(version)\(sessionPresent ? ", session resumed" : ""))")
                if !sessionPresent { sessionLost() }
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
                    .info, source: "broker \(name) subscribed \(filter)",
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
            case .silenceEnded:
                self.line(.notice, source: "broker \(name) heard", "broker \(name): receiving messages again")
            }
        }
    }
}
