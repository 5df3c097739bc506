import Environment
import GatewayCore
import GatewaySetup
import Model
import RingLog
import Rules
import Synchronization

/// Gives displays and sinks the table of current values, which the rules own and fill.
final class ValueTable: Sendable {
    typealias Read = @Sendable () async -> ShownValues?

    private let reader: Mutex<Read?> = Mutex(nil)

    func connect(_ read: @escaping Read) { reader.withLock { $0 = read } }

    fileprivate func read(_ clock: any Environment.Clock) async -> ShownValues {
        await reader.withLock { $0 }?() ?? ShownValues(at: clock.timestamp)
    }
}

extension GatewayContext {
    /// Returns a verdict for each of these newest values of the `core`.
    func verdicts(on values: [NewestValue], in core: GatewayCore) async -> [ShownValues.Verdict] {
        verdicts(on: values, in: core, by: await valueTable.read(clock))
    }

    /// See ``GatewayKnowledge/silentSeries(among:of:countsPeers:by:)``.
    func silentSeries(among newest: [NativeBatch.Item], of gateway: String, countsPeers: Bool) async -> Set<Series> {
        silentSeries(among: newest, of: gateway, countsPeers: countsPeers, by: await valueTable.read(clock))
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
}
