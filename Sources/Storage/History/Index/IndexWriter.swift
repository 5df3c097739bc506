import Environment
import LogFormat
import Model

/// Writes one file of the index: series after series in ascending order, and the points of each ascending by offset.
struct IndexWriter {
    private static let bufferBytes = 64 << 10

    private let log: LogID
    private let offsets: Range<Offset>
    private let output: any IndexOutput
    private var buffer: [UInt8] = []
    /// The bytes of the file so far.
    private(set) var size = 0
    private var directory: [UInt8] = []
    private var seriesCount = 0
    private var earliest = UnixTime(.max)
    private var latest = UnixTime(.min)
    /// For each height, the nodes of the present series that have no parent yet.
    private var orphans: [[IndexNode]] = []

    init(_ log: LogID, _ offsets: Range<Offset>, in folder: any IndexFolder) throws(DiskError) {
        self.log = log
        self.offsets = offsets
        output = try folder.create(IndexFile.name(log, offsets))
    }

    /// Divides them into leaves of equal size.
    mutating func add(_ points: [SeriesPoint]) throws(DiskError) {
        let leaves = (points.count + IndexNode.leafPoints - 1) / IndexNode.leafPoints
        for leaf in 0..<leaves {
            let part = points[leaf * points.count / leaves..<(leaf + 1) * points.count / leaves]
            try add(IndexNode(part, content: try write(PointList.encode(part))), at: 0)
        }
    }

    /// Adds a leaf of another file.
    mutating func add(_ leaf: IndexNode, content: [UInt8]) throws(DiskError) {
        var leaf = leaf
        leaf.content = try write(content)
        try add(leaf, at: 0)
    }

    /// Names the points that were added since the last call.
    mutating func endSeries(_ series: Series) throws(DiskError) {
        var level = 0
        while level < orphans.count - 1 || orphans[level].count > 1 {
            try raise(level)
            level += 1
        }
        let root = orphans[level][0]
        orphans = []
        earliest = min(earliest, root.times.lowerBound)
        latest = max(latest, root.times.upperBound)
        var entry: [UInt8] = []
        entry.append(varint: UInt64(series.device.rawValue.utf8.count))
        entry.append(series.unit == nil ? 0 : 1)
        if let unit = series.unit { entry.append(text: unit) }
        root.write(to: &entry)
        directory.append(text: series.description)
        directory.append(blob: entry)
        seriesCount += 1
    }

    /// There must be a series.
    mutating func finish(clocks: [IndexFile.ClockUse]) throws(DiskError) -> IndexFile {
        var file = IndexFile(
            log: log, offsets: offsets, times: earliest...latest, clocks: clocks, seriesCount: seriesCount,
            directory: try write(directory))
        _ = try write(file.encoded)
        try output.append(buffer)
        try output.finish()
        file.bytes = size
        return file
    }

    private mutating func add(_ node: IndexNode, at level: Int) throws(DiskError) {
        if level == orphans.count { orphans.append([]) }
        orphans[level].append(node)
        if orphans[level].count == IndexNode.children { try raise(level) }
    }

    /// Gives the nodes of a level a parent, unless there is only one.
    private mutating func raise(_ level: Int) throws(DiskError) {
        let nodes = exchange(&orphans[level], with: [])
        guard nodes.count > 1 else {
            for node in nodes { try add(node, at: level + 1) }
            return
        }
        var bytes: [UInt8] = []
        for node in nodes { node.write(to: &bytes) }
        try add(IndexNode(parentOf: nodes, content: try write(bytes)), at: level + 1)
    }

    private mutating func write(_ bytes: [UInt8]) throws(DiskError) -> Extent {
        if buffer.count >= Self.bufferBytes {
            try output.append(buffer)
            buffer.removeAll(keepingCapacity: true)
        }
        buffer += bytes
        defer { size += bytes.count }
        return Extent(position: size, length: bytes.count, checksum: CRC32C.checksum(bytes, 0..<bytes.count))
    }
}
