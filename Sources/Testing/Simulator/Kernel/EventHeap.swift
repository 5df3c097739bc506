import HeapModule

/// Future events, ordered by time. Events of the same moment happen in the order of their insertion.
package struct EventHeap<Payload> {
    private struct Node: Comparable {
        let at: Int64
        let order: UInt64
        let slot: Int

        static func < (left: Node, right: Node) -> Bool { (left.at, left.order) < (right.at, right.order) }
    }

    private var nodes = Heap<Node>()
    /// Payloads stay in place while the heap moves small nodes.
    private var slots: [Payload?] = []
    private var free: [Int] = []
    private var inserted: UInt64 = 0

    package init() {}

    package var isEmpty: Bool { nodes.isEmpty }
    package var count: Int { nodes.count }
    /// Time of the next event in nanoseconds.
    package var nextAt: Int64? { nodes.min?.at }

    package mutating func push(_ payload: Payload, at moment: Int64) {
        let slot: Int
        if let reused = free.popLast() {
            slots[reused] = payload
            slot = reused
        } else {
            slot = slots.count
            slots.append(payload)
        }
        inserted += 1
        nodes.insert(Node(at: moment, order: inserted, slot: slot))
    }

    package mutating func pop() -> (at: Int64, payload: Payload)? {
        guard let first = nodes.popMin() else { return nil }
        guard let payload = slots[first.slot] else { preconditionFailure("slot \(first.slot) is empty") }
        slots[first.slot] = nil
        free.append(first.slot)
        return (first.at, payload)
    }

    /// Removes the events for which `isGone` returns `true`. Use it rarely, as it visits all events.
    package mutating func removeAll(where isGone: (Payload) -> Bool) {
        let kept = nodes.unordered.filter { node in
            guard let payload = slots[node.slot], isGone(payload) else { return true }
            slots[node.slot] = nil
            free.append(node.slot)
            return false
        }
        nodes = Heap(kept)
    }
}
