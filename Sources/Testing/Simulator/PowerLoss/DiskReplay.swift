import DiskSimulator
import LogFormat

/// A sector of 512 bytes that was written and not yet synced.
struct PendingSector {
    /// Number of the sector on the disk: its position divided by ``SimulatedDisk/sectorBytes``.
    let place: Int
    let bytes: ArraySlice<UInt8>
    let hash: UInt64
    /// Number of the write that it belongs to, among the pending ones.
    let write: Int
}

/// Replays the recorded operations of a disk step by step, and makes images of power cuts.
struct DiskReplay {
    private(set) var durable: PagedBytes
    private(set) var pending: [PendingSector] = []
    private(set) var pendingWrites = 0
    /// Hashes of the durable contents, by sector, and their sums by segment.
    private var hashes: [UInt64]
    private var sums: [UInt64]
    private let segmentBytes: Int

    init(size: Int, geometry: Geometry) {
        durable = PagedBytes(zeros: size)
        segmentBytes = geometry.segmentBytes
        hashes = Array(repeating: 0, count: size / SimulatedDisk.sectorBytes)
        sums = Array(repeating: 0, count: size / geometry.segmentBytes)
    }

    /// The contents of a disk after a power cut.
    struct Image {
        fileprivate(set) var contents: PagedBytes
        /// One for each segment. Segments with equal contents have equal sums.
        fileprivate(set) var sums: [UInt64]

        func sum(of segment: Int) -> UInt64 { sums[segment] }

        /// A hash that distinguishes this image from others of the same size.
        var identity: UInt64 { sums.indices.reduce(0) { Self.mix($0 ^ sums[$1] &+ UInt64($1)) } }

        fileprivate static func mix(_ word: UInt64) -> UInt64 {
            var mixed = word &* 0x9E37_79B9_7F4A_7C15
            mixed = (mixed ^ (mixed >> 32)) &* 0xD6E8_FEB8_6659_FD93
            return mixed ^ (mixed >> 29)
        }
    }

    mutating func write(_ bytes: [UInt8], at position: Int) {
        let sector = SimulatedDisk.sectorBytes
        precondition(position % sector == 0 && bytes.count % sector == 0, "\(bytes.count) bytes at \(position)")
        for start in stride(from: 0, to: bytes.count, by: sector) {
            let part = bytes[start..<start + sector]
            let place = (position + start) / sector
            pending.append(
                PendingSector(place: place, bytes: part, hash: Self.hash(part, place), write: pendingWrites))
        }
        pendingWrites += 1
    }

    mutating func sync() {
        let image = image { _ in true }
        for sector in pending { hashes[sector.place] = sector.hash }
        durable = image.contents
        sums = image.sums
        pending = []
        pendingWrites = 0
    }

    /// The disk after a power cut at this moment. `isKept` selects the pending sectors that arrived, by index.
    func image(keeping isKept: (Int) -> Bool) -> Image {
        var image = Image(contents: durable, sums: sums)
        var replaced: [Int: UInt64] = [:]
        for (index, sector) in pending.enumerated() where isKept(index) {
            let before = replaced[sector.place] ?? hashes[sector.place]
            guard before != sector.hash else { continue }
            replaced[sector.place] = sector.hash
            let position = sector.place * SimulatedDisk.sectorBytes
            image.contents.replace(at: position, with: sector.bytes)
            image.sums[position / segmentBytes] = image.sums[position / segmentBytes] &- before &+ sector.hash
        }
        return image
    }

    /// Indices of the pending sectors that change the contents of the disk.
    var changingSectors: [Int] {
        var replaced: [Int: UInt64] = [:]
        return pending.indices.filter { index in
            let sector = pending[index]
            let before = replaced[sector.place] ?? hashes[sector.place]
            replaced[sector.place] = sector.hash
            return before != sector.hash
        }
    }

    /// The hash of zeros is 0, so that blank sectors need no hashing.
    private static func hash(_ bytes: ArraySlice<UInt8>, _ place: Int) -> UInt64 {
        bytes.withUnsafeBytes { buffer in
            var hash: UInt64 = 0
            var seen: UInt64 = 0
            for start in stride(from: 0, to: buffer.count, by: 8) {
                let word = buffer.loadUnaligned(fromByteOffset: start, as: UInt64.self)
                seen |= word
                hash = Image.mix(hash ^ word)
            }
            return seen == 0 ? 0 : Image.mix(hash ^ UInt64(place))
        }
    }
}
