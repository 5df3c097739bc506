package import Environment
import GatewayCore
package import GatewayStatus
import LogFormat
package import Model
import RingLog
package import Supervision
import Uploads

/// The supervised child of one sink. It reads the readings of each send, encodes and sends them, and reports the outcome to the core.
package struct SinkRunner: Sendable {
    package let index: Int
    /// The name of the upload.
    package let label: String
    package let sink: ReplaceableSink
    package let filter: SeriesFilter
    package let orders: Mailbox<GatewayActor.SendOrder>
    package let gateway: GatewayActor
    package let node: NodeID
    package let name: String
    package let disk: any Disk
    package let threads: StorageThreads
    package let clock: any Environment.Clock
    package let instruments: Instruments
    package let tracer: Tracer?

    package init(
        index: Int, label: String, sink: ReplaceableSink, filter: SeriesFilter, orders: Mailbox<GatewayActor.SendOrder>,
        gateway: GatewayActor, node: NodeID, name: String, disk: any Disk, threads: StorageThreads,
        clock: any Environment.Clock, instruments: Instruments, tracer: Tracer?
    ) {
        self.index = index
        self.label = label
        self.sink = sink
        self.filter = filter
        self.orders = orders
        self.gateway = gateway
        self.node = node
        self.name = name
        self.disk = disk
        self.threads = threads
        self.clock = clock
        self.instruments = instruments
        self.tracer = tracer
    }

    package func run(_ context: ChildContext) async throws {
        await gateway.sinkRestarted(index)
        await withTaskGroup(of: Void.self) { group in
            var running = 0
            while true {
                context.heartbeat()
                let batch: [GatewayActor.SendOrder]
                do {
                    guard let next = try await orders.next(upTo: 1) else { break }
                    batch = next
                } catch { break }
                // The core has at most this many sends under way, so one of the tasks has ended or is about to.
                if running >= Limits.chunksInFlight {
                    await group.next()
                    running -= 1
                }
                for order in batch {
                    running += 1
                    group.addTask { await perform(order) }
                }
            }
            group.cancelAll()
        }
        try Task.checkCancellation()
    }

    private func perform(_ order: GatewayActor.SendOrder) async {
        let request = order.request
        let (readings, result) = await onReader { gateway.blocks.use { order.source.perform(on: disk, cache: &$0) } }
        let count = request.range.lowerBound.distance(to: request.range.upperBound)
        guard readings.count == count else {
            await gateway.handle([.unreadFound(result.unreadable), explain(request, result)])
            return
        }
        // The node id changes if the gateway finds that its card was cloned.
        let (clock, current) = await gateway.read { ($0.ring.clock, $0.identity?.node) }
        let items = readings.map { NativeBatch.Item($0, clock: clock) }
        var batch = NativeBatch(
            node: order.source.owner?.node ?? current ?? node,
            gateway: order.source.owner.map { $0.name ?? "" } ?? name,
            log: request.log, base: request.range.lowerBound, items: items)
        batch.mayChangeTimes = readings.contains { !$0.reading.stamp.isTrusted }
        let began = self.clock.now
        let outcome = await FilteredSink(sink, filter).send(batch)
        instruments.answered(outcome, by: index, in: began.duration(to: self.clock.now))
        tracer?.record(
            "upload", began.duration(to: self.clock.now), ["covey.sink": label, "covey.batch": batch.idempotencyKey],
            failure: outcome.failure)
        await gateway.handle(.sent(sink: index, request.id, outcome, SendDevices(readings)))
    }

    /// The event for a range that could not be read completely. If it was overwritten meanwhile, a new plan will show what is left.
    private func explain(_ request: SendRequest, _ result: ReadResult) -> GatewayEvent {
        if result.gaps.isEmpty, result.damage.isEmpty, !result.overwritten {
            let reason = "only \(result.readings.count) readings of \(request.range) could be read from the ring"
            return .sent(sink: index, request.id, .unavailable(reason: reason, retryAfter: nil))
        }
        return .unreadable(
            sink: index, request.id, request.log, missing: result.gaps, damage: result.damage)
    }

    private func onReader<Result: Sendable>(_ body: @escaping @Sendable () -> Result) async -> Result {
        await Task(executorPreference: threads.reader) { body() }.value
    }
}
