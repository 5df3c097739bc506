/// The accounting of a gateway. `Documentation/Reference/Metrics.md` explains its two equations.
@dynamicMemberLookup
package struct LedgerDocument: Document {
    /// The accounting of one device.
    @dynamicMemberLookup
    package struct Stream: Document {
        package var device = ""
        package var counts = ReadingCountsDocument()
        package var sinks: [String: UploadCountsDocument] = [:]

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("device", &device)
            counts.declare(&member)
            member("sinks", &sinks)
        }

        package subscript<Count>(dynamicMember path: KeyPath<ReadingCountsDocument, Count>) -> Count {
            counts[keyPath: path]
        }
    }

    package var counts = ReadingCountsDocument()
    package var isBalanced = false
    package var sinks: [String: UploadCountsDocument] = [:]
    package var streams: [Stream] = []
    /// `true` in live updates, whose status lacks what grows with the devices: the streams and the tree.
    package var isBrief = false

    package init() {}

    package mutating func declare(_ member: inout Members) {
        counts.declare(&member)
        member("balanced", &isBalanced)
        member("sinks", &sinks, "By upload")
        if !isBrief { member("streams", &streams) }
    }

    package subscript<Count>(dynamicMember path: KeyPath<ReadingCountsDocument, Count>) -> Count {
        counts[keyPath: path]
    }
}

/// The first equation: `received` is the sum of the others.
package struct ReadingCountsDocument: Document {
    package var received = 0
    package var waiting = 0
    package var stored = 0
    package var duplicate = 0
    package var rejected: Counts = [:]
    package var dropped: Counts = [:]

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("received", &received)
        member("waiting", &waiting)
        member("stored", &stored)
        member("duplicate", &duplicate)
        member("rejected", &rejected)
        member("dropped", &dropped)
    }
}

/// The second equation: `stored` is the sum of the others.
package struct UploadCountsDocument: Document {
    package var stored = 0
    package var uploaded = 0
    package var pending = 0
    package var refused = 0
    package var evicted: Counts = [:]
    package var damaged = 0

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("stored", &stored)
        member("uploaded", &uploaded)
        member("pending", &pending)
        member("refused", &refused)
        member("evicted", &evicted)
        member("damaged", &damaged)
    }
}
