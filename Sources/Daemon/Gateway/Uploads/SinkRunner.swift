import ConnectorKit
import Environment
import GatewayCore
import GatewaySetup
import GatewayStatus
import LogFormat
import Model
import RingLog
import Supervision
import TOMLConfiguration
import Uploads

/// The supervised child of one sink. It reads the readings of each send, encodes and sends them, and reports the
/// outcome to the core.
struct SinkRunner: Sendable {
    /// What the runners of all sinks need.
    struct Surroundings: Sendable {
        let history: HistoryStore
        let instruments: Instruments
        let tracer: Tracer?
        let stranded: StrandedUploads = StrandedUploads()

        var context: GatewayContext { history.context }
    }

    /// See ``GatewayActor/handle(sink:_:)``.
    let key: Int
    /// As it was when the sink was added.
    let upload: UploadConfiguration
    let sink: ReplaceableSink
    let orders = Mailbox<GatewayActor.SendOrder>(capacity: 2 * Limits.chunksInFlight, overflow: .refuse)
    let surroundings: Surroundings
    let history: StoredUploadHistory

    /// ``sink``, for batches as the ring has them.
    var destination: any Sink {
        WindowSink(sink: sink, history: surroundings.history, replaces: upload.target.replacesWindows)
    }

    private var gateway: GatewayActor { surroundings.context.core }
    private var clock: any Environment.Clock { surroundings.context.clock }

    func run(_ context: ChildContext) async throws {
        await history.update(surroundings.context)
        await gateway.sinkRestarted(key, waiting: orders)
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
        let (readings, result) = await surroundings.history.onReader { disk in
            gateway.blocks.use { order.source.perform(on: disk, cache: &$0) }
        }
        let count = request.range.lowerBound.distance(to: request.range.upperBound)
        guard readings.count == count else {
            await gateway.handle(.unreadFound(result.unreadable))
            await gateway.handle(sink: key) { explain(request, result, at: $0) }
            return
        }
        let batch = await batch(of: readings, owner: order.source.owner)
        let began = self.clock.now
        let former = history.former(of: upload.name)
        let outcome = await FilteredSink(destination, upload.filter, former: former, since: upload.since).send(batch)
        surroundings.instruments.answered(outcome, by: upload.name, in: began.duration(to: self.clock.now))
        surroundings.tracer?.record(
            "upload", began.duration(to: self.clock.now),
            ["covey.sink": upload.name, "covey.batch": batch.idempotencyKey],
            failure: outcome.failure)
        if outcome == .accepted { recordAccepted(batch) }
        let devices = BatchDevices(readings)
        await gateway.handle(sink: key) { .sent(sink: $0, request.id, outcome, devices) }
    }

    func recordAccepted(_ batch: NativeBatch) {
        surroundings.stranded.accepted(batch, by: upload.name, now: clock.uptime)
    }

    /// - Parameters:
    ///   - readings: At least one, of one log, ascending.
    ///   - owner: `nil` for this gateway.
    func batch(of readings: [StoredReading], owner: SendSource.Owner?) async -> NativeBatch {
        // The node id changes if the gateway finds that its card was cloned.
        let (clock, current) = await gateway.read { ($0.ring.clock, $0.identity?.node) }
        var batch = NativeBatch(
            node: owner?.node ?? current ?? surroundings.context.node,
            gateway: owner.map { $0.name ?? "" } ?? surroundings.context.names.gateway, log: readings[0].log,
            base: readings[0].offset, items: readings.map { NativeBatch.Item($0, clock: clock) })
        batch.mayChangeTimes = readings.contains { !$0.reading.timestamp.isTrusted }
        surroundings.context.names.label(&batch)
        await addKeys(to: &batch, from: readings)
        batch.tags = surroundings.context.configuration.tags(of: upload)
        return batch
    }

    /// The event for a range that could not be read completely. If it was overwritten meanwhile, a new plan will show
    /// what is left.
    private func explain(_ request: SendRequest, _ result: ReadResult, at index: Int) -> GatewayEvent {
        if result.gaps.isEmpty, result.damage.isEmpty, !result.overwritten {
            let reason = "only \(result.readings.count) readings of \(request.range) could be read from the ring"
            return .sent(sink: index, request.id, .unavailable(reason: reason, retryAfter: nil))
        }
        return .unreadable(
            sink: index, request.id, request.log, missing: result.gaps, damage: result.damage)
    }
}
