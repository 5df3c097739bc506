import APIDocuments
import Environment
import GatewayCore
import GatewaySetup
package import Model
import RingLog
import Supervision
import SupervisionCore
package import TOMLConfiguration
import Uploads

// The conditions that follow from the present state alone.
extension StatusSnapshot {
    package static func idleUploads(among uploads: [UploadConfiguration], at timestamp: Timestamp) -> [Condition] {
        uploads.compactMap { upload in
            guard let since = upload.since, timestamp.isTrusted, since > timestamp.wall else { return nil }
            let text = "upload \(upload.name) leaves out all readings until \(since.iso8601)"
            return Condition(.uploadNotBegun, upload.name, text)
        }
    }

    /// The disk counts as hung if a commit takes longer.
    private static let hungDisk = Duration.seconds(5)

    /// The conditions of the parts that read, store, upload and notify. The status lists them before those of the
    /// rules.
    var conditionsOfParts: [Condition] {
        var conditions = alarmConditions + ringConditions
        conditions += brokers.compactMap(\.outage) + brokers.flatMap { $0.conditions(now: now) } + devices.conditions
        for sink in core.sinks {
            let health = core.health(of: sink, now: now)
            guard health.state != .closed else { continue }
            let error = health.error.map { ": \($0)" } ?? ""
            var condition = Condition(.sinkUnavailable, sink.name, "sink \(sink.name) is unavailable\(error)")
            // That gateway publishes and notifies the fault, with its cause.
            condition.peer = health.peer
            conditions.append(condition)
        }
        for upload in configuration.current.uploads {
            guard let budget = upload.monthlyBudget, let use = uploads[upload.name]?.monthlyUse,
                use.isLow(budget: budget)
            else { continue }
            let text =
                "upload \(upload.name) has used \(ByteCount(Int64(use.bytes)).decimalText) of its \(budget.decimalText) for this month"
            conditions.append(Condition(.uploadBudgetLow, upload.name, text))
        }
        return conditions + (cluster?.conditions(now: now) ?? []) + commandHub.conditions
            + monitoring.notifierConditions
    }

    /// The conditions of the process and its configuration. The status lists them after those of the rules.
    var conditionsOfProcess: [Condition] {
        var conditions = Self.quarantined(tree) + configurationConditions
        conditions += configuration.current.monitoring.alarmsWithoutNotifier(
            ofPeers: monitoring.notifiersOfPeers.defaults)
        conditions += configuration.current.missingNameWarnings(notifiersOfPeers: monitoring.notifiersOfPeers.all)
        if !core.isBalanced { conditions.append(Condition(.ledgerUnbalanced, "", "the ledger does not balance")) }
        return conditions
    }

    private var alarmConditions: [Condition] {
        alarms.conditions(.alarmActive, limit: 32, others: { "\($0) more alarms are active: covey latest '(alarms)'" })
        {
            Condition(
                .alarmActive, $0.name,
                "alarm \($0.name), raised by \($0.gateway)", since: $0.since)
        }
    }

    private var ringConditions: [Condition] {
        let ring = core.ring.statistics
        var conditions: [Condition] = []
        if let overlay {
            // The card is sound, so this replaces `disk-not-writable`.
            let cause = ring.memoryOnlyReason ?? "the overlay at \(overlay) keeps all changes of data_dir in memory"
            var condition = Condition(.dataInOverlay, "", "each restart of the machine loses the new data: \(cause)")
            if ring.memoryOnlyReason != nil { condition.severity = .failed }
            conditions.append(condition)
        } else if let reason = ring.memoryOnlyReason {
            conditions.append(Condition(.diskNotWritable, "", "readings stay in memory: \(reason)"))
        }
        if let commitAge, commitAge > Self.hungDisk {
            conditions.append(Condition(.diskHung, "", "the disk has not answered for \(commitAge.text)"))
        }
        conditions += core.maintenance.retired.map {
            Condition(
                .segmentRetired, "\($0.segment)", "segment \($0.segment) of the ring is not used any more: \($0.reason)"
            )
        }
        if ring.lost > 0 {
            let text = "\(ring.lost) reading\(ring.lost == 1 ? "" : "s") of the ring cannot be read any more"
            conditions.append(Condition(.ringDamaged, "readings", text))
        }
        if ring.setAsideSegments > 0 {
            let segments = ring.setAsideSegments == 1 ? "1 segment is" : "\(ring.setAsideSegments) segments are"
            conditions.append(Condition(.ringDamaged, "segments", "\(segments) set aside; the gateway's log says why"))
        }
        return conditions
    }

    private var configurationConditions: [Condition] {
        if let refusal = configuration.refusal {
            let lead = "the new configuration is not used: "
            var condition = Condition(.configurationRefused, "", lead + refusal.reason, remedy: refusal.remedy)
            let more = refusal.errors.count > 1 ? " (and \(refusal.errors.count - 1) more errors)" : ""
            condition.ownerText = refusal.errors.first.map { lead + $0 + more }
            return [condition]
        }
        guard !configuration.waiting.isEmpty else { return [] }
        let sections = configuration.waiting.joined(separator: ", ")
        return [Condition(.restartNeeded, "", "the new configuration waits for a restart of the gateway: \(sections)")]
    }

    private static func quarantined(_ node: TreeNode) -> [Condition] {
        let text = "\(node.id) is quarantined: \(node.lastFailure ?? "failed too often")"
        return (node.state == .quarantined || node.hasRelapsed ? [Condition(.partQuarantined, node.id, text)] : [])
            + node.children.flatMap(quarantined)
    }
}
