package import Environment
package import Model

/// The stored form of another member, from which the next run restores it. It changes with the member's name, address
/// or version, and when the member goes or returns. It does not change when the member restarts or is suspected.
package struct SavedMember: Hashable, Sendable {
    /// Its state is `alive`, `dead`, `left` or `forgotten`, and its age is 0.
    let record: MemberRecord
    /// When the member died, left or was forgotten. Not part of ``bytes``, as each run has its own clock.
    package let since: MonotonicInstant

    package var node: NodeID { record.node }
    package var state: MemberState { record.state }
    /// `nil` for a forgotten member.
    package var address: PeerAddress? { record.profile?.address }

    /// A list of one record, as in messages. Part of the stored format.
    package var bytes: [UInt8] { record.bytes + [0] }
}

extension SavedMember {
    /// Decodes ``bytes``; `nil` for other bytes.
    package init?(bytes: [UInt8], since: MonotonicInstant) {
        var reader = ByteReader(bytes, 0..<bytes.count)
        guard let record = try? MemberRecord.readList(&reader).first else { return nil }
        self.init(record: record, since: since)
    }
}
