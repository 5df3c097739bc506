package import APIDocuments
package import History
import LogFormat
import Model
package import RingLog

extension RingDocument {
    /// - Parameter owner: Returns the node id and the name of the gateway of a log; empty if they are not known.
    package init(
        gateway: String, node: String, inventory: RingInventory, recovery: [String],
        owner: (RingInventory.Log) -> (node: String, gateway: String)
    ) {
        self.init()
        self.gateway = gateway
        self.node = node
        self.recovery = recovery
        bytes = inventory.segments.reduce(0) { $0 + $1.count } * inventory.segmentBytes
        segmentBytes = inventory.segmentBytes
        readings = inventory.statistics.readingsHeld
        copies = inventory.statistics.copiesHeld
        blocks = inventory.statistics.blocks
        bytesPerReading = inventory.statistics.bytesHeldPerReading
        oldest = inventory.statistics.oldest
        newest = inventory.newest
        segments = inventory.segments.map(Self.document)
        logs = inventory.logs.map { Self.document(of: $0, owner: owner($0)) }
    }

    private static func document(of group: RingInventory.Segments) -> Segments {
        Segments {
            $0.kind = group.kind.map { $0 == .hot ? "hot" : "cold" }
            $0.state = group.state
            $0.count = group.count
            $0.readings = group.readings
        }
    }

    private static func document(of log: RingInventory.Log, owner: (node: String, gateway: String)) -> Log {
        Log {
            $0.log = log.log.description
            $0.gateway = owner.gateway
            $0.node = owner.node
            $0.isOwn = log.isOwn
            $0.isClosed = log.isClosed
            $0.readings = Int(clamping: log.readings)
            $0.end = Int(clamping: log.end.rawValue)
            $0.oldest = log.times?.lowerBound
            $0.newest = log.times?.upperBound
            $0.held = log.held.map { [Int(clamping: $0.lowerBound.rawValue), Int(clamping: $0.upperBound.rawValue)] }
            $0.gaps = log.gaps.map { gap in
                var document = Gap()
                document.first = Int(clamping: gap.range.lowerBound.rawValue)
                document.end = Int(clamping: gap.range.upperBound.rawValue)
                document.reason =
                    switch gap.reason {
                    case .evicted: .evicted
                    case .damaged: .damaged
                    case .uploaded: .uploaded
                    }
                return document
            }
        }
    }
}

extension RingDocument.Index {
    package init(_ status: HistoryIndex.Status) {
        self.init()
        files = status.files
        bytes = status.bytes
        readings = Int(clamping: status.readings)
        writtenBytes = status.writtenBytes
        damagedFiles = status.damagedFiles
    }
}
