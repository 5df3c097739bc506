/// The reason why a valid reading was not stored.
package enum DropReason: String, Hashable, Sendable, CaseIterable {
    /// The device exceeded its quota.
    case quota
    /// Readings not yet uploaded fill the ring, and the rest is reserved for devices with a higher priority.
    case lowPriority = "low-priority"
    /// The device's mailbox was full.
    case mailboxFull = "mailbox-full"
    /// A value rule found it too close to the last stored value.
    case deadband
    /// A value rule found it too soon after the last stored value.
    case minInterval = "min-interval"
    /// It only repeats the stored value, in the answer to a question or in the replay of a bridge.
    case repeated
    /// The sender has marked it as not available, as an inverter does at night.
    case noValue = "no-value"
    /// A line or telegram had begun before its port was opened, or had not ended when that was closed.
    case incomplete
    /// Its name suggests a password or a key.
    case credential
    /// The decoder has no series for such a value.
    case unsupported
}

/// Counts by reason, sorted by the raw values of the reasons. Reasons that never occurred have no entry.
package struct Tally<Reason>: Hashable, Sendable
where Reason: RawRepresentable<String> & Hashable & Sendable {
    /// A reason that occurred, and its count.
    package struct Entry: Hashable, Sendable {
        package let reason: Reason
        package fileprivate(set) var count: Int
    }

    package private(set) var entries: [Entry] = []

    package init() {}

    package var total: Int { entries.reduce(0) { $0 + $1.count } }

    /// 0 if the reason never occurred.
    package subscript(reason: Reason) -> Int {
        // Each message asks, and even a search of nothing has to look up the generic types.
        if entries.isEmpty { return 0 }
        return entries.first { $0.reason == reason }?.count ?? 0
    }

    /// Adds `count` to a reason. Adding 0 makes no entry.
    package mutating func add(_ count: Int = 1, _ reason: Reason) {
        guard count != 0 else { return }
        if let index = entries.firstIndex(where: { $0.reason == reason }) {
            entries[index].count += count
        } else {
            let index = entries.firstIndex { $0.reason.rawValue > reason.rawValue } ?? entries.count
            entries.insert(Entry(reason: reason, count: count), at: index)
        }
    }

    /// Adds another tally, such as that of one batch.
    package mutating func merge(_ other: Tally) {
        for entry in other.entries { add(entry.count, entry.reason) }
    }
}

/// Counts of a device's input. `received` always equals the accepted readings + `rejected.total` + `dropped.total`.
package struct DeviceCounts: Hashable, Sendable {
    /// Values and rejections. A message that gave no value counts once.
    package var received = 0
    package var rejected = Tally<Rejection.Reason>()
    package var dropped = Tally<DropReason>()

    package init() {}

    /// Adds the counts of another batch or device.
    package mutating func merge(_ other: DeviceCounts) {
        received += other.received
        rejected.merge(other.rejected)
        dropped.merge(other.dropped)
    }
}
