// Pure.
package import Model

/// Identifies messages that this gateway processes together. ``SharedFeedEvent/durable(_:)`` reports their end.
package struct BatchID: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package static func < (left: BatchID, right: BatchID) -> Bool { left.rawValue < right.rawValue }
}

/// The decision about a received message.
package enum SharedDecision: Hashable, Sendable {
    /// Decode it, make it durable, and then acknowledge it.
    case process
    /// Another gateway processes it, and this one remembers it. ``SharedBroker/mayAcknowledge`` says when to
    /// acknowledge it.
    case standBy
    /// It was processed before, here or elsewhere.
    case duplicate
}

package enum SharedFeedEvent: Sendable {
    /// The id of this gateway, and the other members that are present.
    case members(own: NodeID, present: [NodeID])
    /// Groups of node ids of which each belongs to one board. With a new card it has a new id, but the same session at
    /// the broker.
    case twins([[NodeID]])
    /// The others knew this gateway at another address. They send their announcements only after they have checked
    /// that it is no clone, so its search takes the full time.
    case challenged
    /// `false` while this gateway's ring is not writable.
    case canStore(Bool)
    /// The announcement of another gateway; `nil` if withdrawn.
    case entry(SharedFeedEntry?, of: NodeID)
    /// The routes that this gateway reads from now on.
    case routes([RouteID])
    /// Connected to the broker. `epoch`: a random number that was never used before. `hasSession`: the broker may have
    /// queued messages for this gateway.
    case linkUp(epoch: UInt64, hasSession: Bool)
    case linkDown
    case frame([UInt8], from: NodeID)
    /// Frames to that node may have been lost.
    case lost(NodeID)
    /// All of these messages are durable, or have ended otherwise and are counted.
    case durable(BatchID)
    /// How long this gateway collects messages. Peers are assumed to do the same.
    case commitWindow(Duration)
    /// The link has been stopped, and the memory may be lost soon.
    case stopping
    case tick
}

package enum SharedFeedDirective: Sendable {
    /// Publish the announcement to the cluster; `nil`: withdraw it.
    case announce(SharedFeedEntry?)
    /// Frames to one node must stay in order.
    case frame([UInt8], to: NodeID)
    /// Process these messages as if they had just arrived. They are acknowledged already.
    case process(BatchID, [SharedMessage])
}

/// Outcomes of the messages for which this gateway stood by. `stoodBy = waiting + confirmed + takenOver + rescued +
/// dropped`.
package struct SharedFeedCounts: Hashable, Sendable {
    package internal(set) var stoodBy: UInt64 = 0
    /// Their owner has made them durable, possibly during this gateway's absence.
    package internal(set) var confirmed: UInt64 = 0
    /// Their owner was gone before it reported them as durable: this gateway processed them.
    package internal(set) var takenOver: UInt64 = 0
    /// Their owner is present and did not report them for a long time: this gateway processed them.
    package internal(set) var rescued: UInt64 = 0
    /// Removed from the memory because it was full, or because they grew old without a connection. This gateway
    /// protects them no longer.
    package internal(set) var dropped: UInt64 = 0
    /// Received here after another gateway had processed them.
    package internal(set) var known: UInt64 = 0
    /// Frames that could not be decoded.
    package internal(set) var malformed: UInt64 = 0

    mutating func add(_ other: SharedFeedCounts) {
        let all = [\Self.stoodBy, \.confirmed, \.takenOver, \.rescued, \.dropped, \.known, \.malformed]
        for count in all { self[keyPath: count] += other[keyPath: count] }
    }
}
