package import Model

/// Findings of opening a ring, and their effects. None of them prevented the start.
package struct RecoveryReport: Sendable {
    package enum Finding: Hashable, Sendable {
        /// One copy of the segment header is damaged; the other is used.
        case headerCopyDamaged(segment: Int)
        /// Both copies are damaged; the blocks had the information.
        case headerLost(segment: Int)
        /// Neither header nor blocks can be read.
        case segmentUnreadable(segment: Int)
        /// The segment could not be read from the disk.
        case diskError(segment: Int, message: String)
        /// Written for another place of this ring. It is used where it is.
        case segmentMoved(segment: Int, from: Int)
        /// A duplicate of another segment of this ring; ignored.
        case segmentCopied(segment: Int, of: Int)
        /// Belongs to another ring; left alone.
        case foreignSegment(segment: Int)
        /// The ring was created with more segments.
        case truncated(segments: Int, expected: Int)
        /// A bad block with a good one behind it.
        case blockDamaged(segment: Int, unit: Int)
        /// The chain of blocks is broken before this one.
        case chainBroken(segment: Int, unit: Int)
        /// A valid block that does not belong at its place.
        case blockMisplaced(segment: Int, unit: Int)
        /// The last write before the stop is incomplete. Nothing of it had been acknowledged.
        case tornTail(segment: Int, unit: Int)
        /// The footer of a sealed segment is missing or damaged; the whole segment was read.
        case footerLost(segment: Int)
        /// Readings that should be here are missing. They are recorded as a gap.
        case readingsLost(log: LogID, range: Range<Offset>)
        /// The recovered data may not be durable.
        case syncFailed(message: String)
    }

    package internal(set) var findings: [Finding] = []
    /// Readings found lost to damage by this start.
    package internal(set) var damagedReadings = 0
    /// The disk was blank, and a new ring was created.
    package internal(set) var created = false
    /// Number of disk reads.
    package internal(set) var reads = 0
    /// Number of readings found.
    package internal(set) var readings = 0

    /// `true` if the last write before the stop is incomplete, as is normal after a power cut.
    package var tornTail: Bool {
        findings.contains { if case .tornTail = $0 { true } else { false } }
    }

    /// Each finding as a sentence for the log and the status page.
    package var sentences: [String] { findings.map { $0.sentence } }
}

extension RecoveryReport.Finding {
    /// For the log and the status page.
    package var sentence: String {
        switch self {
        case .headerCopyDamaged(let segment): "segment \(segment): one header copy is spoiled, the other serves"
        case .headerLost(let segment):
            "segment \(segment): both header copies are spoiled, its blocks were read instead"
        case .segmentUnreadable(let segment): "segment \(segment): neither header nor blocks can be read"
        case .diskError(let segment, let message): "segment \(segment): \(message)"
        case .segmentMoved(let segment, let from): "segment \(segment): holds what was written to segment \(from)"
        case .segmentCopied(let segment, let of): "segment \(segment): is a copy of segment \(of), left out"
        case .foreignSegment(let segment): "segment \(segment): belongs to another ring, left alone"
        case .truncated(let segments, let expected): "the ring has \(segments) segments and was made with \(expected)"
        case .blockDamaged(let segment, let unit): "segment \(segment): the block at unit \(unit) is damaged"
        case .chainBroken(let segment, let unit): "segment \(segment): blocks are missing before unit \(unit)"
        case .blockMisplaced(let segment, let unit):
            "segment \(segment): the block at unit \(unit) does not belong there"
        case .tornTail(let segment, let unit):
            "segment \(segment): the last write, at unit \(unit), was cut off; nothing of it was acknowledged"
        case .footerLost(let segment): "segment \(segment): the footer cannot be read, the segment was read in full"
        case .readingsLost(let log, let range):
            "log \(log): \(range.lowerBound.distance(to: range.upperBound)) readings from offset "
                + "\(range.lowerBound) on are lost to damage"
        case .syncFailed(let message): "what was recovered may not be durable: \(message)"
        }
    }
}
