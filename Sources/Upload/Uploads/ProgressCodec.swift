import Model

/// Progress of one log at one sink, as it is kept in the ring's blocks: some ten bytes in steady state.
///
/// | field | form |
/// |---|---|
/// | version | one byte, 1 |
/// | watermark, refused, damaged | varint each; the counts are those below the watermark |
/// | reasons | varint count, then length, UTF-8, varint count below the watermark |
/// | runs | varint count, then per run: distance from the end of the one before, length, kind (0 uploaded, 1 refused, 2 damaged, 3… reason) |
/// | names | varint count, then offsets of the refused readings told last, as distances |
enum ProgressCodec {
    static let version: UInt8 = 1
    /// Islands above the watermark that the machine makes at most: what a restart must remember stays small.
    static let islands = 16
    /// Refused readings and gaps cut islands into runs; what lies beyond this many is sent again after a restart.
    static let runs = 128
    /// Refused readings that keep their name over a restart.
    static let names = 16
    /// No log lives long enough to reach this; keeps sums from overflowing.
    static let greatest: UInt64 = 1 << 60

    struct Progress: Hashable {
        var completedOffsets = CompletedOffsets()
        var refused: [Offset] = []
    }

    static func encode(_ progress: Progress) -> [UInt8] {
        let completedOffsets = progress.completedOffsets
        let kept = completedOffsets.runs.prefix(runs)
        var reasons = completedOffsets.prefix.evicted
        for case .evicted(let reason) in kept.map(\.kind) where !reasons.contains(where: { $0.reason == reason }) {
            reasons.append(EvictionCount(reason: reason, count: 0))
        }
        var bytes = [version]
        bytes.append(varint: completedOffsets.watermark.rawValue)
        bytes.append(varint: completedOffsets.prefix.refused)
        bytes.append(varint: completedOffsets.prefix.damaged)
        bytes.append(reasons)
        bytes.append(varint: UInt64(kept.count))
        var end = completedOffsets.watermark
        for run in kept {
            bytes.append(varint: UInt64(end.distance(to: run.range.lowerBound)))
            bytes.append(varint: UInt64(run.range.count))
            bytes.append(varint: code(of: run.kind, in: reasons))
            end = run.range.upperBound
        }
        let names = progress.refused.filter { $0 < end }.sorted().suffix(names)
        bytes.append(varint: UInt64(names.count))
        var last: UInt64 = 0
        for name in names {
            bytes.append(varint: name.rawValue - last)
            last = name.rawValue
        }
        return bytes
    }

    static func decode(_ bytes: [UInt8]) throws(FormatError) -> Progress {
        var reader = ByteReader(bytes)
        try reader.version(version)
        let watermark = try reader.number()
        let refused = try reader.number()
        let damaged = try reader.number()
        let reasons = try reader.reasons()
        guard
            var completedOffsets = CompletedOffsets(
                watermark: Offset(watermark), refused: refused, damaged: damaged, evicted: reasons)
        else { throw .invalid("more readings lost than lie below the watermark \(watermark)") }
        var end = watermark
        for _ in 0..<(try reader.count(limit: runs, "number of runs")) {
            let start = end + (try reader.number())
            end = start + (try reader.number())
            let kind = try kind(of: reader.number(), in: reasons)
            guard start > watermark, start < end, end <= greatest else {
                throw .invalid("run \(start)..<\(end) above the watermark \(watermark)")
            }
            completedOffsets.complete(Offset(start)..<Offset(end), as: kind)
        }
        var names: [Offset] = []
        var last: UInt64 = 0
        for _ in 0..<(try reader.count(limit: ProgressCodec.names, "number of names")) {
            last += try reader.number()
            guard last < end else { throw .invalid("refused reading \(last) at or above \(end)") }
            names.append(Offset(last))
        }
        try reader.finish()
        return Progress(completedOffsets: completedOffsets, refused: names)
    }

    private static func code(of kind: CompletedOffsets.Kind, in reasons: [EvictionCount]) -> UInt64 {
        switch kind {
        case .uploaded: 0
        case .refused: 1
        case .damaged: 2
        case .evicted(let reason): 3 + UInt64(reasons.firstIndex { $0.reason == reason } ?? 0)
        }
    }

    private static func kind(
        of code: UInt64, in reasons: [EvictionCount]
    ) throws(FormatError) -> CompletedOffsets.Kind {
        switch code {
        case 0: return .uploaded
        case 1: return .refused
        case 2: return .damaged
        default:
            guard code - 3 < UInt64(reasons.count) else { throw .invalid("no reason \(code - 3)") }
            return .evicted(reason: reasons[Int(code - 3)].reason)
        }
    }
}

/// Totals of the logs that are forgotten: the same counts, without ranges.
enum TotalsCodec {
    /// No gateway lives to count so far; keeps sums over all streams from overflowing.
    static let greatest: UInt64 = 1 << 44

    static func encode(_ counts: UploadCounts) -> [UInt8] {
        var bytes = [ProgressCodec.version]
        bytes.append(varint: counts.uploaded)
        bytes.append(varint: counts.refused)
        bytes.append(varint: counts.damaged)
        bytes.append(counts.evicted)
        return bytes
    }

    static func decode(_ bytes: [UInt8]) throws(FormatError) -> UploadCounts {
        var reader = ByteReader(bytes)
        try reader.version(ProgressCodec.version)
        var counts = UploadCounts()
        counts.uploaded = try reader.number()
        counts.refused = try reader.number()
        counts.damaged = try reader.number()
        for entry in try reader.reasons() { counts.addEvicted(entry.count, reason: entry.reason) }
        try reader.finish()
        guard counts.results.allSatisfy({ counts[$0] <= greatest }) else {
            throw .invalid("a count beyond \(greatest)")
        }
        counts.stored = counts.completed
        return counts
    }
}

extension UploadCounts {
    /// What is settled here, in stored form: some ten bytes.
    package var encodedCounts: [UInt8] { TotalsCodec.encode(self) }

    /// Reads that form back; `nil` for anything else. ``stored`` and ``pending`` are zero.
    package init?(encodedCounts bytes: some Sequence<UInt8>) {
        guard let counts = try? TotalsCodec.decode(Array(bytes)) else { return nil }
        self = counts
        stored = 0
    }
}

extension [UInt8] {
    fileprivate mutating func append(_ reasons: [EvictionCount]) {
        append(varint: UInt64(reasons.count))
        for entry in reasons {
            append(varint: UInt64(entry.reason.utf8.count))
            append(contentsOf: entry.reason.utf8)
            append(varint: entry.count)
        }
    }
}

extension ByteReader {
    fileprivate init(_ bytes: [UInt8]) { self.init(bytes, 0..<bytes.count) }

    fileprivate mutating func version(_ expected: UInt8) throws(FormatError) {
        let version = try byte()
        guard version == expected else { throw .invalid("version \(version)") }
    }

    /// At most ``ProgressCodec/greatest``, so that sums of a few do not overflow.
    fileprivate mutating func number() throws(FormatError) -> UInt64 {
        let value = try varint()
        guard value <= ProgressCodec.greatest else { throw .invalid("a number beyond \(ProgressCodec.greatest)") }
        return value
    }

    fileprivate mutating func reasons() throws(FormatError) -> [EvictionCount] {
        var reasons: [EvictionCount] = []
        for _ in 0..<(try count(limit: UploadCounts.reasons, "number of reasons")) {
            let reason = try text(limit: UploadCounts.reasonBytes, "reason")
            reasons.append(EvictionCount(reason: reason, count: try number()))
        }
        return reasons
    }

    fileprivate func finish() throws(FormatError) {
        guard isAtEnd else { throw .invalid("\(end - position) bytes behind the end") }
    }
}
