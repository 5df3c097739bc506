package import Devices
package import Environment
package import Model

/// What is wrong with the devices of a gateway. Each list is sorted by name.
package struct DeviceProblems: Sendable {
    /// Devices of which no message could be decoded lately, with the last fault.
    package var unreadable: [(device: DeviceID, fault: Rejection)] = []
    /// Devices that have sent too few messages for ``unreadable``, all of them rejected.
    package var rejected: [(device: DeviceID, fault: Rejection)] = []
    /// Devices whose messages have never had a value, such as sensors that send only `null`.
    package var empty: [DeviceID] = []
    package var stale: [DeviceID] = []
    /// Devices in which several senders share a series.
    package var mixed: [(device: DeviceID, notice: DeviceNotice)] = []
    /// Devices with a path that may mean two elements of a list.
    package var ambiguous: [(device: DeviceID, notice: DeviceNotice)] = []
    package var failedLoops: [(device: DeviceID, fault: Rejection)] = []
    package var missingProbes: [(device: DeviceID, probes: [ProbeRecord.Entry])] = []
    package var replacedProbes: [(device: DeviceID, notice: DeviceNotice)] = []
    package var lastRejections: [DeviceID: Rejection] = [:]
    /// Announcements that give no device or not all of its values, by their topics.
    package var announcements: [(topic: String, fault: Rejection)] = []

    /// Some devices send a state or two before their first value.
    private static let emptyLimit = 3
    /// A replaced probe is shown for this time, which is longer than the usual `fault_delay`.
    private static let replacementTime: Duration = .seconds(900)
    /// `true` if the table of devices is full, and none of them can give way.
    package var isTableFull: Bool = false

    package init() {}

    package mutating func add(_ device: DeviceID, _ health: DeviceHealth, now: MonotonicInstant) {
        if health.isStale { stale.append(device) }
        if let fault = health.failedLoop { failedLoops.append((device, fault)) }
        if let (notice, time) = health.replacedProbe, time.duration(to: now) < Self.replacementTime {
            replacedProbes.append((device, notice))
        }
        switch health.mixing {
        case nil: break
        case let notice? where notice.isAboutPath: ambiguous.append((device, notice))
        case let notice?: mixed.append((device, notice))
        }
        guard let fault = health.lastRejection else {
            if !health.hasDecoded, health.emptyMessages >= Self.emptyLimit { empty.append(device) }
            return
        }
        lastRejections[device] = fault
        if health.isUnreadable {
            unreadable.append((device, fault))
        } else if !health.hasDecoded {
            rejected.append((device, fault))
        }
    }

    package mutating func add(_ device: DeviceID, _ record: ProbeRecord, at now: Timestamp) {
        let missing = record.missing(at: now.isTrusted ? now.wall : nil)
        if !missing.isEmpty { missingProbes.append((device, missing)) }
    }

    /// Devices whose rejections have a condition of their own.
    var reported: Set<DeviceID> {
        Set((unreadable + rejected + failedLoops).map(\.device))
    }

    package var conditions: [Condition] { conditionsOfMessages + conditionsOfNames }

    private var conditionsOfNames: [Condition] {
        missingProbes.conditions(.probeMissing, others: { "\($0) more devices miss a probe" }) { device, probes in
            let names = probes.prefix(8).map { "\($0.series) (\(excerpt(($0.id ?? "").utf8)))" }.joined(separator: ", ")
            let subject = probes.count == 1 ? "probe \(names) is" : "probes \(names) are"
            return Condition(.probeMissing, device.rawValue, "device \(device): the \(subject) missing")
        }
            + replacedProbes.conditions(.probeReplaced, others: { "\($0) more devices have a new probe" }) {
                device, notice in
                Condition(.probeReplaced, device.rawValue, "device \(device): \(notice)")
            }
    }

    private var conditionsOfMessages: [Condition] {
        unreadable.conditions(.deviceUnreadable, others: { "no message of \($0) more devices can be read" }) {
            device, fault in
            Condition(.deviceUnreadable, device.rawValue, "no message of device \(device) can be read: \(fault.detail)")
        }
            + rejected.conditions(.deviceRejected, others: { "all messages of \($0) more devices were rejected" }) {
                device, fault in
                Condition(
                    .deviceRejected, device.rawValue, "all messages of device \(device) were rejected: \(fault.detail)")
            }
            + failedLoops.conditions(.loopFailed, others: { "a current loop of \($0) more devices has failed" }) {
                device, fault in
                Condition(.loopFailed, device.rawValue, "device \(device): \(fault.detail)")
            }
            + empty.conditions(.deviceEmpty, others: { "the messages of \($0) more devices have had no value" }) {
                Condition(.deviceEmpty, $0.rawValue, "the messages of device \($0) have had no value so far")
            }
            + stale.conditions(.deviceStale, others: { "no recent readings from \($0) more devices" }) { device in
                Condition(.deviceStale, device.rawValue, "no recent readings from \(device)")
            }
            + mixed.conditions(.sendersMixed, others: { "several senders share the series of \($0) more devices" }) {
                device, notice in
                Condition(.sendersMixed, device.rawValue, "device \(device): \(notice)")
            }
            + ambiguous.conditions(.pathAmbiguous, others: { "\($0) more devices have an ambiguous path" }) {
                device, notice in
                Condition(.pathAmbiguous, device.rawValue, "device \(device): \(notice)")
            }
            + announcements.conditions(.entityUnreadable, others: { "\($0) more announcements cannot be read" }) {
                topic, fault in
                Condition(.entityUnreadable, topic, "the announcement \(topic) cannot be read: \(fault.detail)")
            }
    }
}
