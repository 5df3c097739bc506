import Model

/// The keys of all open objects, to find duplicates. Keys are copied to one buffer with their escapes resolved, so that
/// `"a"` and `"\u0061"` are equal. Memory is bounded by the document, and time by n log n for n keys.
struct JSONKeys {
    private var text: [UInt8] = []
    private var entries: [Entry] = []

    private struct Entry {
        let hash: UInt64
        let start: Int
        let end: Int
    }

    /// Up to this many keys are compared with each other. Sorting is cheaper for more keys, and bounds the time for a
    /// hostile document.
    private static let pairwiseLimit = 12

    /// Makes room for the keys of a usual message, as growing would allocate several times.
    init() {
        text.reserveCapacity(256)
        entries.reserveCapacity(16)
    }

    var count: Int { entries.count }

    mutating func append(_ name: ArraySlice<UInt8>) {
        let start = text.count
        text.append(contentsOf: name)
        entries.append(Entry(hash: name.stableHash, start: start, end: text.count))
    }

    /// Ends the object whose keys begin at index `first` and removes them. Returns a duplicate key if there is one.
    mutating func closeObject(from first: Int) -> ArraySlice<UInt8>? {
        guard entries.count > first else { return nil }
        let double =
            entries.count - first <= Self.pairwiseLimit ? pairwiseDouble(from: first) : sortedDouble(from: first)
        if let double { return text[double.start..<double.end] }
        text.removeLast(text.count - entries[first].start)
        entries.removeLast(entries.count - first)
        return nil
    }

    private func pairwiseDouble(from first: Int) -> Entry? {
        for later in first..<entries.count {
            for earlier in first..<later where areEqual(entries[earlier], entries[later]) { return entries[later] }
        }
        return nil
    }

    private func sortedDouble(from first: Int) -> Entry? {
        let sorted = entries[first...].sorted { left, right in
            left.hash != right.hash
                ? left.hash < right.hash
                : text[left.start..<left.end].lexicographicallyPrecedes(text[right.start..<right.end])
        }
        return zip(sorted, sorted.dropFirst()).first { areEqual($0, $1) }?.1
    }

    private func areEqual(_ left: Entry, _ right: Entry) -> Bool {
        left.hash == right.hash && text[left.start..<left.end].elementsEqual(text[right.start..<right.end])
    }
}
