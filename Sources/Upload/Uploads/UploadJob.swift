import Model

/// One run that is being sent, either whole or in the parts into which refusals have split it.
///
/// A reading counts as refused only if the sink has refused it alone *twice* and accepted another one in between. So no
/// good reading is lost when a sink refuses everything for a while, or is repaired in the middle of a split. If the
/// sink names the reading, once is enough where its ``Verdict`` is final.
struct UploadJob: Sendable {
    let log: LogID
    let range: Range<Offset>
    let lane: UploadLane
    /// `true` for a run that was postponed. It takes no slot, and goes on only while nothing else can be sent.
    let isPostponed: Bool
    /// Parts that are still to be delivered, ascending.
    private(set) var parts: [Range<Offset>]
    private(set) var current: (id: SendID, range: Range<Offset>, epoch: UInt64)?
    /// That of the latest send.
    var mark: SendWindow.Mark?
    private(set) var accepted: [Range<Offset>] = []
    private(set) var omitted: [Range<Offset>] = []
    /// Readings that were refused alone once. The first ``readyForRetry`` of them were refused before another part was
    /// accepted.
    private(set) var refusals: [RefusedReading] = []
    private var readyForRetry = 0
    /// Readings of verdicts that are not final.
    private var doubtful: [RefusedReading] = []
    /// Readings that count as refused with their next refusal.
    private var refusedBefore: [Range<Offset>]
    /// Readings that were refused twice, and so count as refused.
    private(set) var confirmedRefusals: [RefusedReading] = []
    /// Number of refusals, for parts of any size.
    private(set) var refusedAnswers = 0
    /// The same since a reading was last accepted or given up.
    private(set) var refusalsInRow = 0
    /// `true` if a part was too large for the sink, and no single reading was.
    private(set) var isOversized = false
    private var hasOversizedReading = false
    /// Losses during the send. They are applied when it ends, so that readings which the sink accepted count as
    /// uploaded.
    var losses: [(range: Range<Offset>, loss: UploadLoss)] = []
    /// `true` if the log was removed. Only the running send is still awaited.
    private(set) var isDropped = false

    /// More refusals without an accepted part are unlikely to come from a single bad reading.
    private static let refusalsOfOneReading = 4

    /// - Parameter refusedBefore: Readings that were refused before, if another run has been accepted since.
    init(
        log: LogID, range: Range<Offset>, lane: UploadLane, refusedBefore: [Range<Offset>] = [],
        isPostponed: Bool = false
    ) {
        self.log = log
        self.range = range
        self.lane = lane
        self.isPostponed = isPostponed
        self.refusedBefore = refusedBefore
        parts = [range]
    }

    var isSplitting: Bool { refusedAnswers > 0 }
    var isDone: Bool { parts.isEmpty && current == nil }
    /// `true` if all parts were refused and no reading is known to be bad.
    var isRefusedWhole: Bool { isUnexplained && unexplainedRange != nil }
    /// `true` while the answers do not show whether the sink or the readings are at fault.
    var isUnexplained: Bool { accepted.isEmpty && confirmedRefusals.isEmpty }
    /// The number of readings that are still to be sent.
    var unsentCount: Int { parts.reduce(0) { $0 + $1.count } }
    var firstRefusal: RefusedReading? { refusals.first ?? doubtful.first }
    /// `true` if the sink has refused some of its readings before, with nothing accepted since.
    var isRepetition = false

    /// The smallest range with all readings that were refused once, if nothing was accepted since, and with those that
    /// were not sent yet; `nil` if there are none.
    var unexplainedRange: Range<Offset>? {
        let ranges = (refusals + doubtful).map { $0.offset..<$0.offset.advanced(by: 1) } + parts
        guard let low = ranges.map(\.lowerBound).min(), let high = ranges.map(\.upperBound).max() else { return nil }
        return low..<high
    }

    /// Starts to send the next part, of at most `limit` readings. After the first accepted part, the order is
    /// ascending. Before, the largest part alternates with one at the edge. The largest soon finds the good half beside
    /// a run of bad readings, and the edge a good one among alternating bad ones. If there seem to be many, that edge
    /// is the newest reading.
    mutating func begin(_ id: SendID, epoch: UInt64, isOrdered: Bool, limit: Int) -> Range<Offset> {
        var index = 0
        if accepted.isEmpty, !isOrdered, !isOversized {
            let largest = parts.indices.min { parts[$0].count > parts[$1].count } ?? 0
            let edge = refusedAnswers < Self.refusalsOfOneReading ? 0 : parts.count - 1
            index = refusedAnswers.isMultiple(of: 2) ? edge : largest
        }
        var part = parts.remove(at: index)
        if part.count > limit {
            let end = part.lowerBound.advanced(by: limit)
            parts.insert(end..<part.upperBound, at: index)
            part = part.lowerBound..<end
        }
        current = (id, part, epoch)
        return part
    }

    mutating func partAccepted() {
        guard let part = popCurrent() else { return }
        accepted.append(part)
        refusalsInRow = 0
        readyForRetry = refusals.count
        startTrials()
    }

    mutating func partOmitted() {
        guard let part = popCurrent() else { return }
        omitted.append(part)
        startTrials()
    }

    mutating func partAnswered(_ verdict: Verdict) {
        guard let part = popCurrent() else { return }
        let isFinal = verdict.isFinal
        let doubts = doubtful.count
        for entry in verdict.refused where part.contains(entry.offset) {
            let reading = RefusedReading(log: log, offset: entry.offset, reason: entry.reason, subject: entry.subject)
            if isFinal || wasRefusedBefore(entry.offset) {
                confirmedRefusals.append(reading)
            } else {
                doubtful.append(reading)
            }
        }
        if verdict.hasStored {
            accepted += verdict.rest(of: part)
            refusalsInRow = 0
            readyForRetry = refusals.count
        } else if doubtful.count == doubts {
            // Otherwise they would cut the run into pieces that each need a request.
            omitted += verdict.rest(of: part)
        }
        startTrials()
    }

    /// Another run was accepted, so the next refusal of a reading counts.
    mutating func sinkHasAccepted() {
        refusedBefore = [range]
        readyForRetry = refusals.count
        if current == nil { startTrials() }
    }

    private func wasRefusedBefore(_ offset: Offset) -> Bool { refusedBefore.contains { $0.contains(offset) } }

    mutating func partRefused(_ reason: String, isTooLarge: Bool, first: RefusalSubject?) {
        guard let part = popCurrent() else { return }
        refusedAnswers += 1
        refusalsInRow += 1
        if isTooLarge {
            hasOversizedReading = hasOversizedReading || part.count == 1
            isOversized = !hasOversizedReading
        }
        if part.count > 1 {
            let middle = part.lowerBound.advanced(by: part.count / 2)
            insert([part.lowerBound..<middle, middle..<part.upperBound])
        } else {
            let refused = RefusedReading(log: log, offset: part.lowerBound, reason: reason, subject: first)
            if wasRefusedBefore(part.lowerBound) {
                confirmedRefusals.append(refused)
                refusalsInRow = 0
            } else {
                refusals.append(refused)
            }
        }
        startTrials()
    }

    mutating func partFailed() {
        guard let part = popCurrent() else { return }
        insert([part])
    }

    /// Removes readings that a peer has delivered meanwhile, even if the sink refused them here. Accepted parts of this
    /// job are completed only when it ends.
    mutating func trim(to completedOffsets: CompletedOffsets) {
        parts = parts.flatMap { completedOffsets.pending(in: $0) }
        let kept = refusals.enumerated().filter {
            !completedOffsets.pending(in: $0.element.offset..<$0.element.offset.advanced(by: 1)).isEmpty
        }
        readyForRetry = kept.count { $0.offset < readyForRetry }
        refusals = kept.map(\.element)
        doubtful.removeAll { completedOffsets.firstPending(from: $0.offset) != $0.offset }
        startTrials()
    }

    /// Drops everything except the running send, whose answer ends the job.
    mutating func drop() {
        isDropped = true
        parts = []
        accepted = []
        omitted = []
        refusals = []
        doubtful = []
        confirmedRefusals = []
        losses = []
        readyForRetry = 0
    }

    /// When all other parts are done, sends readings again that were refused before another part was accepted.
    private mutating func startTrials() {
        guard parts.isEmpty, readyForRetry > 0 else { return }
        let again = refusals[..<readyForRetry].map { $0.offset..<$0.offset.advanced(by: 1) }
        refusals.removeFirst(readyForRetry)
        readyForRetry = 0
        refusedBefore.append(contentsOf: again)
        insert(again.sorted { $0.lowerBound < $1.lowerBound })
    }

    private mutating func popCurrent() -> Range<Offset>? {
        defer { current = nil }
        return current?.range
    }

    private mutating func insert(_ ranges: [Range<Offset>]) {
        guard let first = ranges.first else { return }
        let place = parts.firstIndex { $0.lowerBound > first.lowerBound } ?? parts.endIndex
        parts.insert(contentsOf: ranges, at: place)
    }
}
