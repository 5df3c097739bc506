import Environment
import LogFormat
import Model
import SharedFeeds

/// Gateways whose state and messages reach each other at once. The test decides which gateway receives which message
/// of the broker, and when.
struct BrokerCluster {
    static let plugs = RouteID(1)
    static let pumps = RouteID(2)

    private(set) var brokers: [SharedBroker]
    /// The messages that each gateway has processed.
    private(set) var processed: [[Int]]
    /// The messages that each gateway was told to take over.
    private(set) var takenOver: [[SharedMessage]]
    private var lastTakeover: [Int: (batch: BatchID, messages: [SharedMessage])] = [:]
    private(set) var now = MonotonicInstant(nanoseconds: 1_000_000_000)
    private var pages: [[UInt64: [[UInt8]]]]
    private var heardPages: [[UInt64: [[UInt8]]]]
    private var events: [(to: Int, event: SharedBrokerEvent)] = []
    /// What each gateway has in its ring.
    private var rings: [Int: StampUpdate] = [:]
    private var dead: Set<Int> = []
    private var strangers: Set<Int>
    /// These gateways get no event, as if their process were suspended. What others send them is lost.
    var hanging: Set<Int> = [] { didSet { sendViews() } }
    /// These gateways have lost their power, and the others have not noticed yet.
    var unplugged: Set<Int> = []
    /// Batches of these gateways do not become durable.
    var hungDisks: Set<Int> = []
    /// Events between gateways wait while this is set.
    var isHeld = false { didSet { deliver() } }
    /// The others see no new announcements of these gateways.
    var unheard: Set<Int> = [] {
        didSet {
            sendViews()
            deliver()
        }
    }

    static func location(_ host: String, tls: Bool = false) -> BrokerLocation {
        BrokerLocation(id: BrokerID(host: host, port: 1883), text: host, port: 1883, usesTLS: tls)
    }

    static func node(_ index: Int) -> NodeID { NodeID(high: 1, low: UInt64(index)) }

    init(_ count: Int) { self.init(Array(repeating: Self.location("broker"), count: count)) }

    /// All gateways read the plugs, and have handed over.
    ///
    /// - Parameter strangers: Gateways that have found no other until ``meet()``.
    init(_ locations: [BrokerLocation], strangers: Set<Int> = []) {
        self.strangers = strangers
        brokers = locations.enumerated().map {
            SharedBroker(location: $1, node: Self.node($0), reporter: UInt64($0) + 1)
        }
        processed = locations.map { _ in [] }
        takenOver = locations.map { _ in [] }
        pages = locations.map { _ in [:] }
        heardPages = pages
        for index in brokers.indices {
            step(index, .routes([Self.plugs]))
            step(index, .located(locations[index]))
            step(index, .linkUp(epoch: 100 * UInt64(index + 1), hasSession: false))
        }
        run(15_000)
    }

    /// Each gateway has had the first stamped message of each topic.
    static func stamped(_ count: Int) -> BrokerCluster {
        var cluster = BrokerCluster(count)
        for index in 0..<count { cluster.step(index, .granted([plugs])) }
        for index in 0..<count { cluster.receiveStamped([1], at: index) }
        cluster.run(1000)
        return cluster
    }

    /// The number of times that each message was processed.
    var copies: [Int: Int] { Dictionary(processed.joined().map { ($0, 1) }, uniquingKeysWith: +) }

    mutating func step(_ index: Int, _ event: SharedBrokerEvent) {
        perform(index, event)
        deliver()
    }

    mutating func run(_ milliseconds: Int) {
        for _ in 0..<milliseconds / 50 {
            now = now.advanced(by: .milliseconds(50))
            for index in brokers.indices where brokers[index].wake.map({ $0 <= now }) ?? false { step(index, .tick) }
        }
    }

    /// What the gateway would store of its last takeover, if the turn of that came only now.
    mutating func dequeue(at index: Int) -> (batch: BatchID, messages: [SharedMessage])? {
        guard let (batch, messages) = lastTakeover[index] else { return nil }
        return (batch, brokers[index].dequeue(batch, messages, now: now))
    }

    mutating func kill(_ index: Int) {
        dead.insert(index)
        sendViews()
        deliver()
    }

    /// Starts a new process, and returns when it has found its peers.
    mutating func restart(_ index: Int, routes: [RouteID] = [plugs], hasSession: Bool = true) {
        kill(index)
        let number = UInt64(now.nanoseconds) + UInt64(index)
        brokers[index] = SharedBroker(
            location: brokers[index].location, node: Self.node(index), reporter: number,
            saved: rings[index] ?? StampUpdate())
        pages[index] = [:]
        dead.remove(index)
        step(index, .routes(routes))
        step(index, .located(brokers[index].location))
        step(index, .linkUp(epoch: number, hasSession: hasSession))
        run(15_000)
    }

    private mutating func save(_ update: StampUpdate, at index: Int) {
        var ring = rings[index] ?? StampUpdate()
        ring.merged.formUnion(update.merged)
        ring.subscription = update.subscription ?? ring.subscription
        ring.losses = update.losses ?? ring.losses
        ring.routes = update.routes ?? ring.routes
        rings[index] = ring
    }

    private mutating func store(_ messages: [SharedMessage], at index: Int) {
        processed[index] += messages.map { $0.payload(as: Int.self) }
        rings[index, default: StampUpdate()].merged.formUnion(StampSet(messages.compactMap(\.mark)))
    }

    /// The gateway and the others lose each other until ``meet()``.
    mutating func separate(_ index: Int) {
        strangers = [index]
        sendViews()
        deliver()
    }

    /// The gateways find each other only from now on.
    mutating func meet() {
        strangers = []
        sendViews()
        deliver()
    }

    /// Gives the gateway one message on a topic of its own for each number.
    mutating func receive(
        _ numbers: Range<Int>, on route: RouteID = plugs, at index: Int, arrival: MonotonicInstant? = nil,
        qos: UInt8 = 0, isQueued: Bool = false
    ) {
        let messages = numbers.map {
            SharedMessage(
                route: route, topic: UInt64($0), hash: UInt64($0), bytes: 9, arrival: arrival ?? now,
                messageID: qos == 0 ? 0 : UInt16($0 + 1),
                isRedelivery: false, isQueued: isQueued, payload: $0)
        }
        guard let (decisions, batch) = brokers[index].admit(messages, now: now) else {
            preconditionFailure("the messages must wait")
        }
        processed[index] += zip(numbers, decisions).filter { $1 == .process }.map(\.0)
        if let batch { step(index, .durable(batch)) }
    }

    /// Gives the gateway stamped messages with these numbers, on each of the topics. Their payload is
    /// `topic * 1000 + number`.
    mutating func receiveStamped(
        _ numbers: some Sequence<Int>, topics: Range<Int> = 0..<12, on route: RouteID = plugs, at index: Int,
        qos: UInt8 = 1,
        isQueued: Bool = false, birth: UInt64 = 0, run: UInt64 = 1, time: UnixTime = UnixTime(0)
    ) {
        let messages = numbers.flatMap { number in
            topics.map { topic in
                let stamp = BrokerStamp(
                    run: run, birth: birth + UInt64(topic), number: UInt64(number), time: time,
                    uptime: now.nanoseconds / 1_000_000, boot: 1)
                return SharedMessage(
                    route: route, topic: UInt64(topic), hash: 1, bytes: 9, arrival: now, messageID: UInt16(qos),
                    isRedelivery: false,
                    isQueued: isQueued, stamp: stamp, payload: topic * 1000 + number)
            }
        }
        guard
            let (decisions, batch) = brokers[index].admit(
                messages, usesStamps: brokers[index].usesStamps == true, now: now)
        else {
            preconditionFailure("the messages must wait")
        }
        store(zip(messages, decisions).filter { $1 == .process }.map(\.0), at: index)
        if let batch, !hungDisks.contains(index) { step(index, .durable(batch)) }
    }

    private mutating func perform(_ index: Int, _ event: SharedBrokerEvent) {
        guard !dead.contains(index), !hanging.contains(index), !unplugged.contains(index) else { return }
        for directive in brokers[index].step(event, now: now) {
            switch directive {
            case .publish(let key, let new):
                pages[index][key] = new
                sendViews()
            case .send(let bytes, let node): events.append((Int(node.low), .message(bytes, from: Self.node(index))))
            case .save(let update): save(update, at: index)
            case .sessionLost: break
            case .process(let batch, let messages):
                store(messages, at: index)
                takenOver[index] += messages
                lastTakeover[index] = (batch, messages)
                if !hungDisks.contains(index) { events.append((index, .durable(batch))) }
            }
        }
    }

    private mutating func sendViews() {
        for index in brokers.indices where !unheard.contains(index) && !strangers.contains(index) {
            heardPages[index] = pages[index]
        }
        for index in brokers.indices {
            let others = brokers.indices.filter { $0 != index && strangers.isDisjoint(with: [$0, index]) }
            let all = others.flatMap { other in
                heardPages[other].sorted { $0.key < $1.key }.flatMap { key, list in
                    list.map { BrokerPage(key: key, node: Self.node(other), bytes: $0) }
                }
            }
            let present = others.filter { !dead.contains($0) && !hanging.contains($0) }.map(Self.node)
            events.append((index, .cluster(own: Self.node(index), present: present, pages: all)))
        }
    }

    private mutating func deliver() {
        while !isHeld, !events.isEmpty {
            let (index, event) = events.removeFirst()
            perform(index, event)
        }
    }
}
