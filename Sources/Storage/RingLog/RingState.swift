import Environment
import LogFormat
import Model

/// The plan that is being performed.
struct InFlight: Sendable {
    let id: WritePlan.ID
    /// The commit's own block and its position; `nil` if the plan has only background writes.
    let block: (unit: Int, block: EncodedBlock)?
    let items: [WaitingEntries.Item]
    let copies: [WaitingCopies.Item]
    let records: RecordTable.BlockRecords
    let endsSnapshot: Bool
    let background: [BackgroundWrite]
    /// Segments that are free once this plan is durable.
    let freedSegments: [Int]
    /// All records up to this version are durable with the plan.
    let version: UInt64
    /// Segments to which the plan writes.
    let writtenSegments: [Int]
    /// The state before the plan, restored after a failure that does not concern the medium.
    let hotBefore: Head?
    let segmentsBefore: [Segment]
    let hasRolled: Bool
    let bytes: Int
    /// The plan only tests whether the medium works again.
    var isProbe = false
}

/// A write that is performed together with a commit.
struct BackgroundWrite: Sendable {
    enum Purpose: Sendable {
        /// The header of a cold segment.
        case header
        /// The footer of a cold segment. It is written only when all blocks that it lists are durable. Otherwise a
        /// power cut could leave the footer without them.
        case footer
        /// A merged block at `unit` with readings from segment `source`.
        case merged(unit: Int, units: Int, runs: [Run], source: Int)
        /// Zeros up to this unit.
        case zeros(upTo: Int)
    }

    let segment: Int
    /// Position in the ring in bytes.
    let position: Int
    let bytes: [UInt8]
    let purpose: Purpose
}

/// Merged blocks on their way to the disk.
struct Background: Sendable {
    /// In no plan yet, oldest first.
    var queue: [BackgroundWrite] = []
    /// A maintenance plan is being performed.
    var isMerging = false
    var source: Int?
    /// Write position of the cold segment once all of `queue` is durable.
    var headAfter: Head?
    /// `true` if the cold segment is full then.
    var sealsCold = false

    /// Some of the merged blocks have been part of a plan.
    var hasWritten = false

    var isBusy: Bool { isMerging || !queue.isEmpty || headAfter != nil }
}

/// State of the disk according to recent commits.
struct Health: Sendable {
    var failuresInRow = 0
    var memoryOnlyReason: String?
    var retryAt: MonotonicInstant?
    /// The medium failed and has not been tested since. It is tested with a write of no importance, because each failed
    /// commit costs a segment, and an outage would use up the ring.
    var needsProbe = false
    /// Failed tests since the last success. Each uses another segment, because a single segment may be the only fault.
    var probes = 0

    /// After this many consecutive failures, each in another segment, commits are suspended.
    static let maxFailures = 3
    static let firstPause = Duration.seconds(1)
    /// A disk that works again is found within this time.
    static let longestPause = Duration.seconds(60)

    var pause: Duration { Self.firstPause.doubled(failuresInRow - 1, upTo: Self.longestPause) }
}

/// Counts since this process started.
struct Counters: Sendable {
    var bytesWritten = 0
    var zeroBytes = 0
    var commits = 0
    var readingsStored = 0
    var damaged = 0
    var restored = 0
    var evictedPending = 0
    var evictedUploaded = 0
    var copiesStored = 0
    var evictedCopies = 0
    var expired = 0
    var mergedReadings = 0
    var failedCommits = 0
}
