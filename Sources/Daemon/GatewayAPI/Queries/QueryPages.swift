import GatewayCore
import GatewayRuntime
import GatewayStatus
import GatewayTasks
import History
import Model
import RingLog
import Threads

/// The answer of a query for readings in pages, so that neither side has all of it in memory.
actor QueryPages {
    private let parts: GatewayParts
    private let readings: QueryReadings

    nonisolated var unownedExecutor: UnownedSerialExecutor { parts.threads.queries.asUnownedSerialExecutor() }

    init(_ readings: QueryReadings, parts: GatewayParts) {
        self.readings = readings
        self.parts = parts
    }

    func next() async throws -> [UInt8]? {
        guard let page = try await readings.next() else { return nil }
        let (clock, owners) = await parts.clockAndOwners
        var bytes: [UInt8] = []
        let site = parts.context.names.name
        for entry in page.readings {
            let stored = entry.reading.stored
            let owner = owners[entry]
            let isOfSite =
                site != nil && parts.context.names.isCommon(stored.reading.series.device, storedBy: owner.name)
            bytes += stored.line(owner: owner, site: isOfSite ? site : nil, clock: entry.clock?.table ?? clock)
            bytes.append(UInt8(ascii: "\n"))
        }
        return chunk(bytes, notes: page.notes)
    }
}

/// Lines of an answer, followed by its notes. An empty line shows the caller and the control API that the query is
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

extension GatewayParts {
    var clockAndOwners: (clock: ClockTable, owners: LogOwners) {
        get async { await gateway.read { [node, context] in ($0.ring.clock, context.owners(of: $0, node: node)) } }
    }
}

extension LogOwners {
    subscript(entry: QueryReading) -> Owner { entry.name.map { self[$0.node] } ?? self[entry.reading.stored.log] }
}
