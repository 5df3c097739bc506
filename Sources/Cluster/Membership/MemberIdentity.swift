package import Environment
package import Model

/// The protocol version of a gateway. Another `minor` only adds fields, which are forwarded. The caller decides about
/// members with another `major`.
package struct ProtocolVersion: Hashable, Comparable, Sendable {
    package let major: UInt8
    package let minor: UInt8

    package init(major: UInt8, minor: UInt8) {
        self.major = major
        self.minor = minor
    }

    package static func < (left: ProtocolVersion, right: ProtocolVersion) -> Bool {
        (left.major, left.minor) < (right.major, right.minor)
    }
}

extension ProtocolVersion: CustomStringConvertible {
    package var description: String { "\(major).\(minor)" }
}

/// Properties of a gateway that are constant during one run.
package struct MemberIdentity: Hashable, Sendable {
    /// Constant across restarts.
    package let node: NodeID
    /// A new random id at each start of the process.
    package let start: StartID
    /// For display; at most ``MembershipLimits/nameBytes`` bytes of UTF-8.
    package let name: String
    package let version: ProtocolVersion
    /// One bit for each capability. Unknown bits are kept.
    package let features: UInt64

    /// Cuts a longer `name` at a character.
    package init(node: NodeID, start: StartID, name: String, version: ProtocolVersion, features: UInt64) {
        self.node = node
        self.start = start
        var name = name
        while name.utf8.count > MembershipLimits.nameBytes { name.removeLast() }
        self.name = name
        self.version = version
        self.features = features
    }
}

/// Of two states with the same incarnation, the higher one overrules the other.
package enum MemberState: UInt8, Hashable, Comparable, Sendable, CaseIterable {
    /// Answers probes, as far as is known.
    case alive = 0
    /// Did not answer. Counts as alive until the suspicion times out.
    case suspect = 1
    /// Did not refute the suspicion in time. It still can, and is pinged from time to time.
    case dead = 2
    /// Has announced that it leaves.
    case left = 3
    /// No longer known. Callers see this state only in ``MembershipDirective/changed(_:)``.
    case forgotten = 4

    /// `true` if members in this state take part: they are probed, get gossip, and count in N.
    package var isPresent: Bool { self <= .suspect }

    package static func < (left: MemberState, right: MemberState) -> Bool { left.rawValue < right.rawValue }
}

/// Another gateway, as known here.
package struct Member: Hashable, Sendable {
    package internal(set) var identity: MemberIdentity
    /// The address that it announces.
    package internal(set) var address: PeerAddress
    package internal(set) var incarnation: Incarnation
    package internal(set) var state: MemberState
    /// When it entered `state`, by this gateway's clock. Can be before that clock's zero if others reported it.
    package internal(set) var since: MonotonicInstant
    /// `true` in the first seconds after this gateway's start for a member that was present before, and has not
    /// answered yet. Its state is `dead`, but it may be starting too.
    package internal(set) var isAwaited = false
    /// Fields of newer versions, which are forwarded unchanged.
    var extra: [UInt8] = []

    package var node: NodeID { identity.node }
    /// `true` if the member is known only from a disk: no running gateway has reported any run of it.
    var isUnconfirmed: Bool { incarnation.rawValue == 0 }
}
