// Pure.
package import Environment
package import Model

/// Chooses the devices that give way when a table of devices is full.
///
/// The device that has been silent longest goes first, unless it is protected or in use. A device is in use if it still
/// sends at its usual interval, or belongs to the half of the table that was heard last. Otherwise a table of
/// protected devices that are long gone would evict the live ones. Of the others, a device that has sent several
/// readings of a series and was heard within a day goes last, so that a flood of new names does not evict it.
package struct DeviceEviction: Sendable {
    /// When a device was last heard. Later cases are later times, so a wrong wall clock cannot evict a live device.
    package enum LastHeard: Comparable, Sendable {
        case never
        case inEarlierRun(UnixTime)
        case inThisRun(MonotonicInstant)
    }

    package struct Candidate: Sendable {
        package let device: DeviceID
        /// `false` if only its newest readings are left, as after its removal from the configuration.
        package var isInTable: Bool
        /// The number of its series that have a newest reading.
        package var seriesCount: Int = 0
        package var lastHeard: LastHeard = .never
        package var isSendingRegularly: Bool = false
        package var hasRepeatedLately: Bool = false
        /// A retired device is never in use.
        package var isRetired: Bool = false

        package init(_ device: DeviceID, isInTable: Bool) {
            self.device = device
            self.isInTable = isInTable
        }

        /// Takes the newest reading of one of the device's series into account, with two of its last values.
        package mutating func observe(_ entry: LatestTable.Entry, at now: Timestamp) {
            let time = entry.stored.reading.timestamp.wall
            lastHeard = max(lastHeard, entry.arrival.map(LastHeard.inThisRun) ?? .inEarlierRun(time))
            let silence: Duration = .milliseconds(now.wall.rawValue &- time.rawValue)
            if entry.history.count > 1, silence < .seconds(86_400) { hasRepeatedLately = true }
            // It may have missed two messages.
            if let interval = entry.interval, silence < interval * 3 { isSendingRegularly = true }
        }
    }

    package struct Plan: Sendable {
        package var evicted: Set<DeviceID> = []
        /// `false` if the table is full, and none of its devices can give way.
        package var canEvict: Bool = true
    }

    /// The new devices that may arrive between two evictions.
    package static let sparePlaces: Int = Limits.devices / 2
    /// The table also counts as full with this many series, so that those of the next message still have a place.
    package static let seriesLimit: Int = Limits.series - Limits.readingsPerMessage
    /// After this many evictions, there is one a minute. A sender that invents a name for each message must not keep
    /// the processor and the card busy for ever.
    package static let burst: Int = 8 * Limits.devices

    private let deviceLimit: Int
    private var budget: TokenBucket

    package init(deviceLimit: Int = Limits.devices, burst: Int = DeviceEviction.burst) {
        self.deviceLimit = deviceLimit
        budget = TokenBucket(rate: 1.0 / 60, burst: Double(burst))
    }

    /// - Parameter isProtected: It is called only for devices whose turn has come.
    package mutating func plan(
        for candidates: [Candidate], seriesLimit: Int = DeviceEviction.seriesLimit, now: MonotonicInstant,
        isProtected: (DeviceID) -> Bool
    ) -> Plan {
        var plan = Plan()
        var devices = candidates.count(where: \.isInTable)
        var series = candidates.reduce(0) { $0 + $1.seriesCount }
        guard devices >= deviceLimit || series > seriesLimit else { return plan }
        let oldestFirst = candidates.sorted { ($0.lastHeard, $0.device) < ($1.lastHeard, $1.device) }
        let unused = oldestFirst.enumerated().compactMap { place, candidate in
            let isInUse = candidate.isSendingRegularly || place >= candidates.count / 2
            return candidate.isRetired || !isInUse ? candidate : nil
        }
        let order = unused.filter { !$0.hasRepeatedLately } + unused.filter(\.hasRepeatedLately)
        var isFull: Bool { devices > deviceLimit || series > seriesLimit }
        // What is left of an evicted device returns from the ring at a start, and goes even if there is room.
        for candidate in order where (isFull || !candidate.isInTable) && !isProtected(candidate.device) {
            guard !candidate.isInTable || budget.take(1, now: now) else { return plan }
            plan.evicted.insert(candidate.device)
            series -= candidate.seriesCount
            if candidate.isInTable { devices -= 1 }
        }
        let hasRoom = devices < deviceLimit && series < Limits.series
        plan.canEvict =
            hasRoom || order.contains { $0.isInTable && !plan.evicted.contains($0.device) && !isProtected($0.device) }
        return plan
    }
}
