/// Fixed limits of ``Replicator``, each with its reason. Operators can change ``ReplicatorSettings``.
package enum ReplicatorLimits {
    /// Ranges in a list of a claim or frame: two lists of this length fit into the 900 bytes of a replicated value.
    package static let ranges = 16
    /// Bytes of a chunk that is sent: one block of the ring.
    package static let chunkBytes = 64 * 1024
    /// Bytes of a chunk that is accepted: leaves space for additions of later versions, and fits into the 128 KiB of a
    /// frame.
    static let maxReceivedChunkBytes = 96 * 1024
    /// Pending requests to peers: enough to fill a slow link. One is reserved for fresh readings.
    package static let inFlight = 2
    /// Chunks that are requested or not durable yet: enough for a fast link during a commit of one second, and little
    /// RAM.
    static let storing = 32
    /// Seconds after which a chunk that did not become durable is requested again.
    static let storingSeconds = 30
    /// Pending reads for one peer: its present requests, and as many from before its restart.
    static let readsPerPeer = 2 * inFlight
    /// Pending reads for all peers: one thread performs them.
    static let reads = 16
    /// Stalled peers that a claim names: they fit into a replicated value beside its ranges.
    static let stalledPeers = 8
    /// Known logs: enough for 64 gateways that restart every hour for a week. Claims about further logs are ignored and
    /// counted.
    static let logs = 16_384
    /// Longest pause of requests to a failing peer, in seconds.
    static let maxPauseSeconds = 30
    /// Longest pause of requests to a peer after it has announced new readings.
    static let freshPause = Duration.seconds(1)
    /// Greatest factor for the timeout of a request. The factor grows with each timeout, so that a slow link makes
    /// progress.
    static let maxTimeoutFactor = 4
    /// Pause of requests to a busy peer, in milliseconds.
    static let busyMilliseconds = 300
    /// Pause of a lane after the ring had no space for a chunk.
    static let noRoomPause = Duration.seconds(1)
    /// The pause doubles up to this, as a ring that stays full must not keep the network busy.
    static let longestNoRoomPause = Duration.seconds(64)
    /// Interval between searches for surplus copies, in seconds. Only disk space depends on them.
    static let surplusSeconds = 10
    /// Logs per search for which holds are requested, and requests of peers that may wait for the disk.
    static let holds = 16
    /// Seconds from the request after which grants are ignored: the state of the peers may have changed.
    static let grantSeconds = 60
    /// Interval between the requests for holds of a gateway that leaves. A request or its answer may be lost.
    static let confirmationInterval = Duration.seconds(1)
}

/// Settings of a replicator that an operator can change.
package struct ReplicatorSettings: Hashable, Sendable {
    package enum Copies: Hashable, Sendable {
        /// 5 gateways or fewer: all. More: 3.
        case automatic
        case all
        /// At least 1; the log's own gateway is included.
        case number(Int)

        /// Number of gateways that hold each log if the cluster has `members`.
        package func count(of members: Int) -> Int {
            switch self {
            case .automatic: members <= 5 ? members : 3
            case .all: members
            case .number(let number): min(max(number, 1), members)
            }
        }
    }

    package var copies: Copies
    /// Readings per request. A chunk of 64 KiB holds about 4,000 of the smallest.
    package var pieceReadings: Int
    /// Bytes of back-fill chunks per second; the burst is two chunks. Fresh readings are not limited.
    package var backfillBytesPerSecond: Int
    /// Timeout of requests for back-fill.
    package var timeout: Duration
    /// Timeout of requests for fresh readings; shorter, as another holder may be faster.
    package var freshTimeout: Duration
    /// Shortest interval between claims about copies. Claims about the open log and about awaited logs are published at
    /// every commit.
    package var claimInterval: Duration
    /// Readings are fresh for this time after their first commit. Holders that need longer skip to newer ones.
    package var freshTime: Duration = .seconds(2)
    /// Time without progress after which a holder counts as stalled. A slow card can take some seconds for each of two
    /// commits, and sources wait this long once when a peer's card fails.
    package var stallTimeout: Duration = .seconds(10)

    package init(
        copies: Copies = .automatic, pieceReadings: Int = 1024, backfillBytesPerSecond: Int = 512 * 1024,
        timeout: Duration = .seconds(5), freshTimeout: Duration = .milliseconds(1500),
        claimInterval: Duration = .milliseconds(500)
    ) {
        self.copies = copies
        self.pieceReadings = max(pieceReadings, 1)
        self.backfillBytesPerSecond = max(backfillBytesPerSecond, 1)
        self.timeout = timeout
        self.freshTimeout = freshTimeout
        self.claimInterval = claimInterval
    }
}
