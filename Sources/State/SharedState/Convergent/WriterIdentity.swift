// Pure.
import Model

/// Numbers the writes of one replica.
///
/// Every writer stays in the version vector for ever, so a replica continues as the writer of its previous run. But
/// its store may be an old image, which would use a number twice. So it continues only when every member has shown
/// that it has no later write of that writer. A write before that time makes a new writer, and never waits.
struct WriterIdentity: Sendable {
    /// With this many writers, some 100 KiB, a replica continues as one of its earlier writers without that proof.
    private static let writerLimit = 8192

    private var previous: UInt64?
    private var current: UInt64?
    /// The latest number of ``previous`` that each peer has shown.
    private var shown: [String: UInt64] = [:]

    mutating func load(_ records: [BucketKey: [UInt8]], name: String) throws(FormatError) {
        guard let record = records["writer"] else { return }
        let writer = try UInt64(encoded: record)
        if WriterID(rawValue: writer).belongs(to: name) { previous = writer }
    }

    mutating func record(_ version: VersionVector, of peer: String) {
        if let previous, current == nil { shown[peer] = max(shown[peer] ?? 0, version[previous] ?? 0) }
    }

    mutating func nextDot(after version: VersionVector, in context: inout ReplicaContext) -> Dot {
        if let current { return Dot(writer: current, sequence: (version[current] ?? 0) &+ 1) }
        let writer =
            resumable(version, in: context) ?? WriterID(name: context.name, random: context.nextRandom()).rawValue
        current = writer
        context.write(writer.encoded, for: "writer")
        // The gap keeps dots distinct, and so replicas equal, even if an unknown replica has later writes.
        return Dot(writer: writer, sequence: version[writer].map { $0 &+ 1 &+ context.nextRandom() >> 40 } ?? 1)
    }

    private func resumable(_ version: VersionVector, in context: ReplicaContext) -> UInt64? {
        if version.count >= Self.writerLimit {
            return previous ?? version.keys.filter { WriterID(rawValue: $0).belongs(to: context.name) }.min()
        }
        guard let previous, let latest = version[previous], !context.members.isEmpty,
            context.members.allSatisfy({ shown[$0] ?? .max <= latest })
        else { return nil }
        return previous
    }
}

/// The number of a writer. Its upper bits come from its replica's name, so a copy of another replica's store has other
/// ones. The lower bits are random, and the highest is 0.
private struct WriterID {
    private static let nameBits: Int = 27
    private static let randomBits: Int = 36

    let rawValue: UInt64

    init(rawValue: UInt64) { self.rawValue = rawValue }

    init(name: String, random: UInt64) {
        rawValue = (Self.hash(of: name) << Self.randomBits) | (random >> (UInt64.bitWidth - Self.randomBits))
    }

    func belongs(to name: String) -> Bool { rawValue >> Self.randomBits == Self.hash(of: name) }

    private static func hash(of name: String) -> UInt64 { digest(name.stableHash, 0) >> (UInt64.bitWidth - nameBits) }
}
