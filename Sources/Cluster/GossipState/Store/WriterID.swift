// Pure.
package import Model

/// One run of a node's process. The greater of two is the newer one: the incarnation increases with each start,
/// independent of the wall clock.
package struct RunID: Hashable, Comparable, Sendable {
    package let incarnation: Incarnation
    package let start: StartID

    package init(incarnation: Incarnation, start: StartID) {
        self.incarnation = incarnation
        self.start = start
    }

    package static func < (left: RunID, right: RunID) -> Bool {
        (left.incarnation, left.start) < (right.incarnation, right.start)
    }
}

/// Identifies a stream of writes, which are numbered from 1. Each run has one stream for single-writer spaces, which
/// ends with the run, and one for shared spaces, which does not.
package struct WriterID: Hashable, Comparable, Sendable {
    package let node: NodeID
    package let run: RunID
    package let isShared: Bool

    package init(node: NodeID, life: RunID, isShared: Bool) {
        self.node = node
        self.run = life
        self.isShared = isShared
    }

    package static func < (left: WriterID, right: WriterID) -> Bool {
        if left.node != right.node { return left.node < right.node }
        if left.run != right.run { return left.run < right.run }
        return !left.isShared && right.isShared
    }

    /// A hash that is the same on every member. Pages are sorted by it, and entries of sets refer to writers by it.
    package var tag: UInt64 {
        var mixed = mix(node.high, node.low)
        mixed = mix(mixed, run.incarnation.rawValue)
        mixed = mix(mixed, run.start.rawValue)
        return mix(mixed, isShared ? 1 : 0)
    }
}

/// A fast hash of two words; not cryptographic.
@inline(__always) func mix(_ first: UInt64, _ second: UInt64) -> UInt64 {
    var mixed = (first ^ 0x9E37_79B9_7F4A_7C15) &* 0xFF51_AFD7_ED55_8CCD
    mixed ^= mixed >> 32
    mixed = (mixed ^ second) &* 0xC4CE_B9FE_1A85_EC53
    return mixed ^ (mixed >> 29)
}
