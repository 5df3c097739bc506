import Devices
import GatewaySetup
import GatewayStatus
import Catalogue
import GatewayCore
import Model
import RingLog
import Rules

/// Answers the requests for the newest values, and carries these through a restart.
struct LatestValues: Sendable {
    let history: HistoryStore
    let quietSeries: QuietSeries
    private let serializer = Serializer()

    var context: GatewayContext { history.context }

    func latest(_ globs: [Glob], history: Int) async throws -> [UInt8] {
        let globs = context.catalogue.resolvingNames(in: globs)
        await context.peerValues.refresh()
        let (retained, core) = (await context.retainedReadings(globs), await context.core.read { $0 })
        let values = try await serializer.run {
            let entries = context.entries(of: core, matching: globs, values: history)
            return context.newestValues(of: core, among: entries, node: context.node)
        }
        let verdicts = await context.verdicts(on: values, in: core)
        return try await serializer.run {
            document(values, verdicts, retained: retained, withHistory: history > 0, clock: core.ring.clock)
        }
    }

    private func document(
        _ values: [NewestValue], _ verdicts: [ShownValues.Verdict], retained: [Reading], withHistory: Bool,
        clock: ClockTable
    ) -> [UInt8] {
        let site = context.names.name
        let retained = Self.later(of: retained, than: values.map(\.reading), clock: clock)
        let replaced = Set(retained.map(\.series))
        let own = LogOwners.Owner(node: context.node, name: context.name)
        var json = JSONWriter(reserving: values.count * (withHistory ? 320 : 180))
        json.array { json in
            for reading in retained { reading.writeRetained(to: &json, owner: own, clock: clock) }
            for (value, verdict) in zip(values, verdicts) {
                if replaced.contains(value.reading.series), value.isOfSite || value.entry.owner == nil { continue }
                value.write(to: &json, with: verdict, site: site, clock: clock, withHistory: withHistory)
            }
        }
        return json.bytes
    }

    /// Returns the retained values that the newest reading of their series neither equals nor follows. A device knows
    /// only the readings that this gateway had when the value arrived.
    private static func later(of retained: [Reading], than readings: [Reading], clock: ClockTable) -> [Reading] {
        guard !retained.isEmpty else { return [] }
        let bySeries = Dictionary(grouping: readings, by: \.series)
        func time(_ reading: Reading) -> UnixTime { clock.time(of: reading.timestamp).time }
        return retained.filter { value in
            guard let newest = bySeries[value.series]?.max(by: { time($0) < time($1) }) else { return true }
            return newest.value != value.value && time(newest) < time(value)
        }
    }

    /// Restores the newest values from before this start: those of quiet series from the key-value store, and the
    /// others from the ring.
    func restore() async {
        let saved = quietSeries.load()
        let (own, copies) = await context.core.read { ($0.ring.logs.map(\.log), $0.ring.copies) }
        await restore(of: nil, saved: saved[nil] ?? [], logs: Set(own))
        // Each gateway has its own limit, so that a busy one does not hide the others.
        for case (let owner?, let logs) in Dictionary(grouping: copies, by: \.node) {
            await restore(of: owner, saved: saved[owner] ?? [], logs: Set(logs.map(\.log)))
        }
    }

    private func restore(of owner: NodeID?, saved: [StoredReading], logs: Set<LogID>) async {
        let plan = await context.core.read {
            $0.ring.queryPlan(from: nil, to: nil, newestFirst: true, limit: QuietSeries.recalledReadings) {
                logs.contains($0) ? .all : .nothing
            }
        }
        let result = await history.onReader { plan.perform(on: $0) { _ in true } }
        // Readings of one millisecond keep the order of their log, such as the beginning and the end of a short alarm.
        let readings = result.readings.sorted { ($0.time, $0.stored.offset) < ($1.time, $1.stored.offset) }
        await context.core.recall(saved + readings.map(\.stored), of: owner)
    }
}

extension GatewayContext {
    /// Returns the values that brokers retain, and that no reading of this gateway has replaced.
    func retainedReadings(_ globs: [Glob]) async -> [Reading] {
        var readings: [Reading] = []
        let retirements = sharedCatalogue.retirements
        for (id, entry) in directory.all where !retirements.contains(id) {
            readings += await entry.device.retainedReadings
        }
        return readings.filter { reading in globs.isEmpty || globs.contains { $0.matches(reading.series) } }
    }
}

/// Makes large documents one at a time, so that many pages leave a thread for commits and `/healthz`.
private actor Serializer {
    func run<Result: Sendable>(_ body: @Sendable () -> Result) throws -> Result {
        try Task.checkCancellation()
        return body()
    }
}
