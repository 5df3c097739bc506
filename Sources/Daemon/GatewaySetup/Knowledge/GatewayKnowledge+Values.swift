// Pure.
import Catalogue
package import Devices
package import GatewayCore
package import Model
package import RingLog
package import Rules
import TOMLConfiguration

// Adds to stored readings what the configuration and the catalogue declare, and asks the rules whether they hold.

extension GatewayKnowledge {
    /// See ``GatewayCore/newestValues(among:owners:isOfSite:)``. Retired devices are left out, and so is the last value
    /// in a unit that a series no longer has.
    package func newestValues(among entries: [LatestTable.Entry], of core: GatewayCore, node: NodeID?) -> [NewestValue]
    {
        // Without a name, each gateway has its own series.
        let isNamed = names.name != nil
        let retirements = storedCatalogue.retirements
        let owners = owners(of: core, node: node ?? NodeID(high: 0, low: 0))
        // A new board never learns which devices a dead gateway had.
        let forgotten = Set(owners.forgotten.map(\.name))
        let values = core.newestValues(
            among: entries.filter {
                !retirements.contains($0.stored.reading.series.device)
            },
            owners: owners,
            isOfSite: { device, owner in
                guard isNamed else { return false }
                return forgotten.contains(owner)
                    ? names.isCommon(device, storedBy: owner) : names.isOfSite(device, storedBy: owner)
            })
        return Self.withoutFormerUnits(values, clock: core.ring.clock)
    }

    private static func withoutFormerUnits(_ values: [NewestValue], clock: ClockTable) -> [NewestValue] {
        func name(_ value: NewestValue) -> Series {
            Series(device: value.reading.series.device, metric: value.reading.series.metric)
        }
        func time(_ value: NewestValue) -> UnixTime { clock.time(of: value.reading.timestamp).time }
        let byName = Dictionary(grouping: values.filter { $0.reading.series.unit != nil }, by: name)
        guard byName.values.contains(where: { $0.count > 1 }) else { return values }
        return values.filter { value in
            !(byName[name(value)] ?? []).contains { other in
                let units = (from: value.reading.series.unit, to: other.reading.series.unit)
                return units.from != units.to && UnitConversion(from: units.from, to: units.to) != nil
                    && (value.isOfSite ? other.isOfSite : other.owner == value.owner) && time(other) > time(value)
            }
        }
    }

    /// The newest reading of each series and gateway that this ring has.
    package func latestOfAll(in core: GatewayCore) -> [(item: NativeBatch.Item, gateway: String, hasEnded: Bool)] {
        let values = core.newestValues(
            among: core.latest.allEntries + core.copiedLatest.allEntries,
            owners: owners(of: core, node: NodeID(high: 0, low: 0)), isOfSite: { _, _ in false })
        return values.map {
            (NativeBatch.Item($0.entry.stored, clock: core.ring.clock), $0.owner.name, $0.endedAt != nil)
        }
    }

    /// Returns a verdict for each of these newest values of the `core`.
    package func verdicts(on values: [NewestValue], in core: GatewayCore, by table: ShownValues) -> [ShownValues
        .Verdict]
    {
        let times = core.ring.clock
        let absent = core.absentGateways
        let readings: [Reading] = (core.latest.all + core.copiedLatest.all).map(\.reading) + values.map(\.reading)
        let limits = AgeLimits(of: readings.map { ($0.series, times.time(of: $0.timestamp).time) }, self)
        let catalogue = catalogue
        return values.map { value in
            let reading = value.reading
            let source = source(
                of: reading.series, storedBy: value.entry.owner == nil ? names.gateway : value.owner.name)
            var stored = limits.stored(
                source, reading.value, quality: reading.quality, time: times.time(of: reading.timestamp).time)
            if value.endedAt != nil { stored.end = value.isOffline ? .offline : .failed }
            stored.isOfAbsentGateway = !value.isOfSite && absent.contains(value.owner.name)
            stored.usualInterval = value.entry.interval
            return table.verdict(on: stored) {
                guard case .number = reading.value, !reading.series.device.isReport else { return nil }
                let board = board(of: reading.series.device, storedBy: value.owner)
                let meaning = SeriesMeaning(
                    of: reading.series, declared: catalogue.traits(of: reading.series, on: board))
                // A battery level may come once a day, and a held value only when it changes.
                let isPeriodic = meaning.role != .diagnostic && meaning.longestHold ?? .zero <= .seconds(86_400)
                return isPeriodic ? meaning.reportInterval ?? .zero : nil
            }
        }
    }

    /// Returns the series that have missed a declared interval.
    ///
    /// - Parameters:
    ///   - newest: The newest reading of each series.
    ///   - gateway: The gateway that has those of the series which are not the site's.
    ///   - countsPeers: `false` if a device is silent here while another gateway reads it.
    package func silentSeries(
        among newest: [NativeBatch.Item], of gateway: String, countsPeers: Bool, by table: ShownValues
    ) -> Set<Series> {
        let limits = AgeLimits(of: newest.map { ($0.series, $0.time) }, self)
        let silent = newest.filter { item in
            let source = source(of: item.series, storedBy: gateway)
            return table.isSilent(
                limits.stored(source, item.value, quality: item.quality, time: item.time), countsPeers: countsPeers)
        }
        return Set(silent.map(\.series))
    }

    /// The zigbee2mqtt bridges that are in use.
    package var bridges: [DeviceID] {
        let retirements = storedCatalogue.retirements
        return Set(configuration.devices.compactMap(\.bridge)).sorted().filter { !retirements.contains($0) }
    }

    /// Returns a condition if the newest `bridge/state` is offline. Any gateway of the site may have stored that, and
    /// the broker's retained message may be newer than all of these.
    ///
    /// - Parameter entries: Returns the newest readings that match, of all gateways.
    package func condition(
        ofBridge bridge: DeviceID, _ health: DeviceHealth?, owners: LogOwners, clock: ClockTable,
        entries: ([Glob]) -> [LatestTable.Entry]
    ) -> Condition? {
        var states: [(isOnline: Bool, time: UnixTime)] =
            entries([Glob("\(bridge)/\(Zigbee2MQTTTopic.bridgeState.metric)")])
            .filter { $0.owner == nil || board(of: bridge, storedBy: owners[$0]) == nil }
            .map(\.stored.reading).map { ($0.value != .flag(false), clock.time(of: $0.timestamp).time) }
        if let retained = health?.retainedState { states.append(retained) }
        guard states.max(by: { $0.time < $1.time })?.isOnline == false else { return nil }
        return Condition(.bridgeOffline, bridge.rawValue, "zigbee2mqtt (device \(bridge)) is offline")
    }

    /// Returns the name that the table has for a stored series.
    private func source(of series: Series, storedBy gateway: String) -> SiteSeries {
        let isCommon =
            configuration.site != nil
            ? names.isCommon(series.device, storedBy: gateway)
            : gateway == names.gateway || isOfSharedBroker(series.device)
        return SiteSeries(series, board: isCommon ? nil : gateway)
    }
}

/// The declared intervals of some series, and the time of each device's last reading.
private struct AgeLimits {
    private var devices: [DeviceID: (time: UnixTime, interval: Duration?)] = [:]
    private let derived: [String: Duration]
    /// The limit of a derived series without a rule. In a site, the rule may be in another gateway's own file.
    private let withoutRule: Duration?
    private let hasDeviceNamedDerived: Bool

    init(of readings: [(series: Series, time: UnixTime)], _ context: some GatewayKnowledge) {
        let configuration = context.configuration
        derived = Dictionary(configuration.monitoring.derived.map { ($0.name, $0.interval * 3) }) { $1 }
        withoutRule = configuration.site == nil ? .zero : nil
        hasDeviceNamedDerived = context.names.directory.element(of: .derived) != nil
        let isDeclared = configuration.devices.contains { $0.policy.expectedInterval != nil }
        for (series, time) in readings {
            if let known = devices[series.device]?.time {
                devices[series.device]?.time = max(known, time)
                continue
            }
            let intervals: [Duration?] =
                (isDeclared ? configuration.elements(of: series.device, in: context.names.directory) : [])
                .map(\.policy.expectedInterval)
            devices[series.device] = (time, intervals.contains(nil) ? nil : intervals.compactMap(\.self).max())
        }
    }

    func stored(_ source: SiteSeries, _ value: Value, quality: Quality, time: UnixTime) -> ShownValues.Stored {
        var stored = ShownValues.Stored(source, value, quality: quality, time: time)
        if source.series.device == .derived, !hasDeviceNamedDerived {
            // The derived series are one device, and end one by one.
            stored.expectedInterval = derived[source.series.metric] ?? withoutRule
        } else if let device = devices[source.series.device] {
            stored.deviceTime = device.time
            stored.expectedInterval = device.interval
        }
        return stored
    }
}
