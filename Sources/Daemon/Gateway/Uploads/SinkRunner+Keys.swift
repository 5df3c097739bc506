import GatewayCore
import GatewaySetup
import Model
import RingLog

extension SinkRunner {
    /// Bounds the search for equal readings. Only runs whose times overlap those of the batch count.
    private static let searchLimit: Int = 1 << 16

    /// Gives the batch's readings of the site their ``MessageKey``.
    ///
    /// - Parameter readings: Those of the batch.
    func addKeys(to batch: inout NativeBatch, from readings: [StoredReading]) async {
        guard batch.site?.devices.isEmpty == false, let site = surroundings.context.names.site(of: batch.log) else {
            return
        }
        let earlier = await predecessors(of: readings)
        let keys = MessageKey.keys(of: (earlier + readings).lazy.map(\.reading), site: site).suffix(readings.count)
        for (index, key) in keys.enumerated() {
            let series = batch.items[index].series
            guard batch.siteName(of: series) != nil, !series.isDownsampled, !series.isUploadWindow else { continue }
            batch.items[index].key = key
        }
    }

    /// The earlier readings of the log that have one of these readings' times. A device's own time may recur after
    /// others, and a key must not depend on where a batch begins.
    private func predecessors(of readings: [StoredReading]) async -> [StoredReading] {
        let times = Set(readings.lazy.map(\.reading.timestamp).filter(\.isWholeMillisecond).map(\.wall))
        let gateway = surroundings.context.core
        let (first, ascending) = (readings[0], times.sorted())
        let plans = await gateway.read {
            $0.ring.readPlans(log: first.log, before: first.offset, around: ascending, limit: Self.searchLimit)
        }
        guard !plans.isEmpty else { return [] }
        return await surroundings.history.onReader { disk in
            plans.flatMap { plan in
                let read = gateway.blocks.use { plan.perform(on: disk, cache: &$0).readings }
                return read.filter { times.contains($0.reading.timestamp.wall) }
            }
        }
    }
}
