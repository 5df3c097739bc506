import Environment
import Uploads

/// Options of a history besides its seed. The seed draws each value that is `nil`.
package struct RunOptions: Hashable, Sendable {
    package var gateways: Int?
    /// Length of the fault phase in simulated seconds.
    package var seconds: Int64?
    /// Interval between readings, as a multiple of the shortest one.
    package var pace: Int64?
    /// Excluded fault kinds.
    package var without = FaultSet()
    /// If set, only these fault kinds occur.
    package var only: FaultSet?
    package var bug: PlantedBug?
    /// Run all checks after every step, not every few seconds. This is slower, and finds the exact step of a failure.
    package var checksEveryStep = false
    /// Record the operations of every disk: see ``PowerLoss``.
    var records = false

    package init() {}
}

/// The plan of one history: its site and its fault kinds. All of it is drawn from the seed before the history begins.
package struct Scenario: Sendable {
    /// One sink that all gateways share.
    struct SinkPlan: Sendable {
        let name: String
        let isRequired: Bool
        let settings: UploadSettings
    }

    let seed: UInt64
    var gateways: Int
    var seconds: Int64
    var faults: FaultSet
    /// Number of gateways that store each log, at most `gateways`.
    var replicas: Int
    var sinks: [SinkPlan]
    var ending: Ending
    /// Number of gateways that must store a reading before it is acknowledged.
    var acks: Int
    /// The first gateways, up to this number, have a node id in their configuration. The others draw and store one.
    var configuredNodes: Int
    /// Readings per chunk, on every gateway and for every sink.
    var chunkReadings: Int
    /// Readings that a gateway requests from a peer at once.
    var pieceReadings: Int
    /// Segments of each gateway's ring.
    var segments: [Int]
    var accountReadings: Int
    var accountSeconds: Int64
    /// Interval between readings, as a multiple of the shortest one. At 1 a gateway gets some 50 readings a second,
    /// where a real site has one or two.
    var pace: Int64
    /// Further factor for ``pace``, by gateway.
    var paceFactors: [Int64]
    /// The beginning of ``FaultKind/longOutage`` in simulated nanoseconds.
    var outageStart: Int64 = 0
    /// Factor by which faults are rarer than in the worst case.
    var faultIntervalFactor: Int64
    /// What the first sink refuses; `nil` if it accepts whatever the others do.
    var receiver: ReceiverRules?
    var requestLimit: RequestLimit?

    package init(seed: UInt64, options: RunOptions = RunOptions()) {
        var random = Streams(seed: seed).configuration
        self.seed = seed
        let drawnGateways = random.pick([1, 1, 1, 2, 3, 3, 4, 5, 5, 7, 9])
        gateways = max(1, options.gateways ?? drawnGateways)
        let drawnSeconds = random.pick([15, 30, 30, 60, 120] as [Int64])
        seconds = options.seconds ?? drawnSeconds
        faults = FaultSet()
        replicas = gateways <= 5 ? gateways : 3
        segments = []
        paceFactors = Array(repeating: 1, count: gateways)
        sinks = []
        chunkReadings = random.pick([8, 32, 128])
        pieceReadings = random.pick([64, 256, 1024])
        if gateways > 2, random.isOne(in: 4) { replicas = 2 }
        ending = random.pick(Ending.allCases)
        acks = random.isOne(in: 3) ? 2 : 1
        configuredNodes = random.isOne(in: 3) ? gateways / 2 : gateways
        for index in 0..<Int(random.draw(1, 3)) {
            var settings = UploadSettings()
            settings.chunkReadings = chunkReadings
            settings.chunksInFlight = Int(random.draw(1, 4))
            let isRequired = index == 0 ? !random.isOne(in: 5) : random.isOne(in: 2)
            sinks.append(SinkPlan(name: "sink\(index)", isRequired: isRequired, settings: settings))
        }
        accountReadings = random.pick([16, 200, 8192])
        accountSeconds = random.draw(1, 20)
        let drawnPace = random.pick([1, 5, 20, 50] as [Int64])
        pace = options.pace ?? drawnPace
        faultIntervalFactor = random.pick([1, 1, 3, 10])
        let sizes = [10, 12, 16, 24]
        // Always nine draws, so that the same seed with fewer gateways gets the same faults.
        let drawnSegments = (0..<9).map { _ in random.pick(sizes) }
        segments = (0..<gateways).map { drawnSegments[$0 % 9] }
        faults = FaultAtlas.draw(gateways: gateways, using: &random)
        if let only = options.only { faults = only }
        if options.only == nil { options.bug?.prepare(&self) }
        for kind in options.without.kinds { faults.remove(kind) }
        var outage = Streams(seed: seed).faults[FaultKind.longOutage.rawValue]
        planLongOutage(options, using: &outage)
        drawReceiver(options)
        if receiver == nil { drawRequestLimit(options) }
        crowdRings()

        if faults.contains(.reload) {
            sinks.append(SinkPlan(name: "sink\(sinks.count)", isRequired: false, settings: sinks[0].settings))
        }
    }

    mutating func requireFirstSink() {
        sinks[0] = SinkPlan(name: sinks[0].name, isRequired: true, settings: sinks[0].settings)
    }

    /// Sinks that must have a reading before it may leave a ring, a bit for each; 0 if no sink is required.
    var requiredSinks: UInt8 {
        sinks.indices.reduce(0) { sinks[$1].isRequired ? $0 | 1 << UInt8($1) : $0 }
    }
}
