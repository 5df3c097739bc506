import DiskSimulator
import Environment
import GatewayCore
import LogFormat
import Membership
import Model
import Replication
import RingLog
import Uploads

/// A site in one thread: whole gateways with simulated disks, clocks, networks, brokers and sinks.
/// One seed gives one history.
package final class World {
    package let scenario: Scenario
    let options: RunOptions
    let ringOptions: RingOptions
    var streams: Streams
    var heap = EventHeap<SimulatedEvent>()
    /// Simulated nanoseconds since the beginning.
    package internal(set) var time: Int64 = 0
    package internal(set) var trace = TraceHash()
    package internal(set) var failures: [Failure] = []
    /// Number of events so far.
    package internal(set) var events = 0
    /// How often each fault kind has occurred, by raw value.
    package internal(set) var coverage = [Int](repeating: 0, count: FaultKind.allCases.count)
    /// Receives the lines of the trace, if set.
    package var tracer: ((String) -> Void)?

    var gateways: [SimulatedGateway] = []
    var sinks: [SharedSink]
    var uplink = Uplink()
    var requestLimit: RequestLimit?
    var network: Network
    /// `nil` unless the gateways read a common broker.
    var site: SharedSite?
    /// `nil` unless the gateways run a plant, which is then their only load, and has all the faults.
    let plant: PlantSite?
    /// Index of the gateway at each address.
    let places: [PeerAddress: Int]
    let addresses: [PeerAddress]
    /// Number of calls of ``isTurn(_:)``.
    var tampered = 0
    /// Number of partitions so far.
    var splits = 0
    let reference: ReferenceModel
    var networkTroubles = Troubles()
    private var nextDeadlineCheck: Int64 = 0
    var nextTicket: UInt64 = 0
    var isHealed = false
    var healedAt: Int64 = 0
    /// The required sinks, a bit for each; 0 if there are none. A reading that all of them have may leave a ring.
    let requiredSinks: UInt8

    package convenience init(seed: UInt64, options: RunOptions = RunOptions()) {
        self.init(Scenario(seed: seed, options: options), options: options, plant: nil)
    }

    init(_ scenario: Scenario, options: RunOptions, plant: PlantSite?) {
        self.options = options
        self.scenario = scenario
        self.plant = plant
        streams = Streams(seed: scenario.seed)
        var ringOptions = RingOptions()
        ringOptions.geometry = Geometry(segmentBytes: 64 << 10, blockBytes: 16 << 10)
        // Half of it must hold the largest chunk from a peer.
        ringOptions.pendingBytes = scenario.gateways > 1 ? 512 << 10 : 64 << 10
        ringOptions.backgroundBytes = 32 << 10
        // Recorded histories check that the latest messages are recognized, which is certain for a quarter of these.
        ringOptions.marksKept = options.records ? 1024 : 256
        ringOptions.retention = scenario.retention
        self.ringOptions = ringOptions
        sinks = scenario.sinks.map { SharedSink(plan: $0) }
        requestLimit = scenario.requestLimit
        requiredSinks = scenario.requiredSinks
        reference = ReferenceModel(sinks: sinks.count)
        network = Network(size: scenario.gateways)
        addresses = (0..<scenario.gateways).map { Self.address(of: $0) }
        places = Dictionary(uniqueKeysWithValues: zip(addresses, 0...))
        drawConditions()
        for index in 0..<scenario.gateways {
            let size = scenario.segments[index] * ringOptions.geometry.segmentBytes
            let gateway = SimulatedGateway(index: index, disk: SimulatedDisk(size: size), sinks: sinks.count)
            if scenario.faults.contains(.clockDrift) {
                gateway.clock.driftPPM = streams.clocks.draw(-200, 200)
                countFault(.clockDrift)
            }
            if index < scenario.configuredNodes { gateway.configuredNode = NodeID(using: &streams.cores) }
            drawBrokers(of: gateway)
            if let plant {
                gateway.sources = []
                gateway.clock.firstWall = plant.firstWall
            }
            if options.records { gateway.recording = Recording(of: gateway.disk, options: ringOptions) }
            gateways.append(gateway)
            heap.push(.start(index), at: streams.processes.draw(0, 2) * SimulatedTime.second)
            for source in gateway.sources.indices {
                heap.push(.feed(gateway: index, source: source), at: SimulatedTime.second)
            }
        }
        setUpSharedSite()
        postponeMeeting()
        for kind in scenario.faults.kinds where site != nil || !FaultSet.sharing.contains(kind) { plan(kind) }
    }

    /// Performs the next event.
    func performNextEvent() {
        guard let (at, payload) = heap.pop() else { return }
        time = max(time, at)
        events += 1
        trace.note(UInt64(bitPattern: at))
        if time >= nextDeadlineCheck {
            nextDeadlineCheck = time + Self.troubleInterval
            checkDeadlines()
        }
        perform(payload)
    }

    private func perform(_ happening: SimulatedEvent) {
        switch happening {
        case .process(let index, let life, let event): deliver(event, to: gateways[index], life: life)
        case .start(let index): start(gateways[index])
        case .feed(let index, let source): feed(gateways[index], source)
        case .siteBurst: if let site { publishBurst(site) }
        case .siteMessage(let sensor): if let site { publish(sensor: sensor, site) }
        case .arrival(let shipment): arrive(shipment)
        case .datagram(let bytes, let sender, let receiver): arrive(bytes, from: sender, to: receiver)
        case .frame(let frame): arrive(frame)
        case .fault(let kind): inject(kind)
        case .plant: if let plant { advance(plant) }
        case .faultEnd(let relief): endFault(relief)
        case .leaving(let index, let life): goOnLeaving(gateways[index], life: life)
        }
    }

    func schedule(_ delay: Int64, _ happening: SimulatedEvent) { heap.push(happening, at: time + max(0, delay)) }

    func schedule(_ delay: Int64, _ gateway: SimulatedGateway, _ event: ProcessEvent) {
        schedule(delay, .process(gateway: gateway.index, life: gateway.run, event))
    }

    func countFault(_ kind: FaultKind) { coverage[kind.rawValue] += 1 }

    func traceLine(_ text: @autoclosure () -> String) {
        guard let tracer else { return }
        tracer("\(SimulatedTime.text(time)) \(text())")
    }

    func fail(_ property: Property, _ gateway: SimulatedGateway? = nil, _ text: @autoclosure () -> String) {
        guard failures.count < 5, options.bug?.isLeftToLaterCheck(by: property) != true else { return }
        let failure = Failure(property: property, at: time, gateway: gateway?.index, text: text())
        failures.append(failure)
        traceLine("BROKEN \(failure)")
        if let gateway { sayState(gateway) }
    }

    /// Traces the state of a failing gateway: its ring and members, and the uploads and replication of all.
    private func sayState(_ gateway: SimulatedGateway) {
        guard tracer != nil, let core = gateway.core else { return }
        traceLine("ring: \(core.ring.statistics)")
        traceLine("\(core.ring)".prefix(30000).description)
        guard let cluster = core.cluster else { return }
        for member in cluster.membership.members { traceLine("knows \(member.node) as \(member.state)") }
        for other in gateways {
            guard let core = other.core, let cluster = core.cluster else { continue }
            traceLine("gateway \(other.index) is \(cluster.setup.node), ring: \(core.ring.statistics)")
            traceLine("uploads: \(cluster.coordinator)".replacing("LogAssignment(", with: "\nLogAssignment("))
            for sink in core.sinks {
                traceLine("machine: \(sink.machine)".replacing("LogUpload(", with: "\nLogUpload("))
            }
            for sink in cluster.setup.sinks.indices {
                for view in cluster.coordinator.overview(of: cluster.setup.sinks[sink], now: now(other)) {
                    traceLine(
                        "gateway \(other.index): \(view.pending) readings of \(view.log) pending at sink \(sink), uploading: \(view.isUploadedHere), "
                            + "waiting for: \(view.wait.map { "\($0)" } ?? "nothing")")
                }
            }
            traceLine(
                "replication of \(other.index): \(cluster.replicator)".replacing("LogState(", with: "\nLogState("))
        }
    }
}
