import Model

/// The rumours that must still be sent: one for each member, which a newer one replaces. The least often sent go first.
struct GossipQueue: Sendable {
    private struct GossipItem {
        let record: [UInt8]
        let number: UInt64
    }

    private struct Entry {
        let node: NodeID
        let number: UInt64
    }

    /// Only looked up, never iterated over.
    private var rumours: [NodeID: GossipItem] = [:]
    /// Entries by number of transmissions, each bucket in order of arrival. An entry is outdated if its rumour has
    /// another number.
    private var buckets: [[Entry]] = []
    private var lastNumber: UInt64 = 0

    var isEmpty: Bool { rumours.isEmpty }
    var count: Int { rumours.count }

    mutating func put(_ record: [UInt8], about node: NodeID) {
        lastNumber += 1
        rumours[node] = GossipItem(record: record, number: lastNumber)
        if buckets.isEmpty { buckets.append([]) }
        buckets[0].append(Entry(node: node, number: lastNumber))
        // Outdated entries are dropped when it is their turn. This drops them if nothing is ever sent.
        if buckets[0].count > 2 * MembershipLimits.members { removeExpired() }
    }

    func holds(_ node: NodeID) -> Bool { rumours[node] != nil }

    mutating func removeAll() {
        rumours = [:]
        buckets = []
    }

    /// Adds rumours while `message` stays within `limit` bytes, and removes those that have been sent `transmissions`
    /// times.
    mutating func fill(_ message: inout [UInt8], limit: Int, transmissions: Int) {
        guard !rumours.isEmpty else { return }
        var moved: [(bucket: Int, entry: Entry)] = []
        var isFull = false
        for sent in buckets.indices where !isFull {
            var taken = 0
            for entry in buckets[sent] {
                if let rumour = rumours[entry.node], rumour.number == entry.number {
                    guard message.count + rumour.record.count <= limit else {
                        isFull = true
                        break
                    }
                    message.append(contentsOf: rumour.record)
                    if sent + 1 < transmissions {
                        moved.append((sent + 1, entry))
                    } else {
                        rumours[entry.node] = nil
                    }
                }
                taken += 1
            }
            buckets[sent].removeFirst(taken)
        }
        for (bucket, entry) in moved {
            while buckets.count <= bucket { buckets.append([]) }
            buckets[bucket].append(entry)
        }
    }

    private mutating func removeExpired() {
        for sent in buckets.indices {
            buckets[sent].removeAll { rumours[$0.node]?.number != $0.number }
        }
    }
}
