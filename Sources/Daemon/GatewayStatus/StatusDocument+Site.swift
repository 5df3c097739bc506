package import GatewayCore
import Membership
package import Model
import Replication
import RingLog
import Rules

/// The state of rules and notifiers.
package struct MonitoringDocument: Sendable {
    let conditions: [Condition]
    let skippedReadings: UInt64
    let lostNotifications: UInt64

    package init(conditions: [Condition] = [], skippedReadings: UInt64 = 0, lostNotifications: UInt64 = 0) {
        self.conditions = conditions
        self.skippedReadings = skippedReadings
        self.lostNotifications = lostNotifications
    }
}

extension LatestTable {
    var activeAlarms: [StoredReading] {
        all.filter { $0.reading.value == .flag(true) && $0.reading.series.device == .alarms }
    }
}

extension GatewayCore {
    /// The active alarms of other members. A dead one cannot end its own, so they end with a newer state of the same
    /// alarm from the gateway that has taken over.
    package var peerAlarms: [StoredReading] {
        let active = copiedLatest.activeAlarms
        guard !active.isEmpty, let cluster else { return [] }
        func time(_ stored: StoredReading) -> Milliseconds { ring.clock.time(of: stored.reading.stamp).time }
        let states = (latest.all + copiedLatest.all).filter { $0.reading.series.device == .alarms }
        let newest = Dictionary(states.map { ($0.reading.series, time($0)) }, uniquingKeysWith: max)
        let (owners, members) = (owners(node: cluster.setup.node, name: ""), cluster.membership.members)
        return active.filter { alarm in
            switch members.first(where: { $0.node == owners[alarm.log].node })?.state {
            case .alive: true
            case .suspect, .dead: newest[alarm.reading.series] == time(alarm)
            case .left, .forgotten, nil: false
            }
        }
    }
}

// What this gateway knows of all gateways, from its copies and their receipts.
extension StatusDocument {
    func writeAlarms(to json: inout JSONWriter) {
        let owners = core.owners(node: node, name: gateway)
        json.array { json in
            for alarm in core.latest.activeAlarms + core.peerAlarms {
                json.object { json in
                    json.member("name", alarm.reading.series.metric)
                    json.member("gateway", owners[alarm.log].name)
                    json.member("since_t", core.ring.clock.time(of: alarm.reading.stamp).time.rawValue)
                }
            }
        }
    }

    /// For each node id: its readings on this disk, and those of them that a required sink lacks.
    func writeHoldings(to json: inout JSONWriter) {
        var counts: [NodeID: (held: UInt64, pending: UInt64)] = [:]
        if let cluster = core.cluster {
            for log in cluster.replicator.knownLogs {
                let held = cluster.replicator.held(of: log)
                counts[log.node, default: (0, 0)].held += held.readings
                counts[log.node]?.pending +=
                    held.subtracting(cluster.coordinator.completedRanges(log) ?? OffsetRanges()).readings
            }
        }
        json.object { json in
            for (node, count) in counts.sorted(by: { $0.key < $1.key }) {
                json.key(node.description)
                json.object {
                    $0.member("readings", count.held)
                    $0.member("pending", count.pending)
                }
            }
        }
    }
}
