import APIDocuments
import GatewaySetup
import HTTPAPI
import Environment
import GatewayCore
import GatewayStatus
import History
import Model
import Posix
import RingLog
import Threads

/// The answer of a query for readings in pages, so that neither side has all of it in memory.
actor QueryPages {
    private let history: HistoryStore
    private let readings: QueryReadings
    private let deadline: MonotonicInstant
    private var state = State.paused
    /// `nil` if the client wants only JSON.
    private var csv: QueryCSV?
    /// What the lines of a log and a quality have in common.
    private var sources: [Source: (members: [UInt8], fields: QueryCSV.Fields)] = [:]

    private enum State {
        case working, paused, evicted
    }

    private struct Source: Hashable {
        let log: LogID
        let quality: Quality
    }

    /// A query without a limit only has to read a page again.
    private static let shortPatience: Duration = .seconds(1)
    /// The newest readings cannot be found again, so a slow client loses its answer if others need the memory.
    private static let patience = Duration.seconds(20)

    nonisolated var unownedExecutor: UnownedSerialExecutor { history.threads.queries.asUnownedSerialExecutor() }

    init(_ readings: QueryReadings, csv: QueryCSV?, history: HistoryStore) {
        self.csv = csv
        self.readings = readings
        self.history = history
        deadline = history.clock.now.advanced(by: QueryMemory.longestWait)
    }

    func next() async throws -> [UInt8]? {
        guard state != .evicted else {
            throw APIError(
                .unavailable, "the answer was read too slowly while other queries were waiting",
                hint: "choose the range with since in place of limit")
        }
        let memory = readings.memory
        state = .working
        memory.resume()
        let extraBytes = await readings.extraBytes
        defer {
            state = .paused
            memory.pause(patience: extraBytes == nil ? Self.shortPatience : Self.patience)
        }
        guard let bytes = extraBytes else { return try await nextPage() }
        if bytes == 0 { memory.release() }
        let slices = QuerySlices(history.clock)
        while bytes > 0,
            try await !memory.acquire(bytes, until: deadline, evict: { [weak self] in await self?.evict() })
        {
            if try await !slices.next() { return chunk([], notes: []) }
        }
        return try await nextPage()
    }

    private func evict() async {
        guard state == .paused else { return }
        state = .evicted
        await readings.restart(from: nil)
        readings.memory.release()
    }

    private func nextPage() async throws -> [UInt8]? {
        guard let page = try await readings.next() else { return nil }
        let (clock, owners) = await history.context.clockAndOwners
        var lines = JSONWriter(reserving: 256 * page.readings.count)
        let site = history.context.names.name
        var last: (source: Source, members: [UInt8], fields: QueryCSV.Fields)?
        for entry in page.readings {
            let item = NativeBatch.Item(entry.reading.stored, clock: entry.clock?.table ?? clock)
            let source = Source(log: entry.reading.stored.log, quality: item.quality)
            if last?.source != source {
                let (members, fields) = texts(of: source, storedBy: owners[entry])
                last = (source, members, fields)
            }
            guard let (_, members, fields) = last else { continue }
            if item.value.asNumber != nil, fields.fitOneLine, let names = csv?.names(of: item.series), names.fitOneLine
            {
                csv?.write(
                    item.value, of: names, at: item.time, source: fields, offset: item.offset.rawValue, to: &lines)
            } else {
                lines.object { json in
                    item.write(to: &json)
                    json.raw(members)
                    if let site, history.context.names.isCommon(item.series.device, storedBy: owners[entry].name) {
                        json.member("site", site)
                    }
                }
            }
            lines.endLine()
        }
        return chunk(lines.bytes, notes: page.notes)
    }

    private func texts(of source: Source, storedBy owner: LogOwners.Owner) -> (
        members: [UInt8], fields: QueryCSV.Fields
    ) {
        if let known = sources[source] { return known }
        var members = JSONWriter()
        owner.writeMembers(of: source.log, to: &members)
        let fields = QueryCSV.Fields([
            source.quality.jsonName, owner.name, owner.node.description, source.log.description,
        ])
        sources[source] = (members.bytes, fields)
        return (members.bytes, fields)
    }
}

/// Lines of an answer, followed by its notes. An empty line shows the caller and the HTTP API that the query is
/// still running.
func chunk(_ lines: [UInt8], notes: [String]) -> [UInt8] {
    var bytes = lines
    for note in notes {
        var json = JSONWriter()
        json.object { $0.member("note", note) }
        bytes += json.bytes + [UInt8(ascii: "\n")]
    }
    return bytes.isEmpty ? [UInt8(ascii: "\n")] : bytes
}

extension GatewayContext {
    var clockAndOwners: (clock: ClockTable, owners: LogOwners) {
        get async { await core.read { ($0.ring.clock, owners(of: $0, node: node)) } }
    }
}

extension LogOwners {
    subscript(entry: QueryReading) -> Owner { entry.name.map { self[$0.node] } ?? self[entry.reading.stored.log] }
}
