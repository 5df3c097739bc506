import CAllocations
import Devices
import DiskSimulator
import Environment
import GatewayCore
import LogFormat
import Model
import RingLog
import Uploads

/// The pure parts between a broker's link and a sink, on one thread. It counts their allocations, and not its own.
struct MessagePath {
    enum Stage: CaseIterable {
        case route, decode, store, upload
    }

    private(set) var uploadedReadings = 0
    private let decoder: any Decoder
    private let disk: SimulatedDisk
    private var router: TopicRouter
    private var devices: [DeviceState]
    private var core: GatewayCore
    private var blocks = BlockCache()
    private var now = MonotonicInstant(nanoseconds: 0)
    private var round = 0
    private var counts: [Stage: UInt64] = [:]

    init(sensors: Int, decoder: any Decoder) throws {
        self.decoder = decoder
        var random = SeededRandom(seed: 1)
        disk = SimulatedDisk(size: 32 << 20)
        let ring = try RingLog.open(disk: disk, options: RingOptions(), using: &random).ring
        let sink = GatewayCore.SinkSetup(name: "cloud", isRequired: true, settings: UploadSettings())
        core =
            GatewayCore.resume(
                ring: ring, disk: disk, sinks: [sink], settings: GatewayCore.Settings(), random: random, now: now
            ).core
        let route = try TopicRoute(filter: TopicFilter("tele/{device}/SENSOR"), id: "{device}")
        router = TopicRouter(routes: [route], roster: DeviceRegistry())
        devices = (0..<sensors).map { [now] in DeviceState(id: DeviceID("sensor-\($0)"), createdAt: now) }
    }

    /// Takes one message of each sensor to the sink. Returns the allocations of each stage.
    mutating func sendRound() -> [Stage: UInt64] {
        round += 1
        counts = [:]
        let timestamp = Timestamp(
            boot: BootID(high: 0, low: 1), uptime: Microseconds(now.nanoseconds / 1000),
            wallOffset: Microseconds(1_763_700_000_000_000), isTrusted: true)
        var entries: [Entry] = []
        for index in devices.indices {
            let payload = #"{"BME280":{"Temperature":\#(10 + (index + round) % 20).5},"TempUnit":"C"}"#
            let message = Message(topic: "tele/\(devices[index].id)/SENSOR", payload: Array(payload.utf8))
            let routing = count(.route) { $0.router.route(message) }
            precondition(routing.targets.map(\.device) == [devices[index].id])
            let input = [RoutedMessage(message: message, decoder: decoder, timestamp: timestamp)]
            entries.append(Entry(count(.decode) { $0.devices[index].process(input, now: $0.now) }.readings))
        }
        step(.submitted(Submission(entries: entries, window: .zero)), in: .store)
        // The upload lingers for further readings.
        now = now.advanced(by: .seconds(10))
        step(.tick, in: .upload)
        return counts
    }

    private mutating func step(_ event: GatewayEvent, in stage: Stage) {
        for directive in count(stage, { $0.core.step(event, now: $0.now) }) {
            switch directive {
            case .write(let plan): step(.written(plan.id, plan.perform(on: disk)), in: .store)
            case .maintain(let plan): step(.maintained(count(.store) { plan.perform(on: $0.disk) }), in: .store)
            case .send(let sink, let request, let source):
                let devices = count(.upload) { $0.upload(source) }
                step(.sent(sink: sink, request.id, .accepted, devices), in: .upload)
            default: break
            }
        }
    }

    private mutating func upload(_ source: SendSource) -> BatchDevices? {
        let (readings, _) = source.perform(on: disk, cache: &blocks)
        let clock = core.ring.clock
        let batch = NativeBatch(
            node: NodeID(high: 0, low: 1), gateway: "north", log: readings[0].log, base: readings[0].offset,
            items: readings.map { NativeBatch.Item($0, clock: clock) })
        if !batch.json.isEmpty { uploadedReadings += batch.count }
        return BatchDevices(readings)
    }

    private mutating func count<Result>(_ stage: Stage, _ body: (inout MessagePath) -> Result) -> Result {
        let before = covey_allocations_of_thread()
        let result = body(&self)
        let after = covey_allocations_of_thread()
        counts[stage, default: 0] += after - before
        return result
    }
}
