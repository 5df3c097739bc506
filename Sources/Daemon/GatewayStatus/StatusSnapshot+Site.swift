package import APIDocuments
import GatewayCore
import Membership
package import Model
import Replication
import RingLog
package import Rules

extension AlarmDocument {
    package init(name: String, gateway: String, since: UnixTime) {
        self.init()
        self.name = name
        self.gateway = gateway
        self.since = since
    }
}

/// The state of rules and notifiers.
package struct MonitoringSnapshot: Sendable {
    package var notifierConditions: [Condition] = []
    /// The notifiers in the other boards' `covey.toml`. An alarm without `notify` may use the `defaults` among them.
    package var notifiersOfPeers: (all: [String], defaults: [String]) = ([], [])
    let ruleConditions: [Condition]
    package var skippedReadings: UInt64
    package var lostNotifications: UInt64
    /// The active alarms of all gateways.
    let alarms: [AlarmDocument]
    /// The series of which rules have got readings, from any gateway.
    package let heardSeries: Set<Series>
    let diagnosis: Diagnosis?

    package init(
        ruleConditions: [Condition] = [], skippedReadings: UInt64 = 0, lostNotifications: UInt64 = 0,
        alarms: [AlarmDocument] = [], heardSeries: Set<Series> = [], diagnosis: Diagnosis? = nil
    ) {
        self.ruleConditions = ruleConditions
        self.skippedReadings = skippedReadings
        self.lostNotifications = lostNotifications
        self.alarms = alarms
        self.heardSeries = heardSeries
        self.diagnosis = diagnosis
    }
}

// What this gateway knows of all gateways, from its copies and their receipts.
extension StatusSnapshot {
    var alarms: [AlarmDocument] { monitoring.alarms }

    /// The active alarms that this gateway has raised.
    var ownAlarmCount: Int { alarms.count { $0.gateway == gateway } }

    /// By node id.
    var holdings: [String: StatusDocument.Holding] {
        var holdings: [String: StatusDocument.Holding] = [:]
        guard let cluster = core.cluster else { return holdings }
        for log in cluster.replicator.knownLogs {
            let held = cluster.replicator.held(of: log)
            let pending = held.subtracting(cluster.coordinator.completedRanges(log) ?? OffsetRanges())
            holdings[log.node.description, default: .init()].readings += Int(clamping: held.readings)
            holdings[log.node.description]?.pending += Int(clamping: pending.readings)
        }
        return holdings
    }
}
