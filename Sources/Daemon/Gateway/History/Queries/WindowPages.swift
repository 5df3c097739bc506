import APIDocuments
import Environment
import Catalogue
import GatewaySetup
import HTTPAPI
import GatewayCore
import GatewayStatus
import Model
import Posix
import Settings
import Statistics
import Threads

/// The lines of the answer to a query for windows.
actor WindowPages {
    private enum Form {
        case windows
        /// A single series does not repeat its name.
        case chart(namesSeries: Bool)
    }

    /// What the lines of a series have in common while the same gateway stores it.
    private struct Names {
        let identity: SeriesIdentity
        let storer: NodeID
        /// Empty if the lines name nothing.
        let members: [UInt8]
        /// `nil` unless the lines are CSV.
        let fields: QueryCSV.Fields?
    }

    /// Of remarks on rows. Each row still has its own `doubts`.
    private static let remarkLimit = 24

    private let history: HistoryStore
    private let rows: WindowRows
    private let choice: AggregateChoice
    private let form: Form
    private var remarks: RowRemarks
    private var remarkCount = 0
    /// `true` until a meter was named whose consumption the answer lacks.
    private var mayNameMeter: Bool
    /// In the order of their first rows, which each further window repeats.
    private var names: [Names] = []
    private var places: [SeriesIdentity: Int] = [:]
    private var lastPlace: Int = -1
    /// `nil` if the client wants only JSON.
    private var csv: QueryCSV?

    nonisolated var unownedExecutor: UnownedSerialExecutor { history.threads.queries.asUnownedSerialExecutor() }

    init(_ request: WindowRequest, of query: QueryRequest, nodes: Set<NodeID>?, csv: QueryCSV?, history: HistoryStore)
        throws(APIError)
    {
        self.history = history
        self.csv = csv
        var subject = WindowRows.Subject(globs: query.globs, nodes: nodes)
        let limits = ValueLimits(above: request.above, below: request.below)
        let windows: TimeWindows
        let zone: TimeZoneRules
        do { choice = try AggregateChoice(request.aggregates, limits: limits) } catch {
            throw APIError(.badRequest, error.message)
        }
        // These are the columns of a CSV file by default.
        mayNameMeter = choice == .listed(Aggregate.usual)
        switch request.division {
        case .every(let length, let name):
            zone = try ZoneFiles.requested(name)
            do { windows = try TimeWindows(length, zone: zone) } catch {
                throw APIError(.badRequest, error.message)
            }
            form = .windows
        case .steps(let length, let series):
            windows = TimeWindows(length: length, origin: query.since ?? UnixTime(0))
            subject.names = series
            subject.mergedNames = Set(series)
            zone = ZoneFiles.local
            form = .chart(namesSeries: series.count > 1)
        }
        let question = WindowQuery(
            windows, choice, limits: limits, since: query.since, until: query.until, now: history.clock.timestamp.wall)
        rows = try WindowRows(question, of: subject, history: history)
        remarks = RowRemarks(for: question, zone: zone, catalogue: history.context.catalogue)
    }

    func next() async throws -> [UInt8]? {
        guard let page = try await rows.next() else { return nil }
        let owners = await history.context.clockAndOwners.owners
        var notes = page.notes
        var lines = JSONWriter(reserving: 256 * page.rows.count)
        page.rows.withUnsafeBufferPointer { rows in
            for index in rows.indices { write(rows[index], owners: owners, to: &lines, notes: &notes) }
        }
        return chunk(lines.bytes, notes: notes)
    }

    private func write(_ row: WindowRow, owners: LogOwners, to lines: inout JSONWriter, notes: inout [String]) {
        let isChart = if case .chart = form { true } else { false }
        if isChart, choice == .standard, !row.hasNumbers, !row.hasUse { return }
        let known = self.names.count
        lastPlace = place(of: row, owners: owners)
        let names = names[lastPlace]
        if let fields = names.fields, fields.fitOneLine, !row.isText, case .listed(let aggregates) = choice {
            csv?.begin(row.window, names: fields, in: &lines)
            for aggregate in aggregates { QueryCSV.write(row.value(aggregate), to: &lines) }
        } else {
            lines.object { json in
                json.member("t", row.window.lowerBound.rawValue)
                if !isChart { json.member("end_t", row.window.upperBound.rawValue) }
                if !names.members.isEmpty { json.raw(names.members) }
                row.writeValues(choice, asChart: isChart, to: &json)
            }
        }
        lines.endLine()
        if lastPlace == known || row.isApproximate || !row.doubts.isEmpty { notes += self.notes(on: row) }
    }

    private func place(of row: WindowRow, owners: LogOwners) -> Int {
        let next = lastPlace + 1
        let isNext = next < names.count && names[next].identity == row.identity
        guard let place = isNext ? next : places[row.identity] else {
            places[row.identity] = names.count
            names.append(makeNames(of: row, owners: owners))
            return names.count - 1
        }
        if names[place].storer != row.storer { names[place] = makeNames(of: row, owners: owners) }
        return place
    }

    private func makeNames(of row: WindowRow, owners: LogOwners) -> Names {
        let series = row.identity.series
        let owner = owners[row.storer]
        let gateway = row.identity.board == nil ? history.context.names.name ?? owner.name : owner.name
        let all: [(name: String, text: String?)] = [
            ("device", series.device.rawValue), ("metric", series.metric), ("unit", series.unit), ("gateway", gateway),
            ("node", owner.node.description),
        ]
        let shown =
            switch form {
            case .windows: all.indices
            case .chart(let namesSeries): (namesSeries ? 0 : 2)..<3
            }
        var members = JSONWriter()
        for case (let name, let text?) in all[shown] { members.member(name, text) }
        let fields = csv == nil ? nil : QueryCSV.Fields(all.map { $0.text ?? "" })
        return Names(identity: row.identity, storer: row.storer, members: members.bytes, fields: fields)
    }

    private func notes(on row: WindowRow) -> [String] {
        guard remarkCount < Self.remarkLimit else { return [] }
        var notes = remarks.remarks(on: row).map { "\(row.identity.series): \($0)" }
        if row.meaning.kind.isCounter, exchange(&mayNameMeter, with: false) {
            notes.append("\(row.identity.series) is a meter: for its consumption, choose the aggregate increase")
        }
        remarkCount += notes.count
        return remarkCount < Self.remarkLimit ? notes : notes + ["for any further remarks, select fewer series"]
    }
}
