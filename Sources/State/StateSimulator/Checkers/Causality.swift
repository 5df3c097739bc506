import SharedState

extension StateProperty {
    /// No read misses a write in its causal past, which follows from the order of each session and from what its
    /// reads returned. This includes read-your-writes, monotonic reads, monotonic writes and writes-follow-reads.
    public static let causality = StateProperty("causality") { history in
        let operations = history.operations
        var sessions: [Int: IndexSet] = [:]
        var pasts = [IndexSet](repeating: IndexSet(), count: operations.count)
        var writers: [String: Int] = [:]
        var writes: [BucketKey: [Int]] = [:]
        for (_, isEnd, index) in operations.events {
            let operation = operations[index]
            var past = sessions[operation.session] ?? IndexSet()
            if !isEnd, operation.mayHaveEffect, operation.written != nil || operation.request.operation == .delete {
                pasts[index] = past
                writes[operation.request.key, default: []].append(index)
                if let text = operation.written { writers[text] = index }
            }
            guard isEnd, let response = operation.response else { continue }
            past.insert(index)
            let sources = ((response.entry?.text.map { [$0] } ?? []) + (response.entry?.conflicts ?? [])).compactMap {
                writers[$0]
            }
            for source in sources {
                past.formUnion(pasts[source])
                past.insert(source)
            }
            sessions[operation.session] = past
            guard operation.request.operation == .get else { continue }
            let ofKey = writes[operation.request.key] ?? []
            let deletions = ofKey.filter { operations[$0].written == nil }.reversed()
            let missed = ofKey.first { write in
                guard past.contains(write) else { return false }
                if response.entry != nil { return sources.contains(where: pasts[write].contains) }
                return deletions.allSatisfy(pasts[write].contains)
            }
            if let missed { return "\(operation.summary) misses \(operations[missed].summary)" }
        }
        return nil
    }
}

/// A set of small numbers, one bit each.
private struct IndexSet {
    private var words: [UInt64] = []

    func contains(_ index: Int) -> Bool { index / 64 < words.count && words[index / 64] >> (index % 64) & 1 == 1 }

    mutating func insert(_ index: Int) {
        grow(to: index / 64 + 1)
        words[index / 64] |= 1 << (index % 64)
    }

    mutating func formUnion(_ other: IndexSet) {
        grow(to: other.words.count)
        for index in other.words.indices { words[index] |= other.words[index] }
    }

    private mutating func grow(to count: Int) { words += repeatElement(0, count: max(0, count - words.count)) }
}
