package import ConnectorKit
package import HTTPClient
package import Model
import Notifiers
package import Rules
import Settings

/// `[[alarm]]`, `[[control]]`, `[[derived]]`, `[[notify]]` and `[traces]`.
package struct MonitoringConfiguration: Hashable, Sendable {
    package var alarms: [AlarmRule] = []
    package var controls: [ControlRule] = []
    package var derived: [DerivedSeries] = []
    package var notifiers: [NotifierConfiguration] = []
    /// An OTLP/HTTP receiver.
    package var traces: HTTPSinkConfiguration?

    package func adjusted(by adjustments: [String: Adjustment]) -> AdjustedRules {
        AdjustedRules(alarms: alarms, controls: controls, notifiers: notifiers.map(\.name), adjustments: adjustments)
    }

    /// - Parameter key: Such as `alarm/frost`.
    package func rule(withKey key: String) -> (any AdjustableRule)? {
        alarms.first { $0.key == key } ?? controls.first { $0.key == key }
    }

    package var hasRules: Bool { !alarms.isEmpty || !derived.isEmpty || !controls.isEmpty }

    /// - Parameter ofPeers: The names of the notifiers that other boards have for such alarms.
    package func alarmsWithoutNotifier(ofPeers: [String] = []) -> [Condition] {
        guard !notifiers.isEmpty, ofPeers.isEmpty else { return [] }
        return alarms.filter { $0.lacksNotifier && $0.notify.isEmpty && $0.escalation.isEmpty }.conditions(
            .alarmWithoutNotifier, others: { "\($0) more alarms notify nobody" }
        ) {
            Condition(
                .alarmWithoutNotifier, $0.name,
                "alarm \($0.name) notifies nobody, as each [[notify]] has a heartbeat or is a fallback")
        }
    }
}

/// One `[[notify]]`.
package struct NotifierConfiguration: Hashable, Sendable {
    package var name: String
    @ByValue package var target: any NotifierConnector
    /// `nil` for no heartbeats.
    package var heartbeat: Duration?
    /// How long a fault of the site must last before it is told; `nil` if none is.
    package var faultDelay: Duration?
    package var policy: NotifierPolicy

    init?(_ table: TableReader) {
        name =
            table.required(
                "name", .name, example: #""phone""#, inSite: true, field: FormField(.name, "Name"),
                "The name by which alarms refer to the notifier.")
            ?? ""
        let variants = notifierConnectors.map { kind in
            Variant<any NotifierConnector>(
                name: kind.name, summary: kind.summary, example: kind.example, inSite: kind.isAllowedInSite
            ) {
                kind.init($0)
            }
        }
        let target = table.select(
            named: notifierConnectors.first { $0.isMeant(by: table) }?.name ?? "", among: variants)
        table.checkForSite(target)
        heartbeat = table.optional(
            "heartbeat", .ruleTime, inSite: true,
            "Sends the gateway's health at this interval, so that an external monitor can detect an outage.")
        policy = NotifierPolicy(table, audience: target?.audience ?? .people)
        let tellsFaults = table.value(
            "faults", .flag, default: policy.fallback == nil && (heartbeat == nil || target?.audience == .monitor),
            shown:
                "`true`, but `false` for a fallback, or if `heartbeat` goes to anything other than healthchecks.io or Uptime Kuma",
            inSite: true,
            "Also sends faults of the site itself, such as a failed gateway or a stuck upload.")
        faultDelay = table.when(tellsFaults, "with `faults`") {
            table.value(
                "fault_delay", .ruleTime, default: .seconds(60), inSite: true,
                "How long a fault must last before it is sent. For a failing upload, the delay is ten times as long.")
        }
        guard let target else { return nil }
        self.target = target
    }
}

extension [NotifierConfiguration] {
    /// Those that an alarm without `notify` uses. A monitor of heartbeats would take an alarm for a sign of health.
    package var defaultNames: [String] { filter { $0.heartbeat == nil && $0.policy.fallback == nil }.map(\.name) }
}
