import Catalogue
import Devices
import Environment
import GatewayCore
import Model
import RingLog
import Rules
import Synchronization
import TOMLConfiguration

/// Gives displays and sinks the table of current values, which the rules own and fill.
final class ValueTable: Sendable {
    typealias Read = @Sendable () async -> ShownValues?

    private let reader: Mutex<Read?> = Mutex(nil)

    func connect(_ read: @escaping Read) { reader.withLock { $0 = read } }

    fileprivate func read(_ clock: any Environment.Clock) async -> ShownValues {
        await reader.withLock { $0 }?() ?? ShownValues(at: clock.timestamp)
    }
}

// Adds to stored readings what the configuration and the catalogue declare, and asks the table whether they hold.
extension GatewayContext {
    /// Returns a verdict for each of these newest values of the `core`.
    func verdicts(on values: [NewestValue], in core: GatewayCore) async -> [ShownValues.Verdict] {
        let table = await valueTable.read(clock)
        let times = core.ring.clock
        let absent = core.absentGateways
        let readings: [Reading] = (core.latest.all + core.copiedLatest.all).map(\.reading) + values.map(\.reading)
        let limits = AgeLimits(of: readings.map { ($0.series, times.time(of: $0.timestamp).time) }, self)
        let catalogue = catalogue
        return values.map { value in
            let reading = value.reading
            let source = source(
                of: reading.series, storedBy: value.entry.owner == nil ? name : value.owner.name)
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
    func silentSeries(among newest: [NativeBatch.Item], of gateway: String, countsPeers: Bool) async -> Set<Series> {
        let table = await valueTable.read(clock)
        let limits = AgeLimits(of: newest.map { ($0.series, $0.time) }, self)
        let silent = newest.filter { item in
            let source = source(of: item.series, storedBy: gateway)
            return table.isSilent(
                limits.stored(source, item.value, quality: item.quality, time: item.time), countsPeers: countsPeers)
        }
        return Set(silent.map(\.series))
    }

    /// Returns the series whose newest value has ended.
    ///
    /// - Parameter isShown: Selects the values that a receiver gets. Several gateways may have one of a series.
    func endedSeries(where isShown: (NewestValue) -> Bool) async -> Set<Series> {
        let core = await self.core.read { $0 }
        func time(_ value: NewestValue) -> UnixTime { core.ring.clock.time(of: value.reading.timestamp).time }
        let newest = Dictionary(grouping: newestValues(of: core).filter(isShown), by: \.reading.series)
            .compactMap { $0.value.max { time($0) < time($1) } }
        return Set(zip(newest, await verdicts(on: newest, in: core)).filter(\.1.state.hasEnded).map(\.0.reading.series))
    }

    /// Returns the name that the table has for a stored series.
    private func source(of series: Series, storedBy gateway: String) -> SiteSeries {
        let isCommon =
            configuration.site != nil
            ? names.isCommon(series.device, storedBy: gateway) : gateway == name || isOfSharedBroker(series.device)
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

    init(of readings: [(series: Series, time: UnixTime)], _ context: GatewayContext) {
        let configuration = context.configuration
        derived = Dictionary(configuration.monitoring.derived.map { ($0.name, $0.interval * 3) }) { $1 }
        withoutRule = configuration.site == nil ? .zero : nil
        hasDeviceNamedDerived = context.directory[.derived] != nil
        let isDeclared = configuration.devices.contains { $0.policy.expectedInterval != nil }
        for (series, time) in readings {
            if let known = devices[series.device]?.time {
                devices[series.device]?.time = max(known, time)
                continue
            }
            let intervals: [Duration?] =
                (isDeclared ? configuration.elements(of: series.device, in: context.directory) : [])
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
