import DiskSimulator
import Environment
import GatewayCore
import LogFormat
import Membership
import Model
import RingLog
import Uploads

/// An event of a ``FigureSite``.
enum FigureEvent {
    case start(Int)
    /// For the process with the number `life` only; dropped if that has ended.
    case process(gateway: Int, life: Int, ProcessEvent)
    case datagram([UInt8], from: Int, to: Int)
    case frame([UInt8], from: Int, to: Int, senderLife: Int)
    case arrival(FigureShipment)
    case submission(gateway: Int)
}

/// A chunk on its way to the sink.
struct FigureShipment {
    let gateway: Int
    let run: Int
    let request: SendRequest
    let readings: [StoredReading]
}

/// One gateway of a ``FigureSite``.
final class FigureGateway {
    let node: NodeID
    var disk: SimulatedDisk
    var clock: BoardClock
    /// `nil` while its power is off.
    var core: GatewayCore?
    var blocks = BlockCache()
    var run = 0
    var tickNumber = 0

    init(node: NodeID, disk: SimulatedDisk, clock: BoardClock) {
        self.node = node
        self.disk = disk
        self.clock = clock
    }
}

/// Gateways on a LAN with one shared sink, for measurements. The cores are the daemon's own. There are no faults but
/// those that a measurement needs, and no checks: unlike ``World``, this works for a thousand gateways.
final class FigureSite {
    /// Properties of the LAN, the disks and the sink. Durations are in simulated nanoseconds unless noted.
    struct Conditions {
        /// Latency of a message in microseconds.
        var delay: ClosedRange<Int64> = 1000...5000
        var sync: Int64 = 10 * SimulatedTime.millisecond
        /// Reading from disk for a peer or a sink.
        var read: Int64 = 2 * SimulatedTime.millisecond
        /// From sending a chunk until the sink's answer.
        var sinkAnswer: Int64 = 200 * SimulatedTime.millisecond
        /// Timeout of a stream to a board without power.
        var connect: Int64 = 3 * SimulatedTime.second
        /// Segments of 256 KiB in each ring. Only written pages take memory.
        var segments = 32
    }

    var conditions: Conditions
    var heap = EventHeap<FigureEvent>()
    var time: Int64 = 0
    var events = 0
    var gateways: [FigureGateway] = []
    var random: SeededRandom
    private let places: [PeerAddress: Int]
    private let addresses: [PeerAddress]
    private let indices: [NodeID: Int]
    let ringOptions: RingOptions

    // Network
    /// Lost datagrams per thousand.
    var lost: Int64 = 0
    var traffic = FigureTraffic()
    /// Arrival time of the last frame from one gateway to another, by sender · N + receiver.
    var lastFrames: [Int: Int64] = [:]

    // Measurements under way
    var kill: FigureKill?
    var fresh: FreshReadings?
    var sink = FigureSink()
    var feed: FigureFeed?

    init(gateways count: Int, seed: UInt64, conditions: Conditions = Conditions()) {
        self.conditions = conditions
        var random = SeededRandom(seed: seed &* 0xD129_8C2B_9A4E_61B7 &+ UInt64(count))
        var options = RingOptions()
        options.geometry = Geometry(segmentBytes: 256 << 10, blockBytes: 64 << 10)
        options.pendingBytes = 4 << 20
        ringOptions = options
        addresses = (0..<count).map { index in
            guard let address = PeerAddress("10.0.\(index / 250).\(index % 250 + 1):8472") else {
                preconditionFailure("no address")
            }
            return address
        }
        places = Dictionary(uniqueKeysWithValues: addresses.enumerated().map { ($0.element, $0.offset) })
        let nodes = (0..<count).map { _ in NodeID(using: &random) }
        indices = Dictionary(uniqueKeysWithValues: nodes.enumerated().map { ($0.element, $0.offset) })
        gateways = nodes.enumerated().map { index, node in
            let size = conditions.segments * options.geometry.segmentBytes
            return FigureGateway(node: node, disk: SimulatedDisk(size: size), clock: BoardClock(gateway: index))
        }
        self.random = random
        // All boot at about the same time, as after a power cut: within 1 s, and 1 s more for every 50 gateways.
        let boots = (1 + Int64(count) / 50) * 1000
        for index in 0..<count {
            heap.push(.start(index), at: self.random.draw(0, boots) * SimulatedTime.millisecond)
        }
    }

    func index(of node: NodeID) -> Int? { indices[node] }
    func index(at address: PeerAddress) -> Int? { places[address] }
    func address(of gateway: Int) -> PeerAddress { addresses[gateway] }
    var living: [Int] { gateways.indices.filter { gateways[$0].core != nil } }

    // MARK: Time

    func run(until end: Int64) {
        while let next = heap.nextAt, next <= end { happen() }
        time = max(time, end)
    }

    func run(seconds: Int64) { run(until: time + seconds * SimulatedTime.second) }

    /// Runs until `isDone`, called every `pause` simulated seconds, returns `true`. Returns `false` after a timeout.
    func run(within seconds: Int64, asking pause: Int64 = 1, until isDone: (FigureSite) -> Bool) -> Bool {
        let end = time + seconds * SimulatedTime.second
        while time < end {
            if isDone(self) { return true }
            run(until: min(end, time + pause * SimulatedTime.second))
        }
        return isDone(self)
    }

    private func happen() {
        guard let (at, happening) = heap.pop() else { return }
        time = max(time, at)
        events += 1
        switch happening {
        case .start(let index): start(index)
        case .process(let index, let life, let event): deliver(event, to: index, life: life)
        case .datagram(let bytes, let sender, let receiver):
            guard gateways[receiver].core != nil else { return }
            step(receiver, .datagram(bytes, from: addresses[sender]))
        case .frame(let bytes, let sender, let receiver, let senderLife):
            guard gateways[receiver].core != nil else {
                let event = ProcessEvent.unreachable(addresses[receiver])
                heap.push(
                    .process(gateway: sender, life: senderLife, event), at: time + conditions.connect)
                return
            }
            step(receiver, .frame(bytes, from: addresses[sender]))
        case .arrival(let shipment): arrive(shipment)
        case .submission(let index): submit(at: index)
        }
    }

    func schedule(_ delay: Int64, _ gateway: Int, _ event: ProcessEvent) {
        let life = gateways[gateway].run
        heap.push(.process(gateway: gateway, life: life, event), at: time + max(0, delay))
    }
}
