import Environment
import Model

/// The claim of a gateway about one log at one sink, and the results of the checks of its receipts.
struct PeerUploads: Sendable {
    let node: NodeID
    /// Ranges that need no upload according to the claim.
    var ranges = OffsetRanges()
    /// Ranges that the sink has according to the claim, and those that neither the sink nor the gateway has.
    var delivered = OffsetRanges()
    var missing = OffsetRanges()
    /// What the claim says about the readings before those ranges.
    var sum: DeliverySum = DeliverySum()
    /// Receipts that have not been compared with the readings here.
    var receipts: [UploadReceipt] = []
    /// Merged receipts of the latest claims. See ``UploadReceipt/subtracting(_:)``.
    var merged: [UploadReceipt] = []
    /// Receipts whose digest does not match the readings here.
    var wrongReceipts: [UploadReceipt] = []
    var heartbeat: UInt64?
    var isWorking = false
    /// Arrival of the last heartbeat, or of the claim that the upload began or ended.
    var reportedAt: MonotonicInstant?
    /// End of the wait that the sink requested from the gateway.
    var sinkWaitEnd: MonotonicInstant?

    init(node: NodeID) {
        self.node = node
    }

    /// Start of the timeout for the next heartbeat. An uploader sends none while the sink makes it wait.
    var timeoutStart: MonotonicInstant? {
        guard let reportedAt else { return nil }
        return max(reportedAt, isWorking ? sinkWaitEnd ?? reportedAt : reportedAt)
    }

    /// `true` if the gateway claims to upload the log, and its heartbeat has not timed out.
    func isActive(_ now: MonotonicInstant, timeout: Duration) -> Bool {
        guard isWorking, let since = timeoutStart else { return false }
        return since.advanced(by: timeout) > now
    }
}

/// The state of one log at one sink: its upload progress, the claims about it, and the part of this gateway in the
/// upload.
struct LogAssignment: Sendable {
    let key: UploadKey
    /// Ranges that the sink has: accepted from this gateway, or proved by a receipt. Never shrinks.
    var proved = OffsetRanges()
    /// Ranges that need no upload from this gateway: proved, refused or gone. Shrinks only when gone readings are
    /// restored.
    var completed = OffsetRanges()
    /// Ranges that the sink refused, according to its answer or to a proved receipt. At most ``maxRefused``, the
    /// highest ones.
    private(set) var refused = OffsetRanges()
    var own = OwnReceipts()
    var delivery = DeliveryState()
    /// `true` if the record of ``delivery`` must be brought up to date in this step.
    var isRecordDue = false
    /// Sorted by node. Contains this gateway if it published a claim before its start.
    var peers: [PeerUploads] = []

    /// Kept only for the logs of peers.
    var takeoverTimer = TakeoverTimer()
    /// `true` between the directives to start and to stop the upload.
    var isStarted = false
    /// Set while the upload is limited to the readings below, which no gateway of higher rank holds.
    var limit: Offset?
    /// Time since which this gateway claims to upload the log, so that the present uploader stops. Its own upload has
    /// not started yet.
    var announcedAt: MonotonicInstant?
    /// `true` while the claims say that this gateway uploads the log.
    var isWorking = false
    var heartbeat: UInt64 = 0
    /// Time of the last published claim.
    var lastClaim: MonotonicInstant?
    /// Time of the next claim; `nil` if there is nothing to publish.
    var claimDue: MonotonicInstant?
    /// Time at which receipts are published again; `nil` if no peer lacks any.
    var republishDue: MonotonicInstant?
    /// Number of times that receipts were published again since a peer's claim last changed.
    var republishCount = 0
    /// The limit of the last ``CoordinatorDirective/allow(_:_:chunks:)``; `nil` if there was none since the last stop.
    var announcedAllowance: Allowance?
    /// `true` if that directive must be sent again even with the same limit, to restart the count: the sink has
    /// answered an upload since, or the upload begins.
    var isAllowanceUsed = false
    /// Time since which the next rank lacks the receipts of ``CoordinatorSettings/chunksUnknown`` chunks or more.
    var throttledSince: MonotonicInstant?
    /// Time of the next review; `nil` if only an event can change anything.
    var reviewDue: MonotonicInstant?

    enum Allowance: Hashable, Sendable {
        case unlimited
        case chunks(Int)
    }

    init(key: UploadKey) {
        self.key = key
    }

    /// Ranges that need no upload according to the peer; `nil` if it has published no claim.
    func claimed(by node: NodeID) -> OffsetRanges? {
        for index in peers.indices where peers[index].node == node { return peers[index].ranges }
        return nil
    }

    mutating func edit(_ node: NodeID, _ change: (inout PeerUploads) -> Void) {
        var index = peers.firstIndex { $0.node >= node } ?? peers.endIndex
        if index == peers.endIndex || peers[index].node != node {
            peers.insert(PeerUploads(node: node), at: index)
            index = peers.firstIndex { $0.node == node } ?? index
        }
        change(&peers[index])
    }

    mutating func prove(_ range: Range<Offset>) {
        proved.insert(range)
        delivery.delivered.insert(range)
        completed.insert(range)
        refused.remove(range)
        for index in peers.indices where !peers[index].receipts.isEmpty {
            peers[index].receipts.removeAll {
                proved.contains($0.range) || $0.isRefused && completed.contains($0.range)
            }
        }
    }

    /// More than the refused readings of a day. The ranges are needed only for peers that hold these readings and lack
    /// the receipts.
    private static let maxRefused = 1024

    /// The sink accepts no reading of the range.
    mutating func refuse(_ range: Range<Offset>) {
        completed.insert(range)
        delivery.delivered.insert(range)
        refused.formUnion(OffsetRanges(range).subtracting(proved))
        if refused.ranges.count > Self.maxRefused, let oldest = refused.ranges.first { refused.remove(oldest) }
        for index in peers.indices where !peers[index].receipts.isEmpty {
            peers[index].receipts.removeAll { $0.isRefused && completed.contains($0.range) }
        }
    }

    /// `true` if the receipt cannot complete or prove any further readings.
    func isRedundant(_ receipt: UploadReceipt) -> Bool {
        receipt.isRefused ? completed.contains(receipt.range) : proved.contains(receipt.range)
    }

    /// The parts of a peer's receipts that are not redundant, and the receipts that those of its next claim may extend.
    func unproved(
        _ receipts: [UploadReceipt], of node: NodeID, chunk: Int
    ) -> (receipts: [UploadReceipt], merged: [UploadReceipt]) {
        var known: [UploadReceipt] = []
        for index in peers.indices where peers[index].node == node { known = peers[index].merged.filter(isRedundant) }
        var merged = receipts.filter { $0.range.length > UInt64(chunk) }
        var unproved: [UploadReceipt] = []
        for var receipt in receipts where !isRedundant(receipt) {
            if let part = known.filter(receipt.extends).max(by: { $0.range.length < $1.range.length }) {
                receipt = receipt.subtracting(part)
                // The addition may still be unchecked when the next claim arrives.
                if !merged.contains(part) { merged.append(part) }
            }
            unproved.append(receipt)
        }
        return (unproved, merged)
    }

    /// Requests a claim by `moment`, or after ``CoordinatorSettings/claimInterval`` if the last one is more recent.
    mutating func scheduleClaim(at moment: MonotonicInstant, settings: CoordinatorSettings) {
        let earliest = lastClaim.map { max(moment, $0.advanced(by: settings.claimInterval)) } ?? moment
        claimDue = min(claimDue ?? earliest, earliest)
    }
}

/// The holders of one log, and the state that does not depend on a sink.
struct LogHolders: Sendable {
    /// Ranges that are durable on this gateway.
    var holds = OffsetRanges()
    /// Ranges that peers hold, sorted by node; none is empty.
    var peers: [(node: NodeID, holds: OffsetRanges)] = []
    /// Sinks for which there is a ``LogAssignment``, sorted.
    var sinks: [SinkID] = []
    /// `true` if this process created the log.
    var isNew = false
    /// Ranges that could not be read for their digest. Cleared when ``holds`` changes, as they may be readable then.
    var unreadable: [Range<Offset>] = []

    /// `true` if this gateway may have readings of the log. Those of a new log may still be in memory only.
    var isAvailable: Bool { isNew || !holds.isEmpty }

    mutating func peer(_ node: NodeID, holds ranges: OffsetRanges) {
        let index = peers.firstIndex { $0.node >= node } ?? peers.endIndex
        let isKnown = index < peers.endIndex && peers[index].node == node
        if ranges.isEmpty {
            if isKnown { peers.remove(at: index) }
        } else if isKnown {
            peers[index].holds = ranges
        } else {
            peers.insert((node, ranges), at: index)
        }
    }
}
