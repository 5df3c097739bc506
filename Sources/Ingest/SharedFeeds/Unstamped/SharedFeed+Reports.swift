// Pure.
import Environment
import Model

/// Reports about durable messages. They go to each gateway that reads the broker, in order and numbered, so that a
/// repeated report counts once. A lost report causes a duplicate at worst.
extension SharedFeed {
    // MARK: Sending

    mutating func finish(_ id: BatchID, now: MonotonicInstant) {
        unstamped.stalls.finished(id, now: now, settings)
        guard let index = open.firstIndex(where: { $0.id == id }) else { return }
        unstamped.reports += open.remove(at: index).reports
        let surplus = unstamped.reports.count - SharedFeedLimits.reports
        // Not one by one: each removal moves all remaining reports.
        guard surplus > SharedFeedLimits.reports / 4 else { return }
        unstamped.reports.removeFirst(surplus)
        unstamped.reportsBase += UInt64(surplus)
    }

    var reportsEnd: UInt64 { unstamped.reportsBase + UInt64(unstamped.reports.count) }

    mutating func lost(_ node: NodeID, now: MonotonicInstant) {
        unstamped.listeners.removeAll { $0.node == node }
        gatewayStopped(node)
        guard let index = peers.firstIndex(where: { $0.node == node }) else { return }
        let young = MonotonicInstant(nanoseconds: now.nanoseconds - settings.takeoverAge.nanoseconds)
        let first = unstamped.reports.firstIndex { $0.arrival >= young } ?? unstamped.reports.count
        peers[index].next = min(peers[index].next, unstamped.reportsBase + UInt64(first))
        peers[index].isAnswered = false
        peers[index].sentRevisions = nil
        peers[index].pausedUntil = now.advanced(by: settings.activationDelay)
    }

    mutating func report(now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
        for index in peers.indices where peers[index].pausedUntil.map({ $0 <= now }) ?? false {
            peers[index].pausedUntil = nil
        }
        let isDue =
            unstamped.lastReportAt.map { $0.advanced(by: settings.reportEvery) <= now } ?? true
            || reportsEnd - unstamped.lastReportEnd >= SharedFeedLimits.unreported
        for index in peers.indices where mustReport(index, isDue: isDue) {
            send(index, now: now, &out)
            unstamped.lastReportAt = now
        }
        guard isDue else { return }
        sendReports(now: now, &out)
        unstamped.lastReportEnd = reportsEnd
    }

    private func mustReport(_ index: Int, isDue: Bool) -> Bool {
        let peer = peers[index]
        // A peer without common routes gets reports too: it may have messages of routes that it read a moment ago.
        guard peer.pausedUntil == nil, isPresent(peer.node) else { return false }
        // A gateway that only stands by has no reports, but peers must know its progress when it dies.
        if let lastReadAt = unstamped.lastReadAt, let sentAt = peer.sentAt,
            sentAt.advanced(by: settings.askEvery) <= lastReadAt
        {
            return true
        }
        return isAnswerComplete(peer) || (isDue && peer.next < reportsEnd) || revisions(for: peer) != peer.sentRevisions
    }

    /// `true` if the answer is due: all messages that were processed before the peer's arrival are durable.
    private func isAnswerComplete(_ peer: Peer) -> Bool {
        !peer.isAnswered && open.allSatisfy { $0.id.rawValue >= peer.handOverEnd }
    }

    private mutating func send(_ index: Int, now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
        let peer = peers[index]
        let answers = isAnswerComplete(peer)
        // Sent before the answer is complete.
        if answers {
            peers[index].forwarded = forwardReports(
                to: peer.node, as: peer.entry.epoch, missedSince: peer.missedSince, after: peer.forwarded, now: now,
                &out)
        }
        var next = max(peer.next, unstamped.reportsBase)
        repeat {
            let part = frameReports(from: next, now: now)
            let isLast = next + UInt64(part.count) == reportsEnd
            let frame = ReportFrame(
                to: peer.entry.epoch, reporter: reporter, isComplete: answers && isLast, covers: peer.isCovered,
                first: next, reports: part,
                progress: progress(for: answers ? (peer.node, peer.missedSince) : nil, now: now),
                revisions: isLast ? revisions(for: peer) : nil)
            out.append(.frame(frame.bytes, to: peer.node))
            next += UInt64(part.count)
        } while next < reportsEnd
        peers[index].next = next
        peers[index].sentAt = now
        peers[index].sentRevisions = revisions(for: peer)
        if answers { peers[index].isAnswered = true }
    }

    /// The reports from `next` on that fit into one frame.
    func frameReports(from next: UInt64, now: MonotonicInstant) -> [ReportFrame.Report] {
        ReportFrame.aged(unstamped.reports.dropFirst(Int(next - unstamped.reportsBase)), now: now)
    }

    // MARK: Receiving

    mutating func receive(
        _ bytes: [UInt8], from node: NodeID, now: MonotonicInstant, _ out: inout [SharedFeedDirective]
    ) {
        guard let frame = ReportFrame(bytes) else {
            counts.malformed += 1
            return
        }
        noteProgress(frame.progress, from: node, now: now)
        if let listener = frame.listener { return admitListener(node, listener, now: now, &out) }
        // Own reports come back when others pass them on.
        guard frame.reporter != reporter else { return }
        let isForListener = frame.to == Self.listenerAddress(epoch)
        guard phase != .disconnected, frame.to == epoch || isForListener else { return }
        let missedSince = frame.progress.first { $0.node == self.node }.map { moment(of: $0.age, now: now) }
        for report in note(frame, now: now) {
            if let missedSince, report.arrival < missedSince, !mayBeUnadmitted(report) {
                applyEarlierReport(report, missedSince: missedSince)
            } else {
                applyReport(report)
            }
        }
        forgetHeard()
        if isForListener {
            if frame.isComplete, !unstamped.completeReporters.contains(node) {
                unstamped.completeReporters.append(node)
            }
            if frame.isComplete, frame.coversAbsence, !unstamped.coveringPeers.contains(node) {
                unstamped.coveringPeers.append(node)
            }
            return
        }
        if let revisions = frame.revisions {
            if answers[node]?.revisions?.epoch != revisions.epoch { answers[node] = Answer() }
            answers[node]?.revisions = revisions
        }
        if frame.isComplete { answers[node, default: Answer()].hasHandedOver = true }
        guard let index = peers.firstIndex(where: { $0.node == node }) else { return }
        if frame.coversAbsence { peers[index].coversLocalAbsence = true }
    }

    /// - Parameter age: In milliseconds.
    func moment(of age: UInt64, now: MonotonicInstant) -> MonotonicInstant {
        MonotonicInstant(nanoseconds: now.nanoseconds - Int64(age) * 1_000_000)
    }

    /// Stores the reports of a frame and returns the new ones. Others pass reports on, so newer ones may arrive before
    /// older ones.
    private mutating func note(_ frame: ReportFrame, now: MonotonicInstant) -> [Report] {
        let reports = frame.reports.map {
            Report(key: $0.key, arrival: moment(of: $0.age, now: now))
        }
        let range = frame.first..<frame.first + UInt64(reports.count)
        guard let index = unstamped.forwardedReports.firstIndex(where: { $0.reporter == frame.reporter }) else {
            unstamped.forwardedReports.append(
                Guesses.ForwardedReports(reporter: frame.reporter, range: range, reports: reports))
            return reports
        }
        // Sorted by the time of the last report.
        var known = unstamped.forwardedReports.remove(at: index)
        defer { unstamped.forwardedReports.append(known) }
        let older = reports.prefix(Int(clamping: max(known.range.lowerBound, range.lowerBound) - range.lowerBound))
        let end = known.range.upperBound
        let newer = reports.suffix(Int(clamping: max(end, range.upperBound) - end))
        if known.reports.count == known.range.count { known.reports.insert(contentsOf: older, at: 0) }
        if range.lowerBound > known.range.upperBound { known.reports = [] }
        known.reports += newer
        // Reports that are missing between two frames count as received. If they arrive later, they cause duplicates at
        // worst.
        known.range = min(known.range.lowerBound, range.lowerBound)..<max(known.range.upperBound, range.upperBound)
        return Array(older + newer)
    }

    private mutating func forgetHeard() {
        unstamped.forwardedReports.removeFirst(max(0, unstamped.forwardedReports.count - SharedFeedLimits.absentees))
        var surplus = unstamped.forwardedReports.reduce(-SharedFeedLimits.reports) { $0 + $1.reports.count }
        // Not one by one: each removal moves all remaining reports.
        guard surplus > SharedFeedLimits.reports / 4 else { return }
        for index in unstamped.forwardedReports.indices {
            let count = min(surplus, unstamped.forwardedReports[index].reports.count)
            unstamped.forwardedReports[index].reports.removeFirst(count)
            surplus -= count
        }
    }
}
