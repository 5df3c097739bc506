import LogFormat

/// The blocks that were read last, decoded. Uploads, copies and digests take a few hundred readings at a time from a
/// block of many thousands, and any part costs nearly as much to decode as the whole.
///
/// Each read still gets the block from the disk and checks it, so that damage to the block is found. The segment's
/// series definitions are not read again.
package struct BlockCache: Sendable {
    private struct Entry {
        let place: BlockPlace
        let checksum: UInt32
        let block: DecodedBlock
        var lastUse: Int
    }

    private let capacity: Int
    private var entries: [Entry] = []
    private var lookups = 0
    /// Approximate size of the blocks in memory; at most the capacity.
    package private(set) var bytes = 0
    package private(set) var hits = 0

    /// Room for the largest cold block, and some recent commits.
    package static let standardBytes = 1 << 20
    private static let maxEntries = 64
    /// A block that one of so many last lookups wanted stays. Readers that take turns would otherwise evict each
    /// other's blocks, and decode a whole block for every part.
    private static let lookupsInUse = 8

    package init(bytes: Int = Self.standardBytes) {
        capacity = bytes
    }

    mutating func block(at place: BlockPlace, checksum: UInt32) -> DecodedBlock? {
        lookups += 1
        for index in entries.indices where entries[index].checksum == checksum && entries[index].place == place {
            entries[index].lastUse = lookups
            hits += 1
            return entries[index].block
        }
        return nil
    }

    /// Evicts the least recently used blocks until `needed` bytes are free. Returns `false` if the others are in use.
    mutating func makeRoom(for needed: Int) -> Bool {
        guard needed <= capacity else { return false }
        while bytes + needed > capacity || entries.count >= Self.maxEntries {
            guard let oldest = entries.indices.min(by: { entries[$0].lastUse < entries[$1].lastUse }),
                lookups - entries[oldest].lastUse > Self.lookupsInUse
            else { return false }
            entries.swapAt(oldest, entries.count - 1)
            bytes -= entries.removeLast().block.bytes
        }
        return true
    }

    /// Keeps a block if there is room. One that lacks definitions is not kept, as a later reader may have them.
    mutating func insert(_ block: DecodedBlock, at place: BlockPlace, checksum: UInt32) {
        guard block.isComplete, makeRoom(for: block.bytes) else { return }
        entries.append(Entry(place: place, checksum: checksum, block: block, lastUse: lookups))
        bytes += block.bytes
    }
}
