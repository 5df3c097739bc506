import Environment
import Model
import SharedFeeds

/// Several gateways that read one simulated broker, in simulated time. Processes die and restart, connections break,
/// and frames between gateways are delayed or lost. Disks and broker sessions persist.
struct FeedWorld {
    struct Message {
        let number: Int
        let topic: Int
        let hash: UInt64
    }

    /// One gateway, and its session at the broker.
    struct Gateway {
        var node: NodeID
        var feed: SharedFeed?
        /// `true` if `feed` is set. Reading `feed` itself would copy all of it.
        var isAlive = false
        var run = 0
        var isConnected = false
        /// Messages that the broker has for this gateway.
        var session: Set<Int> = []
        /// In `session`, sent on this connection and not acknowledged.
        var handed: Set<Int> = []
        /// In `session` and not sent on this connection, oldest first.
        var queue: ArraySlice<Int> = []
        /// Sent on this or an earlier connection.
        var sentBefore: Set<Int> = []
        /// Number of times that each message is on the gateway's disk.
        var durable: [Int: Int] = [:]
        var present: [NodeID] = []
        var entry: SharedFeedEntry?
        /// Version of `entry`. An older version is not delivered after a newer one.
        var version = 0
        /// The newest version received from each other gateway.
        var receivedVersions: [Int: Int] = [:]
        var wakesAt: Int64 = .max
        var nextArrival: Int64 = 0
        var hasSession = false
        /// The broker is still delivering queued messages.
        var catchesUp = false
    }

    enum Action {
        case load(every: Int64, until: Int64, topics: Int, values: Int?)
        case arrive(Int, at: Int, life: Int)
        case commit(BatchID, [Int], acknowledge: Bool, at: Int, life: Int)
        case frame([UInt8], from: Int, to: Int, lifeOfSender: Int)
        case entry(SharedFeedEntry?, version: Int, of: Int, to: Int)
        case presence(of: Int, isThere: Bool, to: Int, life: Int)
        case tick(Int)
        case kill(Int)
        case start(Int)
        case disconnect(Int)
        case connect(Int)
        case part(Int, Int)
        case heal
    }

    static let route = RouteID(77)
    var random: SeededRandom
    var time: Int64 = 1_000_000_000
    var gateways: [Gateway]
    var messages: [Message] = []
    /// Pairs of gateways that cannot reach each other.
    var partitions: Set<[Int]> = []
    /// Unacknowledged messages that the broker sends at most.
    var inFlight = 20
    /// Longest duration of a commit, in milliseconds.
    var longestCommit: Int64 = 40
    /// Longest delay of a frame between gateways, in milliseconds.
    var longestWay: Int64 = 150
    /// Frames that are lost, in percent. The sender is informed.
    var lossOfFrames = 0
    /// Gateways whose commits never end.
    var hung: Set<Int> = []
    /// Gateways that are connected, and to which the broker sends nothing.
    var deaf: Set<Int> = []
    /// By descending time: the last action is the next.
    private var agenda: [(at: Int64, action: Action)] = []
    private var lastFrameAt: [[Int]: Int64] = [:]

    static let millisecond: Int64 = 1_000_000

    init(_ count: Int, seed: UInt64) {
        random = SeededRandom(seed: seed)
        gateways = (0..<count).map { Gateway(node: NodeID(high: 1, low: UInt64($0 + 1))) }
    }

    var now: MonotonicInstant { MonotonicInstant(nanoseconds: time) }

    mutating func later(_ milliseconds: Int64, _ action: Action) {
        let at = time + milliseconds * Self.millisecond
        var (low, high) = (0, agenda.count)
        while low < high {
            let middle = (low + high) / 2
            if agenda[middle].at > at { low = middle + 1 } else { high = middle }
        }
        // Actions with the same time are performed in the order in which they were added.
        agenda.insert((at, action), at: low)
    }

    /// Advances the time by that many milliseconds.
    mutating func run(_ milliseconds: Int64) {
        let end = time + milliseconds * Self.millisecond
        while true {
            var (tick, nextTick) = (Int?.none, Int64.max)
            for index in 0..<gateways.count where gateways[index].isAlive && gateways[index].wakesAt < nextTick {
                (tick, nextTick) = (index, gateways[index].wakesAt)
            }
            let next = agenda.last?.at ?? .max
            guard min(next, nextTick) <= end else { break }
            if let tick, nextTick < next {
                time = max(time, nextTick)
                gateways[tick].wakesAt = .max
                step(tick, .tick)
            } else {
                let first = agenda.removeLast()
                time = max(time, first.at)
                perform(first.action)
            }
        }
        time = end
    }

    // MARK: Events

    private mutating func perform(_ action: Action) {
        switch action {
        case .load(let interval, let end, let topics, let values):
            guard time < end else { return }
            publish(messages.count % topics, values.map { messages.count / topics % $0 } ?? messages.count)
            later(interval, .load(every: interval, until: end, topics: topics, values: values))
        case .arrive(let number, let index, let life): arrive(number, at: index, life)
        case .commit(let id, let numbers, let acknowledge, let index, let life):
            guard gateways[index].run == life, gateways[index].isAlive, !hung.contains(index) else { return }
            for number in numbers {
                gateways[index].durable[number, default: 0] += 1
                if acknowledge { self.acknowledge(number, at: index) }
            }
            step(index, .durable(id))
        case .frame(let bytes, let sender, let receiver, _): deliver(bytes, from: sender, to: receiver)
        case .entry(let entry, let version, let index, let receiver):
            guard canReach(index, receiver) else {
                return later(500, .entry(entry, version: version, of: index, to: receiver))
            }
            guard version >= gateways[receiver].receivedVersions[index] ?? 0 else { return }
            gateways[receiver].receivedVersions[index] = version
            step(receiver, .entry(entry, of: gateways[index].node))
        case .presence(let index, let isThere, let receiver, let life):
            guard gateways[index].run == life || isThere else { return }
            setPresence(of: index, isThere, at: receiver)
        case .tick(let index): step(index, .tick)
        case .kill(let index): kill(index)
        case .start(let index): start(index)
        case .disconnect(let index): disconnect(index)
        case .connect(let index): connect(index)
        case .part(let one, let other): part(one, other)
        case .heal: heal()
        }
    }

    private mutating func publish(_ topic: Int, _ value: Int) {
        let number = messages.count
        let hash = UInt64(topic) &* 1_000_003 &+ UInt64(value) &* 0x9E37_79B9_7F4A_7C15
        messages.append(Message(number: number, topic: topic, hash: hash))
        for index in gateways.indices where !deaf.contains(index) {
            gateways[index].session.insert(number)
            guard gateways[index].isConnected else { continue }
            if gateways[index].queue.isEmpty, gateways[index].handed.isEmpty { gateways[index].catchesUp = false }
            gateways[index].queue.append(number)
            send(to: index)
        }
    }

    /// Messages arrive in order.
    private mutating func send(to index: Int) {
        while gateways[index].handed.count < inFlight, let number = gateways[index].queue.popFirst() {
            gateways[index].handed.insert(number)
            let at = max(
                gateways[index].nextArrival, time + Int64.random(in: 1...10, using: &random) * Self.millisecond)
            gateways[index].nextArrival = at
            later((at - time) / Self.millisecond, .arrive(number, at: index, life: gateways[index].run))
        }
    }

    private mutating func arrive(_ number: Int, at index: Int, _ life: Int) {
        guard gateways[index].run == life, gateways[index].isConnected, gateways[index].handed.contains(number),
            gateways[index].isAlive
        else { return }
        let isRedelivery = !gateways[index].sentBefore.insert(number).inserted
        // The ring detects messages that it has stored.
        if isRedelivery, gateways[index].durable[number] != nil { return acknowledge(number, at: index) }
        let message = messages[number]
        let shared = SharedMessage(
            route: Self.route, topic: UInt64(message.topic), hash: message.hash, bytes: 40, arrival: now,
            messageID: UInt16(number % 60_000 + 1), isRedelivery: isRedelivery,
            isQueued: gateways[index].catchesUp, payload: number)
        let moment = now
        guard let (decisions, taken) = gateways[index].feed?.admit([shared], now: moment) else {
            gateways[index].sentBefore.remove(number)
            if isRedelivery { gateways[index].sentBefore.insert(number) }
            return later(100, .arrive(number, at: index, life: life))
        }
        readWake(index)
        if decisions == [.process], let taken { commit(taken, [number], acknowledge: true, at: index) }
        if decisions != [.process] { acknowledge(number, at: index) }
    }

    private mutating func commit(_ id: BatchID, _ numbers: [Int], acknowledge: Bool, at index: Int) {
        let wait = Int64.random(in: 1...longestCommit, using: &random)
        later(wait, .commit(id, numbers, acknowledge: acknowledge, at: index, life: gateways[index].run))
    }

    private mutating func acknowledge(_ number: Int, at index: Int) {
        guard gateways[index].isConnected else { return }
        gateways[index].session.remove(number)
        gateways[index].handed.remove(number)
        send(to: index)
    }

    mutating func step(_ index: Int, _ event: SharedFeedEvent) {
        guard gateways[index].isAlive else { return }
        let moment = now
        for directive in gateways[index].feed?.step(event, now: moment) ?? [] {
            switch directive {
            case .announce(let entry):
                gateways[index].entry = entry
                gateways[index].version += 1
                for other in gateways.indices where other != index {
                    sendEntry(of: index, to: other, within: 50...500)
                }
            case .frame(let bytes, let node):
                guard let other = gateways.firstIndex(where: { $0.node == node }) else { continue }
                // In order, as on a stream.
                let pair = [index, other]
                let at = max(
                    lastFrameAt[pair] ?? 0, time + Int64.random(in: 1...longestWay, using: &random) * Self.millisecond)
                lastFrameAt[pair] = at
                let wait = (at - time) / Self.millisecond
                if Int.random(in: 1...100, using: &random) <= lossOfFrames {
                    step(index, .lost(node))
                } else {
                    later(wait, .frame(bytes, from: index, to: other, lifeOfSender: gateways[index].run))
                }
            case .process(let id, let taken):
                commit(id, taken.map { $0.payload(as: Int.self) }, acknowledge: false, at: index)
            }
        }
        readWake(index)
    }

    private mutating func readWake(_ index: Int) {
        gateways[index].wakesAt = gateways[index].feed?.wake?.nanoseconds ?? .max
        precondition(gateways[index].wakesAt >= time, "a wake in the past at \(index)")
    }

    private mutating func deliver(_ bytes: [UInt8], from sender: Int, to receiver: Int) {
        guard gateways[receiver].isAlive, canReach(sender, receiver) else {
            return step(sender, .lost(gateways[receiver].node))
        }
        step(receiver, .frame(bytes, from: gateways[sender].node))
    }

    private func canReach(_ one: Int, _ other: Int) -> Bool {
        !partitions.contains([min(one, other), max(one, other)])
    }

    // MARK: Processes and connections

    private mutating func setPresence(of index: Int, _ isThere: Bool, at receiver: Int) {
        let node = gateways[index].node
        gateways[receiver].present.removeAll { $0 == node }
        if isThere { gateways[receiver].present.append(node) }
        step(receiver, .members(own: gateways[receiver].node, present: gateways[receiver].present.sorted()))
    }

    private mutating func kill(_ index: Int) {
        guard gateways[index].isAlive else { return }
        disconnect(index, notifies: false)
        gateways[index].feed = nil
        gateways[index].isAlive = false
        gateways[index].run += 1
        gateways[index].present = []
        for other in gateways.indices where other != index {
            let wait = Int64.random(in: 4000...12_000, using: &random)
            later(wait, .presence(of: index, isThere: false, to: other, life: gateways[index].run))
        }
    }

    /// Gives a dead gateway a new node id. Its session at the broker stays.
    ///
    /// - Parameter isRecognized: `false` if the others take it for another board.
    mutating func replaceCard(of index: Int, isRecognized: Bool) {
        let former = gateways[index].node
        for other in gateways.indices where other != index { setPresence(of: index, false, at: other) }
        gateways[index].node = NodeID(high: 2, low: former.low)
        for other in gateways.indices where isRecognized { step(other, .twins([[former, gateways[index].node]])) }
    }

    private mutating func start(_ index: Int) {
        guard !gateways[index].isAlive else { return }
        gateways[index].run += 1
        gateways[index].entry = nil
        gateways[index].version += 1
        gateways[index].receivedVersions = [:]
        gateways[index].feed = SharedFeed(node: gateways[index].node, reporter: random.next())
        gateways[index].isAlive = true
        step(index, .routes([Self.route]))
        for other in gateways.indices where other != index && gateways[other].isAlive && canReach(index, other) {
            later(Int64.random(in: 100...1500, using: &random), .presence(of: other, isThere: true, to: index, life: 0))
            sendEntry(of: other, to: index, within: 500...2500)
            // The announcement of the new process replaces that of the old one.
            later(Int64.random(in: 100...1000, using: &random), .presence(of: index, isThere: true, to: other, life: 0))
            sendEntry(of: index, to: other, within: 200...1500)
        }
        // The cluster keeps the last announcement of a dead gateway.
        for other in gateways.indices where !gateways[other].isAlive && gateways.count(where: \.isAlive) > 1 {
            sendEntry(of: other, to: index, within: 500...2500)
        }
        connect(index)
    }

    private mutating func sendEntry(of index: Int, to other: Int, within delay: ClosedRange<Int64>) {
        let sender = gateways[index]
        later(
            Int64.random(in: delay, using: &random),
            .entry(sender.entry, version: sender.version, of: index, to: other))
    }

    private mutating func disconnect(_ index: Int, notifies: Bool = true) {
        guard gateways[index].isConnected else { return }
        gateways[index].isConnected = false
        gateways[index].handed = []
        gateways[index].queue = []
        if notifies { step(index, .linkDown) }
    }

    private mutating func connect(_ index: Int) {
        guard !gateways[index].isConnected, gateways[index].isAlive else { return }
        gateways[index].isConnected = true
        step(index, .linkUp(epoch: random.next(), hasSession: gateways[index].hasSession))
        gateways[index].hasSession = true
        gateways[index].queue = gateways[index].session.sorted()[...]
        gateways[index].catchesUp = true
        send(to: index)
    }

    private mutating func part(_ one: Int, _ other: Int) {
        partitions.insert([min(one, other), max(one, other)])
        for (here, there) in [(one, other), (other, one)] {
            later(
                Int64.random(in: 4000...12_000, using: &random),
                .presence(of: there, isThere: false, to: here, life: gateways[there].run))
        }
    }

    private mutating func heal() {
        let pairs = partitions.sorted { ($0[0], $0[1]) < ($1[0], $1[1]) }
        partitions = []
        for pair in pairs {
            for (here, there) in [(pair[0], pair[1]), (pair[1], pair[0])] where gateways[there].isAlive {
                later(
                    Int64.random(in: 100...3000, using: &random), .presence(of: there, isThere: true, to: here, life: 0)
                )
            }
        }
    }

    // MARK: Results

    /// Messages that are on no disk.
    var missing: [Int] {
        messages.map(\.number).filter { number in !gateways.contains { $0.durable[number] != nil } }
    }

    /// Messages that are on no disk, and in no session at the broker.
    var onlyInMemory: [Int] { missing.filter { number in !gateways.contains { $0.session.contains(number) } } }

    /// Number of copies on all disks beyond the first of each message.
    var doubled: Int {
        messages.reduce(0) { sum, message in
            sum + max(0, gateways.reduce(0) { $0 + ($1.durable[message.number] ?? 0) } - 1)
        }
    }

    /// Like ``missing``, but messages with the same content may replace each other.
    var missingByKey: Int { balances.reduce(0) { $0 + max(0, -$1) } }

    var doubledByKey: Int { balances.reduce(0) { $0 + max(0, $1) } }

    /// Copies on all disks minus published messages, for each content.
    private var balances: [Int] {
        var balances: [UInt64: Int] = [:]
        for message in messages { balances[message.hash, default: 0] -= 1 }
        for gateway in gateways {
            for (number, count) in gateway.durable { balances[messages[number].hash, default: 0] += count }
        }
        return Array(balances.values)
    }

    /// Publishes a message every `interval` milliseconds for `duration` milliseconds, on `topics` topics.
    mutating func load(every interval: Int64, for duration: Int64, topics: Int = 8, values: Int? = nil) {
        let end = time + duration * Self.millisecond
        later(0, .load(every: interval, until: end, topics: topics, values: values))
    }
}
