import Catalogue
import HTTPAPI
import Devices
import Drivers
import Environment
import GatewayCore
import GatewaySetup
import KeyValue
import Logging
import Model
import SavedFiles
import Supervision
import TOMLConfiguration

/// Records an exchange when an edit changes the `scale` or `offset` of a counter, as the step of its dial is not
/// consumption. The calibration of each counter is saved, so an edit also counts while the gateway is stopped.
struct CalibrationWatch {
    private static let space = KeySpace("catalogue")
    private static let key: String = "calibrations"
    private static let minute: Int64 = 60_000

    private let task: CatalogueTask
    private var context: GatewayContext { task.context }
    /// From the raw value to the stored one, by the series without its unit.
    private var calibrations: [Series: DialEdit] = [:]

    init(_ task: CatalogueTask) {
        self.task = task
        for entry in task.store.get(Self.key, in: Self.space).flatMap({ JSONValue($0) })?.elements ?? [] {
            guard let device = DeviceID(validating: entry.text("device")) else { continue }
            calibrations[Series(device: device, metric: entry.text("metric"))] = DialEdit(
                factor: entry["scale"]?.double ?? 1, addend: entry["offset"]?.double ?? 0, unit: entry["unit"]?.string)
        }
    }

    /// Follows the configuration without a pause, as an alarm must know of an exchange before the next reading.
    mutating func run() async {
        let changes = Changes(
            of: [context.live.changes, context.core.newSeries, context.sharedCatalogue.changes, task.meters.changes],
            clock: context.clock)
        var seen: Set<Series> = []
        var revision = -1
        var nextScan = context.clock.now
        while await changes.next() {
            let before = calibrations
            let edition = context.live.edition
            await recordEdits()
            // A declaration may make a known series a counter.
            if exchange(&revision, with: context.sharedCatalogue.revision) != revision { seen = [] }
            if nextScan <= context.clock.now {
                let began = context.clock.now
                await addCounters(except: &seen)
                nextScan = context.nextScan(after: began)
            } else {
                changes.wake(by: nextScan)
            }
            if calibrations != before { save() }
            await task.meters.release(edition: edition)
        }
    }

    private mutating func recordEdits() async {
        for (series, earlier) in calibrations {
            let present = calibration(of: series)
            guard present != earlier else { continue }
            calibrations[series] = present
            if let present { await recordExchange(of: series, from: earlier, to: present) }
        }
    }

    private mutating func addCounters(except seen: inout Set<Series>) async {
        let isSite = context.configuration.site != nil
        let all = await context.core.read { core in
            (core.latest.allEntries + (isSite ? core.copiedLatest.allEntries : [])).map(\.stored.reading.series)
        }
        let catalogue = context.catalogue
        let earlier = exchange(&seen, with: Set(all))
        for series in all where !earlier.contains(series) {
            let name = Series(device: series.device, metric: series.metric)
            guard calibrations[name] == nil, catalogue.meaning(of: series, on: nil).meaning.kind.isCounter else {
                continue
            }
            calibrations[name] = calibration(of: name)
        }
    }

    /// Returns `nil` if no `[[device]]` reads the series.
    private func calibration(of series: Series) -> DialEdit? {
        let elements = context.configuration.elements(of: series.device, in: context.directory)
        guard !elements.isEmpty else { return nil }
        let rule = elements.lazy.compactMap { $0.rules.rule(forStored: series.metric) }.first
        let metric = rule?.rename == nil ? series.metric : rule?.pattern.pattern ?? ""
        let ofRegister = elements.lazy.compactMap { ($0.source as? ModbusSettings)?.scale(of: metric) }.first
        return DialEdit(factor: (rule?.scale ?? 1) * (ofRegister ?? 1), addend: rule?.offset ?? 0, unit: rule?.unit)
    }

    private func recordExchange(of series: Series, from old: DialEdit, to new: DialEdit) async {
        let factor = new.factor / old.factor
        let edit = DialEdit(factor: factor, addend: new.addend - factor * old.addend, unit: new.unit)
        guard factor != 1 || edit.addend != 0, factor.isFinite, edit.addend.isFinite else { return }
        let own = LogOwners.Owner(node: context.node, name: context.name)
        let board = context.board(of: series.device, storedBy: own)
        let numbers: [String] = [new.factor, new.addend].map {
            String(decoding: Value.number($0).plainText, as: UTF8.self)
        }
        let reason = "an edit to scale \(numbers[0]) and offset \(numbers[1])"
        let last = context.catalogue.corrections.last {
            $0.series == series && $0.board == board && $0.edit != nil
        }
        // A peer has recorded the same edit of the site file.
        guard last?.reason != reason else { return }
        // Gateways that get the edit together make one correction, and another edit in that minute gets another id.
        let now = context.clock.timestamp.wall
        let start = now.rawValue / Self.minute * Self.minute
        let end = start + 2 * Self.minute + Int64(reason.stableHash % 1000)
        var exchange = Correction(.exchange, of: series, on: board, in: start..<end, at: now)
        exchange.reason = reason
        exchange.edit = edit
        if old.unit == new.unit { exchange.edit?.origin = await lastTotal(of: series, in: new.unit, after: last) }
        do { try await task.save(exchange, by: nil) } catch {
            context.logger.warning("the edit of \(series) may count as consumption: \(error.message)")
        }
    }

    /// Returns the newest total of a pulse meter. Only such a meter stores nothing under a new rule until its edit is
    /// recorded.
    private func lastTotal(of name: Series, in unit: String?, after lastEdit: Correction?) async -> Double? {
        guard context.configuration.device(configuredAs: name.device.rawValue)?.pulseMeter != nil else { return nil }
        let series = Series(device: name.device, metric: name.metric, unit: unit)
        guard let newest = await context.core.read({ $0.latest.reading(of: series)?.reading }) else {
            return nil
        }
        // The first total after the last edit may not be durable yet.
        return newest.value.asNumber == lastEdit?.edit?.origin ? nil : newest.value.asNumber
    }

    private func save() {
        var json = JSONWriter()
        json.array { json in
            for (series, calibration) in calibrations.sorted(by: { $0.key < $1.key }) {
                json.object { json in
                    json.member("device", series.device.rawValue)
                    json.member("metric", series.metric)
                    json.member("scale", number: calibration.factor)
                    json.member("offset", number: calibration.addend)
                    if let unit = calibration.unit { json.member("unit", unit) }
                }
            }
        }
        task.store.put(json.bytes, for: Self.key, in: Self.space)
    }
}
