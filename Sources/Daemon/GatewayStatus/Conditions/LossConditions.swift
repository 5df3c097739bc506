// Pure.
import Devices
import Environment
import GatewayCore
import Model
import SharedFeeds
import Uploads

// Conditions that follow from counters. They last for some time after the last increase.
extension ConditionHistory {
    /// - Parameter lastRejections: The last fault of each device that has one.
    mutating func losses(
        of core: GatewayCore, brokers: [BrokerSnapshot] = [], monitoring: MonitoringSnapshot,
        lastRejections: [DeviceID: Rejection],
        reported: Set<DeviceID>, isDeviceTableFull: Bool = false, now: MonotonicInstant
    ) -> [Condition] {
        var conditions: [Condition] = []
        backlogs = backlogs.filter { name, _ in core.sinks.contains { $0.name == name } }
        for (index, sink) in core.sinks.enumerated() {
            conditions += losses(of: sink, core.uploadCounts(at: index), now: now)
            guard let text = backlogs[sink.name, default: BacklogTrend()].update(sink.machine, now: now) else {
                continue
            }
            conditions.append(Condition(.backlogGrowing, sink.name, "upload \(sink.name) does not catch up: \(text)"))
        }
        for broker in brokers {
            conditions += losses(at: broker.name, broker.stamps.losses, now: now)
            guard let count = recent("events \(broker.name)", broker.eventsSkipped, within: Self.pastLoss, now: now)
            else { continue }
            let text = "broker \(broker.name): \(counted(count, "value")) not published to its subscribers"
            conditions.append(Condition(.eventsSkipped, broker.name, text))
        }
        let dropped = core.ledger.total.dropped
        let causes =
            [DropReason.lowPriority, .mailboxFull].map(\.rawValue) + GatewayCore.IntakeLoss.allCases.map(\.rawValue)
        for cause in causes {
            conditions += lasting(.readingsDropped, cause, dropped[cause], now: now) {
                "\(readings($0)) dropped: \(cause)"
            }
        }
        var overRate = [(DeviceID, UInt64)]()
        var rejected = [(DeviceID, UInt64)]()
        forgetCounters(of: ["quota ", "rejected "]) { !core.ledger.contains(DeviceID($0)) }
        // The counts of that stream grow by old ones.
        for device in core.ledger.devices where device != Ledger.unattributed {
            let counts = core.ledger[device]
            if let count = recent("quota \(device)", counts.dropped[DropReason.quota.rawValue], now: now) {
                overRate.append((device, count))
            }
            if let count = recent("rejected \(device)", counts.rejected.total, now: now), !reported.contains(device) {
                rejected.append((device, count))
            }
        }
        conditions += overRate.conditions(.rateExceeded, others: { "\($0) more devices exceed their max_rate" }) {
            device, count in
            Condition(
                .rateExceeded, device.rawValue, "device \(device) exceeds its max_rate: \(readings(count)) dropped")
        }
        conditions += rejected.conditions(.valuesRejected, others: { "values of \($0) more devices were rejected" }) {
            device, count in
            guard device != Ledger.unrouted else {
                return Condition(
                    .valuesRejected, device.rawValue, "\(counted(count, "message")) rejected before a device was known",
                    remedy: "the gateway's log names the topics: journalctl -u covey")
            }
            let last = lastRejections[device].map { "; the last: \($0.detail)" } ?? ""
            return Condition(
                .valuesRejected, device.rawValue, "device \(device): \(counted(count, "value")) rejected\(last)")
        }
        let refusals = core.ledger[Ledger.unrouted].rejected[Rejection.Reason.tooManyDevices.rawValue]
        if recent("devices", refusals, within: Self.pastLoss, now: now) != nil || isDeviceTableFull {
            let text = "new devices are refused, as the table of devices is full; \(ConditionKind.deviceLimit.remedy)"
            conditions.append(Condition(.deviceLimit, "", text))
        }
        if let count = recent("notifications", monitoring.lostNotifications, within: Self.pastLoss, now: now) {
            conditions.append(Condition(.notificationsLost, "", "\(counted(count, "notification")) given up"))
        }
        if let count = recent("skipped", monitoring.skippedReadings, now: now) {
            conditions.append(Condition(.rulesOverrun, "", "\(readings(count)) not checked by the alarms"))
        }
        return conditions
    }

    /// One condition for the counted messages and the periods.
    private mutating func losses(at broker: String, _ losses: BrokerLosses, now: MonotonicInstant) -> [Condition] {
        let missing = growth(
            of: "missing \(broker)", value: losses.missing, within: Self.pastLoss, savedWithRing: false, now: now)
        let periods = growth(
            of: "periods \(broker)", value: losses.periods, within: Self.pastLoss, savedWithRing: false, now: now)
        guard let age = [missing?.age, periods?.age].compactMap(\.self).min() else { return [] }
        let period = periods == nil ? nil : losses.lastPeriod
        let count = missing.map { "\(counted($0.amount, "message")) lost on the way to a gateway's disk" }
        let text = [count, period?.text].compactMap(\.self).joined(separator: "; ")
        var condition = Condition(.messagesLost, broker, "broker \(broker): \(text)", remedy: period?.remedy)
        if age >= Self.currentLoss { condition.severity = .warning }
        return [condition]
    }

    private mutating func losses(of sink: SinkState, _ counts: UploadCounts, now: MonotonicInstant) -> [Condition] {
        let name = sink.name
        // Readings from before the upload was configured were never meant for it.
        let evicted = counts.evicted.filter { $0.reason != GatewayCore.missedReason }.reduce(0) {
            $0 + UInt64($1.count)
        }
        return refusals(of: sink, now: now)
            + lasting(.readingsEvicted, name, evicted, now: now) { "\(readings($0)) lost before sink \(name) had them" }
            + lasting(.readingsDamaged, name, UInt64(counts.damaged), now: now) {
                "\(readings($0)) damaged before sink \(name) had them"
            }
    }

    /// The condition lasts until a person has dealt with the readings. Those that a peer has sent are in that peer's
    /// list.
    private mutating func refusals(of sink: SinkState, now: MonotonicInstant) -> [Condition] {
        let isCurrent = recent("refused here \(sink.name)", sink.refusedHere, now: now) != nil
        let ofPeers = lasting(.readingsRefused, sink.name, sink.refusedToPeers, now: now) {
            "\(readings($0)) refused by sink \(sink.name) when another gateway sent them"
        }
        guard let last = sink.refusals.groups.last else {
            let remedy = "that gateway lists them: covey uploads. If it is gone: covey uploads resend --since TIME"
            return ofPeers.map {
                Condition(
                    code: $0.code, severity: .warning, subject: $0.subject, text: $0.text, remedy: remedy, since: nil)
            }
        }
        let series = last.series.map(\.description).flatMap { last.reason.contains($0) ? nil : $0 + ": " } ?? ""
        var condition = Condition(
            .readingsRefused, sink.name,
            "\(readings(sink.refusals.count)) refused by sink \(sink.name): \(series)\(last.reason)")
        if !isCurrent { condition.severity = .warning }
        return [condition]
    }

    /// A loss of readings: of its kind's severity while it is current, and then a warning.
    private mutating func lasting(
        _ kind: ConditionKind, _ subject: String, _ value: UInt64, now: MonotonicInstant,
        text: (UInt64) -> String
    ) -> [Condition] {
        guard let growth = growth(of: "\(kind.code) \(subject)", value: value, within: Self.pastLoss, now: now) else {
            return []
        }
        var condition = Condition(kind, subject, text(growth.amount))
        if growth.age >= Self.currentLoss { condition.severity = .warning }
        return [condition]
    }

    private mutating func recent(
        _ name: String, _ value: UInt64, within limit: Duration = currentLoss, now: MonotonicInstant
    ) -> UInt64? {
        growth(of: name, value: value, within: limit, now: now)?.amount
    }
}

extension LossPeriod {
    fileprivate var text: String {
        func text(_ time: UnixTime) -> String {
            "\(time.iso8601.prefix(10)) \(time.iso8601.dropFirst(11).prefix(8)) UTC"
        }
        let span = "from \(start.map(text) ?? "the previous connection") to \(end.map(text) ?? "the next connection")"
        return switch cause {
        case .sessionLost: "the gateway's session was lost or has expired, so messages \(span) may be missing"
        case .queueEndsEarly:
            "its queue was full or it restarted while no gateway read it, and messages \(span) may be missing"
        }
    }

    fileprivate var remedy: String {
        switch cause {
        case .sessionLost:
            "set persistence true and autosave_interval 60 at the broker, and keep outages shorter than the session, which lasts seven days by default"
        case .queueEndsEarly: "keep the gateway running: the broker's queue is limited, and is saved only at intervals"
        }
    }
}

private func readings(_ count: UInt64) -> String { counted(count, "reading") }

/// `1 value was`, `2 values were`.
private func counted(_ count: UInt64, _ noun: String) -> String {
    count == 1 ? "1 \(noun) was" : "\(count) \(noun)s were"
}
