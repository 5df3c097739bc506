import Catalogue
import ConnectorKit
import Devices
import Environment
import GatewayCore
import Membership
import Model
import RingLog
import Rules
import TOMLConfiguration

// Decides which series look dead at receivers of current values. The age of the newest reading decides, as it is the
// same on every gateway and after a restart.
extension GatewayContext {
    /// The time that a reading may need to a disk and to the gateway that shows it.
    private static let transit = Duration.seconds(2)

    var traits: SessionContext.Traits {
        var traits = SessionContext.Traits(hasPeers: configuration.cluster != nil)
        traits.meaning = { [self] series, isNumber in
            let board = names.isOfSite(series.device) ? nil : names.gateway
            return SeriesMeaning(of: series, isNumber: isNumber, declared: catalogue.traits(of: series, on: board))
        }
        return traits
    }

    /// - Parameter values: Newest values of this `core`.
    func states(of values: [NewestValue], in core: GatewayCore) async -> ShownStates {
        let items: [NativeBatch.Item] = values.map { NativeBatch.Item($0.entry.stored, clock: core.ring.clock) }
        let isConfirmed: @Sendable (DeviceID) -> Bool = await confirmedSilences(among: Set(items.map(\.series.device)))
        let silent: Set<Series> = await silentSeries(among: items, countsPeers: true, isConfirmed: isConfirmed)
        return ShownStates(of: values, in: core, silent: silent, now: clock.timestamp.wall) { [self, catalogue] value in
            let series: Series = value.reading.series
            guard case .number = value.reading.value, !series.device.isReport else { return nil }
            let meaning = SeriesMeaning(
                of: series, declared: catalogue.traits(of: series, on: board(of: series.device, storedBy: value.owner)))
            // A battery level may come once a day, and a held value only when it changes.
            let isPeriodic: Bool = meaning.role != .diagnostic && meaning.longestHold ?? .zero <= .seconds(86_400)
            return isPeriodic ? meaning.reportInterval ?? .zero : nil
        }
    }

    /// Returns a test for the devices whose messages need not give readings. Such a device is silent only if the
    /// gateway that reads it says so.
    ///
    /// - Parameter polledByPeers: The ids of the `[[device]]` elements that another gateway reads.
    func confirmedSilences(among devices: Set<DeviceID>, polledByPeers: [String] = []) async
        -> @Sendable (DeviceID) -> Bool
    {
        let (conditions, members) = await core.read {
            ($0.conditionsOfPeers, $0.cluster?.membership.presentMembers ?? 1)
        }
        var named: Set<String> = Set(conditions.filter { $0.code == ConditionKind.deviceStale.code }.map(\.subject))
        guard members > 1, !named.contains(Condition.others) else { return { _ in true } }
        for device in devices {
            guard let entry = directory[device], !polledByPeers.contains(entry.pattern) else { continue }
            if await entry.device.health.isStale { named.insert(device.rawValue) }
        }
        return { [named] in named.contains($0.rawValue) }
    }

    /// - Parameters:
    ///   - newest: The newest reading of each series.
    ///   - countsPeers: `false` if a device is dead here while another gateway reads it.
    ///   - isConfirmed: Says if a device is silent whose messages need not give readings, and that this gateway does
    ///     not hear.
    func silentSeries(
        among newest: [NativeBatch.Item], countsPeers: Bool, isConfirmed: (DeviceID) -> Bool
    ) async -> Set<Series> {
        let configuration = configuration
        let wall = clock.timestamp.wall
        func age(_ time: UnixTime) -> Duration { .milliseconds(wall.rawValue - time.rawValue) }
        var silent: Set<Series> = []
        for (device, items) in Dictionary(grouping: newest, by: \.series.device) {
            if device == .derived, directory[device] == nil {
                for item in items {
                    // In a site, the rule may be in another gateway's own file.
                    let rule = configuration.monitoring.derived.first { $0.name == item.series.metric }
                    let isOver =
                        rule.map { age(item.time) > $0.interval * 3 + Self.transit } ?? (configuration.site == nil)
                    if isOver { silent.insert(item.series) }
                }
                continue
            }
            let elements = configuration.elements(of: device, in: directory)
            let intervals = elements.compactMap(\.policy.expectedInterval)
            guard let interval = intervals.max(), intervals.count == elements.count, let last = items.map(\.time).max(),
                age(last) > interval + Self.transit
            else { continue }
            let health = await directory[device]?.device.health
            let signs = [health?.activeAt, countsPeers ? health?.activeOnPeerAt : nil].compactMap(\.self)
            if let sign = signs.max(), sign.duration(to: clock.now) <= interval { continue }
            let hidesMessages = elements.contains {
                $0.rules.contains { $0.deadband != nil || $0.minimumInterval != nil }
            }
            if !hidesMessages || isConfirmed(device) { silent.formUnion(items.map(\.series)) }
        }
        return silent
    }
}
