import Environment
import Membership
import Model

/// A ``SavedMember`` in the ring.
///
/// | bytes | field |
/// |---|---|
/// | signed varint | ``since`` |
/// | blob | ``member`` |
/// | rest | fields of newer versions, ignored |
struct SavedMemberRecord: Hashable, Sendable {
    /// When the member went, in seconds of the ring's running time (``Wear/seconds``); 0 for a present one. Unlike the
    /// wall clock, this time is also right on a board that never reaches a time server.
    let since: Int64
    /// ``SavedMember/bytes``.
    let member: [UInt8]

    /// A hundred years. Longer times are invalid, and could overflow an instant.
    private static let maxSeconds: UInt64 = 3_155_760_000

    /// - Parameter running: The ring's running time at `now`.
    init(_ saved: SavedMember, running: UInt64, now: MonotonicInstant) {
        let age = saved.since.duration(to: now).components.seconds
        since = saved.state.isPresent ? 0 : Int64(min(running, Self.maxSeconds)) - age
        member = saved.bytes
    }

    /// `nil` for bytes that no gateway writes.
    init?(_ record: [UInt8]) {
        var reader = ByteReader(record, 0..<record.count)
        guard let since = try? reader.signed(), since.magnitude <= Self.maxSeconds,
            let member = try? reader.blob(limit: record.count, "member")
        else { return nil }
        self.since = since
        self.member = member
    }

    var record: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(signed: since)
        bytes.append(blob: member)
        return bytes
    }

    /// - Parameter running: The ring's running time at `now`.
    func saved(running: UInt64, now: MonotonicInstant) -> SavedMember? {
        let age = max(Int64(min(running, Self.maxSeconds)) - since, 0)
        return SavedMember(bytes: member, since: now.advanced(by: .seconds(-age)))
    }
}
