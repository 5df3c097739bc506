package import Model

/// Finds the readings that a subscriber at a site's virtual IP may lack after that address has moved. Pure.
///
/// A broker notices a lost subscriber only by its keep-alive. The batches of that time stay in its queue, while the
/// subscriber follows the address. So the last two minutes of uploads are sent again after each move, however long ago
/// they were.
package struct StrandedBatches: Sendable {
    package typealias Times = RangeSet<UnixTime>

    /// A broker ends a silent connection after one and a half keep-alives, which are usually 60 s each.
    private static let period: Duration = .seconds(120)
    /// A board that is cut off has probably lost its subscriber. With any keep-alive, TCP gives up by then.
    private static let periodWhileCutOff: Duration = .seconds(1200)

    /// The times of the readings to send again.
    package private(set) var owed: Times
    /// The gateways that last had the address; empty if that was never known.
    package private(set) var holders: [String]
    /// The times of the readings in this gateway's last batches, for each second in which some were accepted.
    private var recent: [(at: Duration, times: Range<UnixTime>)] = []
    /// When any gateway has last uploaded. A peer that has died cannot repeat its own batches.
    private var lastUpload: UnixTime?
    private var hasSeenHolder: Bool = false
    private var isCutOff: Bool = false
    /// How much older than its batch a reading may be.
    private let lag: Duration

    /// - Parameter lastReading: The time of the newest reading from before this process.
    package init(owed: Times, holders: [String], lastReading: UnixTime?, lag: Duration) {
        self.owed = owed
        self.holders = holders
        self.lag = lag
        lastUpload = lastReading
    }

    /// The times of the readings that a move would now add to ``owed``.
    package var atRisk: Times {
        var times = Times()
        if let oldest = recent.map(\.times.lowerBound).min(), let end = recent.map(\.times.upperBound).max() {
            times.insert(contentsOf: oldest..<end)
        }
        if let lastUpload {
            let milliseconds = (Self.period + lag).nanoseconds / 1_000_000
            times.insert(contentsOf: UnixTime(lastUpload.rawValue - milliseconds)..<UnixTime(lastUpload.rawValue + 1))
        }
        return times
    }

    /// Records a batch of this gateway that the broker has accepted.
    package mutating func accepted(_ times: Range<UnixTime>, now: Duration) {
        let period = isCutOff ? Self.periodWhileCutOff : Self.period
        recent.removeAll { now - $0.at > period }
        guard let last = recent.last, now - last.at < .seconds(1) else { return recent.append((now, times)) }
        recent[recent.count - 1].times =
            min(last.times.lowerBound, times.lowerBound)..<max(last.times.upperBound, times.upperBound)
    }

    /// Records that this gateway or a peer has uploaded readings.
    package mutating func uploaded(at time: UnixTime) {
        // The uploads before the start must still be known if the address has moved since.
        if hasSeenHolder { lastUpload = time }
    }

    /// - Parameter present: The gateways that have the address, sorted.
    package mutating func observe(holders present: [String], isCutOff: Bool) {
        self.isCutOff = isCutOff
        guard !present.isEmpty else { return }
        if !holders.isEmpty, present != holders { owed.formUnion(atRisk) }
        holders = present
        hasSeenHolder = true
    }

    /// The next readings to send again; `nil` while the address has two holders.
    package var nextResend: Range<UnixTime>? { hasSeenHolder && holders.count == 1 ? owed.ranges.first : nil }

    package mutating func resendBegan(_ times: Range<UnixTime>) { owed.remove(contentsOf: times) }
}
