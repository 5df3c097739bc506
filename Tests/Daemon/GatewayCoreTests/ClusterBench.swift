import DiskSimulator
import Environment
import LogFormat
import Membership
import Model
import Replication
import RingLog
import Simulator
import Uploads

@testable import GatewayCore

/// Several complete gateways on a network without losses, for small scenarios. Every action takes a few milliseconds.
final class ClusterBench {
    enum SimulatedEvent {
        case event(Int, life: Int, GatewayEvent)
        case tick(Int, life: Int, number: Int)
        case write(Int, life: Int, WritePlan)
        case send(Int, life: Int, SendRequest, SendSource)
    }

    final class BenchGateway {
        var disk: SimulatedDisk
        var core: GatewayCore?
        var blocks = BlockCache()
        var life = 0
        var wake = 0
        var settled: [Ticket] = []
        var keys: KeyState?
        var peersWithPrimaryKey: [PeerAddress] = []
        var address: PeerAddress

        init(disk: SimulatedDisk, address: PeerAddress) {
            self.disk = disk
            self.address = address
        }
    }

    static let millisecond: Int64 = 1_000_000
    static let second: Int64 = 1_000_000_000

    var time: Int64 = 0
    var heap = EventHeap<SimulatedEvent>()
    var boxes: [BenchGateway] = []
    var random = SeededRandom(seed: 11)
    /// Gateways that reach the sink.
    var reachesSink: Set<Int> = []
    /// All readings that were sent to the sink, duplicates included.
    var sent: [LogID: [UInt64]] = [:]
    var reports: [String] = []
    /// Gateways with wrong receipts, as if bits changed in memory between the disk and the digest.
    var wrongReceipts: Set<Int> = []
    var acks = 1
    /// `true` if the sink is a required one.
    var requiresSink = true
    var datagrams = 0
    /// By the index of a gateway, the one whose messages do not reach it.
    var unheard: [Int: Int] = [:]
    /// Gateways whose writes do not return.
    var hungDisks: Set<Int> = []
    /// Gateways that start without the sink.
    var lacksSink: Set<Int> = []
    private let retention: RingOptions.Retention
    /// `true` if each gateway has the first one as its seed.
    private let isSeeded: Bool
    /// Changes the setup of some gateways.
    private let alter: (Int, inout ClusterSetup) -> Void
    /// Change the messages of some gateways, as a later version may.
    var alterations: [Int: ([UInt8]) -> [UInt8]] = [:]
    /// Messages for queries, by the index of the gateway.
    var queryNews: [Int: [QueryNews]] = [:]
    private var nextTicket: UInt64 = 0

    init(
        gateways: Int, acks: Int = 1, requiresSink: Bool = true, segments: Int = 24, segmentsOf: [Int: Int] = [:],
        retention: RingOptions.Retention = .dropOldest, isSeeded: Bool = true, lacksSink: Set<Int> = [],
        alter: @escaping (Int, inout ClusterSetup) -> Void = { _, _ in }
    ) throws {
        self.alter = alter
        self.acks = acks
        self.requiresSink = requiresSink
        self.retention = retention
        self.isSeeded = isSeeded
        self.lacksSink = lacksSink
        for index in 0..<gateways {
            let disk = SimulatedDisk(size: segmentsOf[index, default: segments] * 64 << 10)
            boxes.append(BenchGateway(disk: disk, address: Self.address(index)))
            reachesSink.insert(index)
            try start(index)
        }
    }

    static func node(_ index: Int) -> NodeID { NodeID(high: 7, low: UInt64(index)) }
    private static func address(_ index: Int) -> PeerAddress { PeerAddress("g\(index)")! }

    var now: MonotonicInstant { MonotonicInstant(nanoseconds: time) }

    /// - Parameter node: The node id of the gateway; its own by default.
    func start(_ index: Int, as node: NodeID? = nil) throws {
        var options = RingOptions()
        options.geometry = Geometry(segmentBytes: 64 << 10, blockBytes: 16 << 10)
        options.pendingBytes = 256 << 10
        options.retention = retention
        let box = boxes[index]
        let ring = try RingLog.open(disk: box.disk, options: options, using: &random).ring
        var setup = ClusterSetup(
            node: node ?? Self.node(index), name: "gateway \(index)", address: box.address,
            seeds: isSeeded ? [Self.address(0)] : [],
            sinks: lacksSink.contains(index) ? [] : [SinkID(99)])
        setup.acks = acks
        setup.coordinator.chunkReadings = 32
        alter(index, &setup)
        box.life += 1
        let (core, directives) = GatewayCore.resume(
            ring: ring, disk: box.disk, sinks: lacksSink.contains(index) ? [] : [sink],
            settings: GatewayCore.Settings(), random: SeededRandom(seed: random.next()), cluster: setup, now: now)
        box.core = core
        act(directives, index)
    }

    private var sink: GatewayCore.SinkSetup {
        var upload = UploadSettings()
        // One receipt for each chunk.
        upload.smallestWindow = 32
        upload.chunkReadings = 32
        upload.backOffCap = .seconds(4)
        return .init(name: "cloud", isRequired: requiresSink, settings: upload)
    }

    /// Gives the sink to a gateway that has lacked it, by a restart or by a reload.
    func addSink(_ index: Int, restarts: Bool) throws {
        lacksSink.remove(index)
        guard restarts else { return step(.sinkAdded(sink, SinkID(99)), index) }
        kill(index)
        try start(index)
    }

    /// Gives the gateway a seed.
    func tell(_ index: Int, seed: Int) {
        step(.seeds([boxes[seed].address]), index)
    }

    /// Changes the gateway's address. The old one does not answer.
    func move(_ index: Int, to address: PeerAddress) {
        boxes[index].address = address
        step(.moved(address), index)
    }

    func kill(_ index: Int) {
        boxes[index].core = nil
        boxes[index].life += 1
        boxes[index].disk = boxes[index].disk.afterKill()
    }

    /// Three gateways that have found each other. Then the last one starts with a copy of the first one's card, and so
    /// with its node id.
    static func withClone(acks: Int = 1) throws -> ClusterBench {
        let cluster = try ClusterBench(gateways: 3, acks: acks)
        cluster.reachesSink = []
        cluster.run(seconds: 10)
        cluster.feed(0, 30)
        cluster.run(seconds: 5)
        cluster.kill(2)
        cluster.boxes[2].disk = cluster.boxes[0].disk.afterKill()
        cluster.run(seconds: 1)
        try cluster.start(2, as: node(0))
        return cluster
    }

    /// Three gateways that do not reach the sink. The first has stored 500 readings in the last ten seconds.
    static func withBacklog(wrongReceipts: Set<Int> = []) throws -> ClusterBench {
        let cluster = try ClusterBench(gateways: 3)
        cluster.reachesSink = []
        cluster.wrongReceipts = wrongReceipts
        cluster.run(seconds: 10)
        for _ in 0..<10 {
            cluster.feed(0, 50)
            cluster.run(seconds: 1)
        }
        return cluster
    }

    /// Submits `count` readings, to be committed at once, and returns their ticket.
    ///
    /// - Parameters:
    ///   - bytes: The length of each reading's text. Without it, readings are numbers, which need almost no space.
    ///   - isDated: `true` if the gateway's clock is synchronized.
    @discardableResult
    func feed(_ index: Int, _ count: Int, bytes: Int? = nil, isDated: Bool = true) -> Ticket {
        nextTicket += 1
        let ticket = Ticket(nextTicket)
        let readings = (0..<count).map { place in
            Reading(
                series: Series(device: DeviceID("d\(index)"), metric: "value"),
                timestamp: Timestamp(
                    boot: BootID(high: 1, low: UInt64(index)), uptime: Microseconds(time / 1000),
                    wallOffset: Microseconds(1_763_700_000_000_000), isTrusted: isDated),
                value: bytes.map { .text(text($0)) } ?? .number(Double(nextTicket * 1000 + UInt64(place))))
        }
        step(.submitted(Submission(entries: [Entry(readings)], window: .zero, ticket: ticket)), index)
        return ticket
    }

    private func text(_ bytes: Int) -> String {
        String(decoding: (0..<bytes).map { _ in UInt8.random(in: 97...122, using: &random) }, as: UTF8.self)
    }

    func run(seconds: Double) {
        let end = time + Int64(seconds * Double(Self.second))
        while let at = heap.nextAt, at <= end, let (_, happening) = heap.pop() {
            time = max(time, at)
            happen(happening)
        }
        time = end
    }

    private func happen(_ happening: SimulatedEvent) {
        switch happening {
        case .event(let index, let life, let event):
            if boxes[index].life == life { step(event, index) }
        case .tick(let index, let life, let number):
            if boxes[index].life == life, boxes[index].wake == number { step(.tick, index) }
        case .write(let index, let life, let plan):
            guard boxes[index].life == life else { return }
            if hungDisks.contains(index) { return later(100, happening) }
            step(.written(plan.id, plan.perform(on: boxes[index].disk)), index)
        case .send(let index, let life, let request, let source):
            guard boxes[index].life == life else { return }
            deliver(request, source, index)
        }
    }

    private func deliver(_ request: SendRequest, _ source: SendSource, _ index: Int) {
        guard reachesSink.contains(index) else {
            return step(.sent(sink: 0, request.id, .unavailable(reason: "cut off", retryAfter: nil)), index)
        }
        var readings = source.perform(on: boxes[index].disk, cache: &boxes[index].blocks).readings
        sent[request.log, default: []] += readings.map(\.offset.rawValue)
        if wrongReceipts.contains(index) {
            readings = readings.map {
                let (series, timestamp) = ($0.reading.series, $0.reading.timestamp)
                let reading = Reading(series: series, timestamp: timestamp, value: .number(-1))
                return StoredReading(log: $0.log, offset: $0.offset, reading: reading)
            }
        }
        step(.sent(sink: 0, request.id, .accepted, BatchDevices(readings)), index)
    }

    func step(_ event: GatewayEvent, _ index: Int) {
        act(boxes[index].core?.step(event, now: now) ?? [], index)
    }

    private func later(_ milliseconds: Int64, _ happening: SimulatedEvent) {
        heap.push(happening, at: time + milliseconds * Self.millisecond)
    }

    private func act(_ directives: [GatewayDirective], _ index: Int) {
        let box = boxes[index]
        for directive in directives {
            switch directive {
            case .write(let plan): later(5, .write(index, life: box.life, plan))
            case .maintain(let plan):
                later(5, .event(index, life: box.life, .maintained(plan.perform(on: box.disk))))
            case .tally(let plan): later(5, .event(index, life: box.life, .tallied(plan.perform(on: box.disk))))
            case .read(let work):
                later(5, .event(index, life: box.life, .readCompleted(work.perform(on: box.disk, cache: &box.blocks))))
            case .acknowledge(let tickets): box.settled += tickets
            case .stored, .observed, .notStored: break
            case .left: kill(index)
            case .storeKeys(let keys, let version):
                later(5, .event(index, life: box.life, .keysStored(version: version, failure: nil)))
                box.keys = keys
            case .peersWithPrimaryKey(let peers): box.peersWithPrimaryKey = peers
            case .brokers: break
            case .query(let news): queryNews[index, default: []].append(news)
            case .send(_, let request, let source): later(5, .send(index, life: box.life, request, source))
            case .wake(let moment):
                box.wake += 1
                heap.push(.tick(index, life: box.life, number: box.wake), at: max(moment.nanoseconds, time))
            case .report(let report): reports.append("\(time / Self.millisecond) ms, gateway \(index): \(report.text)")
            case .datagram(let bytes, let peer):
                datagrams += 1
                let bytes = alterations[index]?(bytes) ?? bytes
                send(.datagram(bytes, from: box.address), to: peer, from: index)
            case .frame(let bytes, let peer):
                let bytes = alterations[index]?(bytes) ?? bytes
                send(.frame(bytes, from: box.address), to: peer, from: index)
            }
        }
    }

    private func send(_ event: GatewayEvent, to peer: PeerAddress, from index: Int) {
        guard let other = boxes.firstIndex(where: { $0.address == peer }), unheard[other] != index else { return }
        if boxes[other].core != nil {
            later(2, .event(other, life: boxes[other].life, event))
        } else if case .frame = event {
            later(2, .event(index, life: boxes[index].life, .unreachable(peer)))
        }
    }

    // MARK: State

    func core(_ index: Int) -> GatewayCore { boxes[index].core! }

    /// The current log of a gateway.
    func log(_ index: Int) -> LogID? { core(index).ring.currentLog }

    /// Readings of a log on a gateway's disk.
    func held(_ log: LogID, by index: Int) -> Int {
        core(index).ring.ranges(of: log).reduce(0) { $0 + $1.lowerBound.distance(to: $1.upperBound) }
    }
}
