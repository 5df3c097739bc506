// Pure.
import Environment
import Model

/// Reports for gateways that only listen.
///
/// Peers hand over to a gateway when it begins to read. Until then they may die one after the other, and their reports
/// would be lost. Therefore a listening gateway requests reports from all peers once a second. They answer at once with
/// the reports that it missed, and continue with new ones.
extension SharedFeed {
    /// Address of reports to a listening gateway. Reports to the epoch itself would mean a hand-over.
    static func listenerAddress(_ epoch: UInt64) -> UInt64 { ~epoch }

    // MARK: Requests

    mutating func requestReports(now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
        guard case .joining = phase, unstamped.askedAt.map({ $0.advanced(by: settings.askEvery) <= now }) ?? true else {
            return
        }
        let question = ReportFrame(to: 0, reporter: reporter, listener: epoch, progress: progress(now: now)).bytes
        for node in present {
            out.append(.frame(question, to: node))
            unstamped.askedAt = now
        }
    }

    /// `true` once all peers have reported what they made durable while this gateway was away. A dead
    /// peer may not be detected yet: one answer is enough after ``SharedFeedSettings/announcementTimeout``, and none is
    /// needed after ``SharedFeedSettings/handOverTimeout``.
    var hasAllReports: Bool {
        guard case .joining(let since) = phase, let steppedAt else { return true }
        let asked = peers.filter(readsSameRoutes)
        let hasAnswer = asked.contains { unstamped.completeReporters.contains($0.node) }
        return since.advanced(by: hasAnswer ? settings.announcementTimeout : settings.handOverTimeout) <= steppedAt
            || asked.allSatisfy { unstamped.completeReporters.contains($0.node) }
    }

    /// `true` if others have the messages from this gateway's absence, and receive the present ones. Then it may
    /// acknowledge all messages that it does not process.
    var isBackedByPeers: Bool {
        !hasSession || !unstamped.coveringPeers.isEmpty
    }

    /// The time until which this gateway delays its announcement, as it has acknowledged messages of its future topics
    /// that nobody has reported yet; `nil` if there are none.
    var announcementDelayedUntil: MonotonicInstant? {
        guard case .joining = phase, let steppedAt, isCaughtUp(now: steppedAt) else { return nil }
        lazy var reportedAt = latestReportedArrivals()
        for message in unstamped.memory.newestFirst {
            guard let end = message.keptAt?.advanced(by: settings.reportTimeout), steppedAt < end else { break }
            // The reports about a long backlog may be gone.
            guard !isFromQueue(message), isAboutToOwn(message) else { continue }
            // Its report may have been applied to an equal message of that backlog.
            let latest = reportedAt[message.key]?.advanced(by: settings.simultaneousArrivalSkew)
            if latest.map({ $0 < message.earliestArrival }) ?? true { return end }
        }
        return nil
    }

    /// For each content, when its last reported message reached the owner.
    private func latestReportedArrivals() -> [MessageKey: MonotonicInstant] {
        var arrivals: [MessageKey: MonotonicInstant] = [:]
        for report in unstamped.forwardedReports.lazy.flatMap(\.reports) {
            arrivals[report.key] = max(arrivals[report.key] ?? report.arrival, report.arrival)
        }
        return arrivals
    }

    // MARK: Answers

    mutating func admitListener(
        _ node: NodeID, _ epoch: UInt64, now: MonotonicInstant, _ out: inout [SharedFeedDirective]
    ) {
        if let known = unstamped.listeners.firstIndex(where: { $0.node == node }) {
            if unstamped.listeners[known].epoch == epoch { return unstamped.listeners[known].askedAt = now }
            unstamped.listeners.remove(at: known)
        }
        guard unstamped.listeners.count < SharedFeedLimits.absentees else { return }
        if let peer = peers.first(where: { $0.node == node }) {
            // A late request: the gateway has begun to read in the meantime.
            if peer.entry.epoch == epoch { return }
            // The gateway has restarted. Messages that it should have processed are processed here, and reported before
            // the answer is complete.
            receiveEntry(nil, of: node, now: now)
            updateRoles(now: now, &out)
            review(&out)
        }
        for former in twins.first(where: { $0.contains(node) }) ?? [] where former != node {
            replace(former, with: node, now: now, &out)
        }
        let missedSince = missedSince(node)
        unstamped.listeners.append(
            Guesses.Listener(
                node: node, epoch: epoch, since: now, missedSince: missedSince,
                next: firstReport(since: neededSince(missedSince)), handOverEnd: nextTaken,
                isAbsenceCovered: coversAbsence(of: node), askedAt: now))
    }

    /// A board has returned with another node id. Its backlog at the broker is that of the former id, so what is known
    /// about that absence applies to the new one.
    private mutating func replace(
        _ former: NodeID, with node: NodeID, now: MonotonicInstant, _ out: inout [SharedFeedDirective]
    ) {
        unstamped.listeners.removeAll { $0.node == former }
        if peers.contains(where: { $0.node == former }) {
            receiveEntry(nil, of: former, now: now)
            updateRoles(now: now, &out)
            review(&out)
        }
        for index in unstamped.absentees.indices where unstamped.absentees[index].node == former {
            unstamped.absentees[index].node = node
        }
        if let until = missedSince(former) { noteRead(node, until: until) }
    }

    /// `true` if the answer is due: all messages from before the listener's arrival are durable, here or elsewhere.
    private func isAnswerComplete(_ listener: Guesses.Listener) -> Bool {
        !listener.isAnswered && open.allSatisfy { $0.id.rawValue >= listener.handOverEnd }
            && unstamped.memory.oldest.map { $0.arrival > listener.since } ?? true
    }

    mutating func sendReports(now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
        unstamped.listeners.removeAll { $0.askedAt.advanced(by: settings.askEvery * 4) <= now }
        guard phase != .disconnected else { return }
        for index in unstamped.listeners.indices {
            let listener = unstamped.listeners[index]
            let answers = isAnswerComplete(listener)
            unstamped.listeners[index].forwarded = forwardReports(
                to: listener.node, as: Self.listenerAddress(listener.epoch), missedSince: listener.missedSince,
                after: listener.forwarded, now: now, &out)
            var next = max(listener.next, unstamped.reportsBase)
            guard answers || next < reportsEnd else { continue }
            repeat {
                let part = frameReports(from: next, now: now)
                let isLast = next + UInt64(part.count) == reportsEnd
                let frame = ReportFrame(
                    to: Self.listenerAddress(listener.epoch), reporter: reporter, isComplete: answers && isLast,
                    covers: listener.isAbsenceCovered, first: next, reports: part,
                    progress: progress(for: (listener.node, listener.missedSince), now: now))
                out.append(.frame(frame.bytes, to: listener.node))
                next += UInt64(part.count)
            } while next < reportsEnd
            unstamped.listeners[index].next = next
            if answers { unstamped.listeners[index].isAnswered = true }
            unstamped.lastReportAt = now
        }
    }

    /// Passes on the reports of other gateways: these may be dead, or die before they report to `node` themselves.
    ///
    /// - Parameter forwarded: End of the reports that were passed on before, by reporter.
    /// - Returns: The new value of `forwarded`.
    func forwardReports(
        to node: NodeID, as address: UInt64, missedSince: MonotonicInstant?, after forwarded: [UInt64: UInt64],
        now: MonotonicInstant, _ out: inout [SharedFeedDirective]
    ) -> [UInt64: UInt64] {
        var forwarded = forwarded
        let needed = neededSince(missedSince)
        for known in unstamped.forwardedReports
        where forwarded[known.reporter].map({ $0 < known.range.upperBound }) ?? true {
            let new = Int(clamping: known.range.upperBound - (forwarded[known.reporter] ?? 0))
            forwarded[known.reporter] = known.range.upperBound
            var rest = known.reports.suffix(new)
            if let needed { rest = rest.drop { $0.arrival < needed } }
            while !rest.isEmpty {
                let part = ReportFrame.aged(rest, now: now)
                let frame = ReportFrame(
                    to: address, reporter: known.reporter, first: known.range.upperBound - UInt64(rest.count),
                    reports: part, progress: progress(for: (node, missedSince), now: now))
                out.append(.frame(frame.bytes, to: node))
                rest = rest.dropFirst(part.count)
            }
        }
        return forwarded
    }
}
