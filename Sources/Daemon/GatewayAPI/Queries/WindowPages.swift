import Catalogue
import ControlAPI
import GatewayCore
import GatewayRuntime
import GatewayStatus
import GatewayTasks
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

    /// Of series that are named in notes.
    private static let noteLimit = 8

    private let parts: GatewayParts
    private let rows: WindowRows
    private let choice: AggregateChoice
    private let form: Form
    private var leaping: Set<SeriesIdentity> = []
    private var hasNotedApproximation = false
    /// The first unit of each series, and the series that have had another one too.
    private var units: [SeriesIdentity: String?] = [:]
    private var divided: Set<SeriesIdentity> = []

    nonisolated var unownedExecutor: UnownedSerialExecutor { parts.threads.queries.asUnownedSerialExecutor() }

    init(_ request: WindowRequest, of query: QueryRequest, nodes: Set<NodeID>?, parts: GatewayParts)
        throws(ControlError)
    {
        self.parts = parts
        var subject = WindowRows.Subject(globs: query.globs, nodes: nodes)
        let limits = ValueLimits(above: request.above, below: request.below)
        let windows: TimeWindows
        do { choice = try AggregateChoice(request.aggregates, limits: limits) } catch {
            throw ControlError(.badRequest, error.message)
        }
        switch request.division {
        case .every(let length, let name):
            guard let zone = name == nil ? ZoneFiles.local : name.flatMap(ZoneFiles.named) else {
                throw ControlError(
                    .badRequest, "time_zone= names no known zone", hint: "write one such as Europe/Berlin")
            }
            do { windows = try TimeWindows(length, zone: zone) } catch {
                throw ControlError(.badRequest, error.message)
            }
            form = .windows
        case .steps(let length, let series):
            windows = TimeWindows(length: length, origin: query.since ?? UnixTime(0))
            subject.names = series
            form = .chart(namesSeries: series.count > 1)
        }
        rows = try WindowRows(
            WindowQuery(
                windows, choice, limits: limits, since: query.since, until: query.until, now: parts.clock.stamp.wall),
            of: subject, parts: parts)
    }

    func next() async throws -> [UInt8]? {
        guard let page = try await rows.next() else { return nil }
        let owners = await parts.clockAndOwners.owners
        let site = parts.context.names.name
        var notes = page.notes
        var bytes: [UInt8] = []
        for row in page.rows {
            if case .chart = form, choice == .standard, !row.hasNumbers { continue }
            var json = JSONWriter(reserving: 256)
            json.object { write(row, owner: owners[row.storer], site: site, to: &$0) }
            bytes += json.bytes
            bytes.append(UInt8(ascii: "\n"))
            notes += remarks(on: row)
        }
        return chunk(bytes, notes: notes)
    }

    private func write(_ row: WindowRow, owner: LogOwners.Owner, site: String?, to json: inout JSONWriter) {
        let series = row.identity.series
        var isChart = false
        json.member("t", row.window.lowerBound.rawValue)
        switch form {
        case .windows:
            json.member("end_t", row.window.upperBound.rawValue)
            json.member("device", series.device.rawValue)
            json.member("metric", series.metric)
        case .chart(let namesSeries):
            isChart = true
            if namesSeries { json.member("device", series.device.rawValue) }
            if namesSeries { json.member("metric", series.metric) }
        }
        if let unit = series.unit { json.member("unit", unit) }
        if !isChart {
            json.member("gateway", row.identity.board == nil ? site ?? owner.name : owner.name)
            json.member("node", owner.node.description)
        }
        row.writeValues(choice, asChart: isChart, to: &json)
    }

    private func remarks(on row: WindowRow) -> [String] {
        var remarks: [String] = []
        let series = row.identity.series
        if row.isApproximate, !exchange(&hasNotedApproximation, with: true) {
            remarks.append(
                "some rows are approximate, as only hourly statistics remain of their readings: the first is \(series) at \(row.window.lowerBound.iso8601)"
            )
        }
        if let leap = row.leap, leaping.count < Self.noteLimit, leaping.insert(row.identity).inserted {
            let amount = String(decoding: Value.number(leap).plainText, as: UTF8.self)
            remarks.append(
                "\(series) leaps by \(amount) in the window of \(row.window.lowerBound.iso8601), which is taken for a fault or another meter, and is not counted"
            )
        }
        let name = SeriesIdentity(Series(device: series.device, metric: series.metric), board: row.identity.board)
        guard let first = units[name] else {
            units[name] = .some(series.unit)
            return remarks
        }
        if first != series.unit, divided.count < Self.noteLimit, divided.insert(name).inserted {
            let names = [first, series.unit].map { $0 ?? "no unit" }
            remarks.append(
                "\(series) has readings in \(names[0]) and in \(names[1]), which cannot be converted and have rows of their own"
            )
        }
        return remarks
    }
}
