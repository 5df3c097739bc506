// Pure.
import Environment
package import Model

/// A gateway that reads the same routes from a broker which may be this gateway's broker under another address.
package struct BrokerDoubt: Hashable, Sendable {
    package enum Finding: Hashable, Sendable {
        /// There have been too few messages to tell.
        case unknown
        /// Both gateways receive the same messages, and both store them.
        case sameMessages
    }

    package let node: NodeID
    /// Host and port in that gateway's configuration; `nil` if it does not publish them.
    package let address: String?
    package let finding: Finding
}

/// Compares the messages of this gateway with those of gateways that read the same routes from a broker at another
/// location. Addresses cannot show that a proxy, a forwarded port, a second listener or a bridge leads to the same
/// broker.
///
/// The result is only reported. Two brokers with equal topics and payloads must not be shared by mistake, as that would
/// lose messages.
struct MessageComparison: Sendable {
    /// The other gateway, and its broker.
    struct Candidate: Sendable {
        let node: NodeID
        let location: BrokerLocation
        /// Its routes when it announced them last.
        let routes: SharedFeedEntry.Routes
    }

    private struct Sample {
        /// Messages of the other gateway that were not received here so far, with their arrival.
        var unmatched: [MessageKey: MonotonicInstant] = [:]
        var matched = 0
        /// The finding of the samples before; `nil` if they had too few messages.
        var wasSame: Bool?

        var isSame: Bool { matched >= MessageComparison.evidence && matched >= unmatched.count }
    }

    private static let interval = Duration.seconds(20)
    private static let sampleSize = 16
    /// Fewer different messages may be equal by chance, such as `ON` and `OFF`.
    private static let evidence = 4
    /// Messages with the same content count as one if they arrived within this time.
    private static let skew = Duration.seconds(2)
    /// Covers the longest commit window of the other gateway, 15 s, at 250 messages/s.
    private static let recentLimit = 4096

    private var candidates: [Candidate] = []
    private var samples: [NodeID: Sample] = [:]
    private var recent: ArraySlice<(route: RouteID, key: MessageKey, arrival: MonotonicInstant)> = []
    /// When to send the next sample; `nil` without candidates.
    private(set) var wake: MonotonicInstant?

    mutating func setCandidates(_ new: [Candidate], now: MonotonicInstant) {
        for old in candidates where !new.contains(where: { $0.node == old.node && $0.location == old.location }) {
            samples[old.node] = nil
        }
        candidates = new
        wake = new.isEmpty ? nil : wake ?? now.advanced(by: Self.interval)
        if new.isEmpty { recent = [] }
    }

    mutating func record(_ messages: [SharedMessage]) {
        guard !candidates.isEmpty else { return }
        for message in messages where !message.isQueued {
            recent.append((message.route, message.key, message.arrival))
            for candidate in candidates { match(message.key, at: message.arrival, with: candidate.node) }
        }
        recent = recent.suffix(Self.recentLimit)
    }

    /// The samples that are due, for each candidate.
    mutating func dueSamples(now: MonotonicInstant) -> [(bytes: [UInt8], to: Candidate)] {
        guard let wake, wake <= now else { return [] }
        self.wake = now.advanced(by: Self.interval)
        return candidates.map { candidate in
            let reports = latest(of: candidate).map { Report(key: $0.key, arrival: $0.arrival) }
            return (ReportFrame(to: 0, reporter: 0, reports: ReportFrame.aged(reports[...], now: now)).bytes, candidate)
        }
    }

    mutating func receive(_ bytes: [UInt8], from node: NodeID, now: MonotonicInstant) {
        guard let frame = ReportFrame(bytes), let candidate = candidates.first(where: { $0.node == node }) else {
            return
        }
        var sample = Sample()
        // Messages of the previous sample have had the time to arrive here.
        if let last = samples[node] {
            let isEnough = max(last.matched + last.unmatched.count, latest(of: candidate).count) >= Self.evidence
            sample.wasSame = last.isSame ? true : isEnough && last.matched == 0 ? false : last.wasSame
        }
        for report in frame.reports.prefix(Self.sampleSize) {
            sample.unmatched[report.key] = now.advanced(by: .zero - .milliseconds(report.age))
        }
        samples[node] = sample
        for message in recent { match(message.key, at: message.arrival, with: node) }
    }

    /// - Parameter isOnOwnMachine: `true` if this gateway's broker runs on its own machine.
    func doubts(isOnOwnMachine: Bool) -> [BrokerDoubt] {
        candidates.compactMap { candidate in
            let sample = samples[candidate.node] ?? Sample()
            let isSame = sample.isSame ? true : sample.wasSame
            // A broker on each board is the usual case. Only a bridge gives them the same messages.
            guard isSame ?? !(isOnOwnMachine && candidate.location.isOnOwnMachine) else { return nil }
            return BrokerDoubt(
                node: candidate.node, address: candidate.location.text,
                finding: isSame == nil ? .unknown : .sameMessages
            )
        }
    }

    /// The latest messages with different contents, of the routes that the candidate reads too.
    private func latest(of candidate: Candidate) -> [(key: MessageKey, arrival: MonotonicInstant)] {
        var latest: [(key: MessageKey, arrival: MonotonicInstant)] = []
        for message in recent.reversed() where latest.count < Self.sampleSize {
            guard candidate.routes.contains(message.route), !latest.contains(where: { $0.key == message.key }) else {
                continue
            }
            latest.append((message.key, message.arrival))
        }
        return latest
    }

    private mutating func match(_ key: MessageKey, at arrival: MonotonicInstant, with node: NodeID) {
        guard let theirs = samples[node]?.unmatched[key],
            min(theirs, arrival).duration(to: max(theirs, arrival)) <= Self.skew
        else { return }
        samples[node]?.unmatched[key] = nil
        samples[node]?.matched += 1
    }
}
