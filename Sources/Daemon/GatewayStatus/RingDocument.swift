package import History
import LogFormat
import Model
package import RingLog

/// The document of `/v1/ring` and `covey ring info`: the contents of a ring, by segments and by logs.
package struct RingDocument: Sendable {
    private let gateway: String
    private let node: String
    private let inventory: RingInventory
    private let recovery: [String]
    private let repair: RepairDocument?
    private let index: HistoryIndex.Status?
    private let hours: StatisticsDocument?
    /// Returns the node id and the name of the gateway of a log; empty if they are not known.
    private let owner: @Sendable (RingInventory.Log) -> (node: String, gateway: String)

    package init(
        gateway: String, node: String, inventory: RingInventory, recovery: [String], repair: RepairDocument? = nil,
        index: HistoryIndex.Status? = nil, hours: StatisticsDocument? = nil,
        owner: @escaping @Sendable (RingInventory.Log) -> (node: String, gateway: String)
    ) {
        self.gateway = gateway
        self.node = node
        self.inventory = inventory
        self.recovery = recovery
        self.repair = repair
        self.index = index
        self.hours = hours
        self.owner = owner
    }

    package var json: [UInt8] {
        var json = JSONWriter(reserving: 4096)
        json.object { json in
            json.member("gateway", gateway)
            json.member("node", node)
            let statistics = inventory.statistics
            json.member("bytes", inventory.segments.reduce(0) { $0 + $1.count } * inventory.segmentBytes)
            json.member("segment_bytes", inventory.segmentBytes)
            json.member("readings", statistics.readingsHeld)
            json.member("copies", statistics.copiesHeld)
            json.member("blocks", statistics.blocks)
            json.member("bytes_per_reading", number: statistics.bytesHeldPerReading)
            json.member("oldest_t", statistics.oldest?.rawValue)
            json.member("newest_t", inventory.newest?.rawValue)
            json.key("segments")
            json.array { json in
                for group in inventory.segments { write(group, to: &json) }
            }
            json.key("logs")
            json.array { json in
                for log in inventory.logs { write(log, to: &json) }
            }
            json.list("recovery", recovery)
            json.key("repair")
            if let repair { repair.write(to: &json) } else { json.null() }
            json.key("index")
            if let index { write(index, to: &json) } else { json.null() }
            json.key("statistics")
            if let hours { hours.write(to: &json) } else { json.null() }
        }
        return json.bytes
    }

    private func write(_ index: HistoryIndex.Status, to json: inout JSONWriter) {
        json.object { json in
            json.member("files", index.files)
            json.member("bytes", index.bytes)
            json.member("readings", index.readings)
            json.member("written_bytes", index.writtenBytes)
            json.member("damaged_files", index.damagedFiles)
        }
    }

    private func write(_ group: RingInventory.Segments, to json: inout JSONWriter) {
        json.object { json in
            let kind: String? =
                switch group.kind {
                case .hot?: "hot"
                case .cold?: "cold"
                case nil: nil
                }
            json.member("kind", kind)
            json.member("state", group.state)
            json.member("count", group.count)
            json.member("readings", group.readings)
        }
    }

    private func write(_ log: RingInventory.Log, to json: inout JSONWriter) {
        let owner = owner(log)
        json.object { json in
            json.member("log", log.log.description)
            json.member("gateway", owner.gateway)
            json.member("node", owner.node)
            json.member("own", log.isOwn)
            json.member("closed", log.isClosed)
            json.member("readings", log.readings)
            json.member("end", log.end.rawValue)
            json.member("oldest_t", log.times?.lowerBound.rawValue)
            json.member("newest_t", log.times?.upperBound.rawValue)
            json.key("held")
            json.array { json in
                for range in log.held {
                    json.array { json in
                        json.integer(range.lowerBound.rawValue)
                        json.integer(range.upperBound.rawValue)
                    }
                }
            }
            json.key("gaps")
            json.array { json in
                for gap in log.gaps { write(gap, to: &json) }
            }
        }
    }

    private func write(_ gap: Gap, to json: inout JSONWriter) {
        json.object { json in
            json.member("first", gap.range.lowerBound.rawValue)
            json.member("end", gap.range.upperBound.rawValue)
            switch gap.reason {
            case .evicted: json.member("reason", "evicted")
            case .damaged: json.member("reason", "damaged")
            case .uploaded: json.member("reason", "uploaded")
            }
        }
    }
}
