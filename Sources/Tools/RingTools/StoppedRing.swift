import APIDocuments
package import Console
package import HTTPAPI
package import Environment
import GatewayCore
import Glibc
import LogFormat
package import Model
package import Posix
package import RingLog
import Synchronization

/// The location of a ring that is read without a daemon.
package struct RingFile {
    /// The data directory of a gateway; `nil` for a file that was set aside, or copied.
    package let directory: String?
    package let path: String

    package init(directory: String) {
        self.directory = directory
        path = directory + "/ring"
    }

    package init(path: String) {
        directory = nil
        self.path = path
    }

    /// `true` if a gateway holds the lock of the data directory. Reading this changes nothing.
    package var isInUse: Bool {
        guard let directory else { return false }
        let descriptor = FolderOwner.act(in: directory) { open(directory + "/lock", O_RDONLY | O_CLOEXEC) }
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return flock(descriptor, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK
    }
}

/// Reads the ring file of a gateway without changing it.
package struct StoppedRing {
    package let ring: RingLog
    package let disk: WatchedDisk
    package let node: String
    package let gateway: String
    package let seen: RecoveryReport
    package let file: RingFile
    /// `true` if copies of other gateways' readings are included.
    private let withCopies: Bool
    private let formerNodes: [LogID: NodeID]
    private let series = SeenSeries()

    package init(_ file: RingFile, withCopies: Bool = false) throws(Failure) {
        let path = file.path
        Progress.begin("opening \(path)")
        do {
            disk = try FolderOwner.act(in: file.directory ?? "/") { () throws(SystemError) in
                WatchedDisk(try FileDisk(path: path, size: 0, readOnly: true))
            }
        } catch {
            let question = file.directory.map { "; is \($0) a gateway's data_dir?" } ?? ""
            throw Failure(.usage, error.description + question)
        }
        do {
            (ring, seen) = try RingLog.openReadOnly(disk: disk, options: RingOptions())
        } catch {
            throw Failure(.unhealthy, "\(path): \(error.description)")
        }
        node = GatewayCore.storedNode(in: ring)?.description ?? ""
        gateway = GatewayCore.storedName(in: ring) ?? ""
        formerNodes = GatewayCore.formerNodes(in: ring)
        self.file = file
        self.withCopies = withCopies

    }

    /// Warns that the answer may lack readings that are being written.
    package func warnIfInUse() {
        guard let directory = file.directory, file.isInUse else { return }
        printMessage(
            "a gateway runs on \(directory): newest readings may be missing here; leave out --data-dir to ask it")
    }

    /// Reads the requested readings, and reports missing ones on standard error.
    ///
    /// - Parameter asCSV: `true` if any line may be a row of ``QueryCSV`` in place of JSON.
    package func read(
        _ request: QueryRequest, asCSV: Bool, begin: () throws -> Void, _ line: (ArraySlice<UInt8>) throws -> Void
    ) throws {
        var rows = asCSV ? Rows() : nil
        warnIfInUse()
        // Findings of the recovery when the ring was opened.
        seen.sentences.forEach(printMessage)
        try begin()
        disk.count()
        if let limit = request.limit {
            if limit > QueryResult.newestReadings {
                printMessage("only the newest \(QueryResult.newestReadings) readings are returned")
            }
            let result = perform(request, after: nil, newestFirst: true, limit: min(limit, QueryResult.newestReadings))
            for reading in result.page.reversed() { try line(self.line(of: reading, &rows)) }
            return report(result)
        }
        var position: QueryPlace?
        repeat {
            let result = perform(request, after: position, newestFirst: false, limit: QueryPlan.largePage)
            for reading in result.page { try line(self.line(of: reading, &rows)) }
            report(result)
            position = result.end
        } while position != nil
    }

    private func perform(_ request: QueryRequest, after: QueryPlace?, newestFirst: Bool, limit: Int) -> QueryResult {
        let (from, to) = (request.since, request.until)
        return ring.queryPlan(
            from: from, to: to, newestFirst: newestFirst, limit: limit, after: after, copies: withCopies
        )
        .perform(on: disk) { found in
            series.note(found)
            return request.globs.isEmpty || request.globs.contains { $0.matches(found) }
        }
    }

    private func report(_ result: QueryResult) {
        for note in result.notes { printMessage(note) }
    }

    /// Returns the reading in the same form as the daemon's answers.
    private func line(of reading: TimedReading, _ rows: inout Rows?) -> ArraySlice<UInt8> {
        let stored = reading.stored.reading
        let isUnsynced = !reading.isTrusted && stored.quality == .good
        let item = NativeBatch.Item(
            offset: reading.stored.offset, series: stored.series, time: reading.time, value: stored.value,
            quality: isUnsynced ? .clockUnsynced : stored.quality, deviceTime: stored.deviceTime)
        if let row = rows?.row(of: item, in: reading.stored.log, owner: owner) { return row[...] }
        let owner = owner(of: reading.stored.log)
        var json = JSONWriter(reserving: 256)
        json.object { json in
            item.write(to: &json)
            let names = [("gateway", owner.gateway), ("node", owner.node), ("log", reading.stored.log.description)]
            for (name, text) in names {
                json.key(name)
                json.string(text)
            }
        }
        return json.bytes[...]
    }

    /// Returns the owner of a log. The ring stores node ids of other gateways but not their names. Both are empty for a
    /// copy whose owner was lost to damage.
    package func owner(of log: LogID) -> (node: String, gateway: String) {
        if ring.isCopy(log) {
            guard let owner = ring.owner(ofCopy: log)?.description else { return ("", "") }
            return (owner, owner == node ? gateway : "")
        }
        return (formerNodes[log]?.description ?? node, gateway)
    }

    /// The series of the readings that were read so far.
    package var knownSeries: Set<Series> { Set(series.all) }
}

/// Writes readings as CSV.
private struct Rows {
    private var csv = QueryCSV()
    private var sources: [LogID: [Quality: QueryCSV.Fields]] = [:]

    /// Returns `nil` if the row may need several lines.
    mutating func row(of item: NativeBatch.Item, in log: LogID, owner: (LogID) -> (node: String, gateway: String))
        -> [UInt8]?
    {
        if sources[log]?[item.quality] == nil {
            let (node, gateway) = owner(log)
            sources[log, default: [:]][item.quality] = QueryCSV.Fields([
                item.quality.jsonName, gateway, node, log.description,
            ])
        }
        let names = csv.names(of: item.series)
        guard item.value.asNumber != nil, names.fitOneLine, let source = sources[log]?[item.quality],
            source.fitOneLine
        else { return nil }
        var row = JSONWriter(reserving: 192)
        csv.write(item.value, of: names, at: item.time, source: source, offset: item.offset.rawValue, to: &row)
        return row.bytes
    }
}

/// All series that a query has read, whether they match it or not.
private final class SeenSeries: Sendable {
    private let seen = Mutex<Set<Series>>([])

    var all: Set<Series> { seen.withLock { $0 } }

    func note(_ series: Series) {
        seen.withLock { seen in
            if seen.count < Limits.series { seen.insert(series) }
        }
    }
}

/// A disk that counts the segments read so far, for the progress line.
package struct WatchedDisk: Disk {
    private final class Seen: Sendable {
        let segments = Mutex<Set<Int>>([])
    }

    private let disk: FileDisk
    private let seen = Seen()

    package init(_ disk: FileDisk) {
        self.disk = disk
    }

    package var size: Int { disk.size }

    package var progress: String {
        let all = size / Geometry.standard.segmentBytes
        return "\(seen.segments.withLock { $0.count }) of \(all) segments read"
    }

    /// Starts counting from zero.
    package func count() { seen.segments.withLock { $0.removeAll() } }

    package func read(at position: Int, count: Int) throws(DiskError) -> [UInt8] {
        seen.segments.withLock { _ = $0.insert(position / Geometry.standard.segmentBytes) }
        Progress.update { progress }
        return try disk.read(at: position, count: count)
    }

    package func write(_ bytes: [UInt8], at position: Int) throws(DiskError) { try disk.write(bytes, at: position) }

    package func dropCache() { disk.dropCache() }
    package func sync() throws(DiskError) { try disk.sync() }
}
