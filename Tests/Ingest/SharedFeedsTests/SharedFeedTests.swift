import Environment
import Model
import Testing

@testable import SharedFeeds

@Suite("Several gateways on one broker, in simulated time")
struct SharedFeedTests {
    private func world(_ count: Int = 3, seed: UInt64 = 1) -> FeedWorld {
        var world = FeedWorld(count, seed: seed)
        for index in 0..<count { world.later(Int64(index) * 200, .start(index)) }
        world.run(30_000)
        return world
    }

    @Test("While all gateways live, each message is processed once, and each gateway has its share")
    func steady() {
        var world = world()
        world.load(every: 10, for: 20_000, topics: 40)
        world.run(120_000)
        #expect(world.missing.isEmpty)
        #expect(world.doubled == 0)
        for gateway in world.gateways { #expect(gateway.durable.count > 200) }
        for gateway in world.gateways { #expect(gateway.feed?.status.waiting == 0) }
    }

    @Test("A single gateway processes everything once it has searched for others")
    func alone() {
        var world = FeedWorld(2, seed: 3)
        world.later(0, .start(0))
        world.load(every: 20, for: 5000)
        world.run(9000)
        #expect(world.gateways[0].durable.isEmpty)
        world.run(20_000)
        #expect(world.missing.isEmpty)
        #expect(world.doubled == 0)
    }

    @Test("The others process what a killed owner had not reported, and few messages twice", arguments: 1...3)
    func death(seed: Int) {
        var world = world(seed: UInt64(seed))
        world.load(every: 10, for: 30_000)
        world.later(10_000, .kill(0))
        world.run(120_000)
        #expect(world.missing.isEmpty)
        // The messages of one report interval, of its transit and of one commit: less than a second of all messages.
        #expect(world.doubled <= 100, "\(world.doubled)")
    }

    /// Kills one gateway after the other. Each returns after about a second, and the next dies `pause` milliseconds
    /// later.
    private func kill(
        _ deaths: Int, from start: Int64, pause: ClosedRange<Int64> = 1000...2500, seed: Int, in world: inout FeedWorld
    ) {
        var random = SeededRandom(seed: UInt64(seed) &+ 2000)
        var at = start
        for death in 0..<deaths {
            world.later(at, .kill(death % 3))
            at += Int64.random(in: 500...1500, using: &random)
            world.later(at, .start(death % 3))
            // The gateway is back when it has found the others.
            at += 300 + Int64.random(in: pause, using: &random)
        }
    }

    @Test("A restart of one gateway after the other duplicates no more than single deaths", arguments: 1...4)
    func rollingRestart(seed: Int) {
        var world = world(seed: UInt64(seed))
        world.load(every: 10, for: 60_000)
        kill(3, from: 5000, seed: seed, in: &world)
        world.run(180_000)
        #expect(world.missing.isEmpty, "\(world.missing.prefix(5))")
        #expect(world.doubled <= 3 * 40, "\(world.doubled)")
    }

    @Test("Deaths within seconds of one another, for minutes, lose nothing", arguments: 1...3)
    func rapidDeaths(seed: Int) {
        var world = world(seed: UInt64(seed))
        world.load(every: 50, for: 100_000)
        kill(30, from: 5000, seed: seed, in: &world)
        world.run(260_000)
        #expect(world.missing.isEmpty, "\(world.missing.prefix(5))")
        // A second of messages for each death, as Guarantees.md says.
        #expect(world.doubled <= 30 * 20, "\(world.doubled)")
    }

    @Test(
        "Gateways that die while they only listen duplicate few messages of others", arguments: [20, 33, 38])
    func deathsWhileListening(seed: Int) {
        var world = world(seed: UInt64(seed))
        world.load(every: 50, for: 60_000)
        kill(15, from: 5000, pause: 1000...1001, seed: seed, in: &world)
        world.run(200_000)
        #expect(world.missing.isEmpty, "\(world.missing.prefix(5))")
        // Half a second of messages for each death.
        #expect(world.doubled <= 15 * 10, "\(world.doubled)")
    }

    @Test("Two that return together process no missed messages, even if the third answers late", arguments: 1...3)
    func lateAnswers(seed: Int) {
        var world = world(seed: UInt64(seed))
        world.load(every: 10, for: 60_000)
        world.later(5000, .kill(0))
        world.later(15_000, .kill(1))
        world.run(30_000)
        world.longestWay = 6000
        world.later(0, .start(0))
        world.later(100, .start(1))
        world.run(180_000)
        #expect(world.missing.isEmpty)
        #expect(world.doubled <= 2 * 40, "\(world.doubled)")
    }

    @Test("A returning gateway gets its share back without duplicates or missed messages", arguments: 1...3)
    func returns(seed: Int) {
        var world = world(seed: UInt64(seed))
        world.later(0, .kill(1))
        world.run(20_000)
        world.load(every: 10, for: 60_000)
        world.later(20_000, .start(1))
        world.run(180_000)
        #expect(world.missing.isEmpty)
        #expect(world.doubled == 0)
        #expect(world.gateways[1].durable.count > 0)
        #expect(world.gateways[1].feed?.status.waiting == 0)
    }

    @Test("A message stays at the broker until it is durable, while a slow owner hands over", arguments: 1...3)
    func slowOwner(seed: Int) {
        var world = world(2, seed: UInt64(seed))
        world.later(0, .kill(1))
        world.run(20_000)
        world.later(0, .start(1))
        world.load(every: 300, for: 20_000)
        var endangered: Set<Int> = []
        for _ in 0..<250 {
            world.gateways[0].nextArrival = world.time + 3000 * FeedWorld.millisecond
            world.run(100)
            endangered.formUnion(world.onlyInMemory)
        }
        world.run(30_000)
        #expect(endangered.isEmpty)
        #expect(world.gateways[1].durable.count > 5)
        #expect(world.missing.isEmpty)
        #expect(world.doubled == 0)
    }

    @Test("A board with a new card leaves its backlog to peers that know it by name and address")
    func newCard() {
        func doubled(isRecognized: Bool) -> Int {
            var world = world()
            world.later(0, .kill(1))
            world.run(20_000)
            world.replaceCard(of: 1, isRecognized: isRecognized)
            // The peers are behind with their reports while the backlog arrives.
            world.longestCommit = 2000
            world.inFlight = 1000
            world.load(every: 10, for: 40_000)
            world.later(10_000, .start(1))
            world.run(180_000)
            #expect(world.missing.isEmpty)
            return world.doubled
        }
        #expect(doubled(isRecognized: false) > 0)
        #expect(doubled(isRecognized: true) == 0)
    }

    @Test("A gateway that was away for longer than reports are kept processes no missed messages")
    func longAbsence() {
        var world = world(2)
        world.later(0, .kill(1))
        world.run(20_000)
        world.load(every: 2, for: 50_000, topics: 20)
        world.run(55_000)
        #expect(world.messages.count > SharedFeedLimits.reports * 5 / 4)
        world.later(0, .start(1))
        world.run(120_000)
        #expect(world.missing.isEmpty)
        #expect(world.doubled == 0)
    }

    @Test("Others take over the topics of a gateway without a broker until it reconnects", arguments: 1...3)
    func linkLoss(seed: Int) {
        var world = world(seed: UInt64(seed))
        world.load(every: 10, for: 60_000)
        world.later(10_000, .disconnect(0))
        world.later(10_400, .connect(0))
        world.later(20_000, .disconnect(0))
        world.later(35_000, .connect(0))
        world.run(180_000)
        #expect(world.missing.isEmpty)
        #expect(world.doubled <= 100, "\(world.doubled)")
    }

    @Test("Messages that their owner does not make durable for a minute are processed by another gateway")
    func hungOwner() {
        var world = world(2)
        world.hung = [0]
        world.load(every: 100, for: 5000)
        world.run(60_000)
        #expect(!world.missing.isEmpty)
        world.run(30_000)
        #expect(world.missing.isEmpty)
        #expect(world.doubled == 0)
    }

    @Test("Messages with the same content are counted, not confused", arguments: 1...4)
    func equalMessages(seed: Int) {
        var world = world(seed: UInt64(seed))
        // Each topic repeats one value, 25 times a second or every two seconds.
        world.load(every: seed % 2 == 0 ? 10 : 500, for: 90_000, topics: 4, values: 1)
        // One gateway is away for a second, the other for 25 s.
        world.later(15_000, .kill(2))
        world.later(16_000, .start(2))
        world.later(40_000, .kill(0))
        world.later(65_000, .start(0))
        world.run(240_000)
        #expect(world.missingByKey == 0)
        #expect(world.doubledByKey <= 100)
    }

    @Test(
        "Messages with the same content survive one death after another",
        arguments: [(100, 15_000), (101, 15_000), (102, 30_000)])
    func equalMessagesAndDeaths(seed: Int, pause: Int64) {
        var world = world(seed: UInt64(seed))
        // Each topic has one of two values.
        world.load(every: 50, for: 4 * pause, values: 2)
        kill(4, from: 5000, pause: pause...pause + 1, seed: seed, in: &world)
        world.run(4 * pause + 140_000)
        // Reports about the last 250 ms before a death may be applied to later messages with the same content.
        #expect(world.missingByKey <= 2, "\(world.missingByKey)")
        #expect(world.doubledByKey <= 4 * 10, "\(world.doubledByKey)")
    }

    @Test("In a partition each part that reaches the broker processes all messages", arguments: 1...3)
    func partition(seed: Int) {
        var world = world(seed: UInt64(seed))
        world.load(every: 10, for: 60_000)
        world.later(5000, .part(0, 1))
        world.later(5000, .part(0, 2))
        world.later(40_000, .heal)
        world.run(200_000)
        #expect(world.missing.isEmpty)
        // At most two copies of each message from that time: there are two parts.
        #expect(world.doubled <= 3800)
    }

    @Test("Deaths, restarts and broken connections lose nothing while one gateway lives", arguments: 1...5)
    func randomFaults(seed: Int) {
        var world = world(3, seed: UInt64(seed))
        world.lossOfFrames = seed % 3
        var random = SeededRandom(seed: UInt64(seed) &+ 1000)
        world.load(every: 40, for: 150_000)
        for round in 0..<6 {
            let at = Int64(round) * 25_000 + Int64.random(in: 0..<12_000, using: &random)
            // The third gateway always lives.
            let victim = Int.random(in: 0..<2, using: &random)
            let pause = Int64.random(in: 200..<30_000, using: &random)
            if Bool.random(using: &random) {
                world.later(at, .kill(victim))
                world.later(at + pause, .start(victim))
            } else {
                let any = Int.random(in: 0..<3, using: &random)
                world.later(at, .disconnect(any))
                world.later(at + pause, .connect(any))
            }
        }
        world.run(260_000)
        #expect(world.missing.isEmpty, "\(world.missing.prefix(5)) of \(world.messages.count)")
        // Few messages are duplicated: those that a gateway missed while nobody read without interruption, if the
        // gateways that processed them are dead by now.
        #expect(world.doubled <= world.messages.count / 40, "\(world.doubled)")
    }

    @Test("Invalid reports are counted and ignored")
    func malformed() {
        var feed = SharedFeed(node: NodeID(high: 0, low: 1), reporter: 1)
        let now = MonotonicInstant(nanoseconds: 1)
        let other = NodeID(high: 0, low: 2)
        var random = SeededRandom(seed: 9)
        for length in 0..<200 {
            let bytes = (0..<length).map { _ in UInt8.random(in: .min ... .max, using: &random) }
            #expect(feed.step(.frame(bytes, from: other), now: now).isEmpty)
        }
        #expect(feed.status.counts.malformed > 100)
    }

    @Test("An announcement consists of pages, of which none may be missing", arguments: [0, 1, 100, 101, 3200])
    func pages(count: Int) {
        let ids = (0..<count).map { RouteID(UInt64($0)) }
        func entry(epoch: UInt64 = 7, revision: UInt64 = 2) -> SharedFeedEntry {
            let routes = SharedFeedEntry.Routes(
                revision: revision, primary: Array(ids.dropFirst(count / 3)), backup: Array(ids.prefix(count / 3)))
            return SharedFeedEntry(epoch: epoch, routes: routes)
        }
        let (pages, routePages) = (entry().pages, entry().routePages)
        #expect((pages + routePages).allSatisfy { $0.count <= 900 })
        #expect(SharedFeedEntry(pages: pages, routePages: routePages) == entry())
        var broken = [[], Array(pages.dropLast()), [Array(pages[0].dropLast(1))] + pages.dropFirst()]
        for other in [entry(epoch: 8), entry(revision: 3)] { broken.append([other.pages[0]] + pages.dropFirst()) }
        for pages in broken { #expect(SharedFeedEntry(pages: pages, routePages: routePages) == nil) }
        #expect(SharedFeedEntry(pages: pages, routePages: Array(routePages.dropLast())) == nil)
    }

    @Test("A returning gateway processes its backlog if the other one has received nothing")
    func deafPeer() {
        var world = world(2)
        world.deaf = [1]
        world.later(0, .kill(0))
        world.run(1000)
        world.load(every: 100, for: 15_000)
        world.later(20_000, .start(0))
        world.run(200_000)
        #expect(world.missing.isEmpty)
    }

    @Test("Reports for an absent gateway outlast restarts of the others, one after the other")
    func restartsDuringAbsence() {
        var world = world()
        world.load(every: 100, for: 5000)
        world.later(8000, .kill(2))
        world.run(25_000)
        world.load(every: 100, for: 15_000)
        for (index, at) in [(0, 20_000), (1, 50_000)] as [(Int, Int64)] {
            world.later(at, .kill(index))
            world.later(at + 1000, .start(index))
        }
        world.later(80_000, .start(2))
        world.run(250_000)
        #expect(world.missing.isEmpty)
        #expect(world.doubled == 0)
    }

    @Test("After a power cut of the whole site, each message of the backlog is processed once", arguments: 1...3)
    func siteReturns(seed: Int) {
        var world = world(seed: UInt64(seed))
        for index in 0..<3 {
            world.later(0, .kill(index))
            world.later(30_000 + Int64(index) * 300, .start(index))
        }
        world.run(1000)
        world.load(every: 50, for: 25_000)
        world.run(200_000)
        #expect(world.missing.isEmpty)
        #expect(world.doubled == 0)
    }

    @Test("When the memory is full, the oldest messages are dropped and counted")
    func fullMemory() {
        var feed = SharedFeed(node: NodeID(high: 0, low: 1), reporter: 1)
        // The other gateway owns topic 5 of this route.
        let (route, other) = (RouteID(1), NodeID(high: 0, low: 2))
        var now = MonotonicInstant(nanoseconds: 0)
        _ = feed.step(.routes([route]), now: now)
        _ = feed.step(.members(own: NodeID(high: 0, low: 1), present: [other]), now: now)
        let entry = SharedFeedEntry(epoch: 3, routes: .init(primary: [route]))
        _ = feed.step(.entry(entry, of: other), now: now)
        _ = feed.step(.linkUp(epoch: 2, hasSession: false), now: now)
        now = now.advanced(by: .seconds(4))
        _ = feed.step(.tick, now: now)
        for number in 0..<(SharedFeedLimits.messages + 10) {
            let message = SharedMessage(
                route: route, topic: 5, hash: UInt64(number), bytes: 10, arrival: now, messageID: 0,
                isRedelivery: false,
                payload: number)
            let admission = feed.admit([message], now: now)
            #expect(admission?.decisions == [.standBy])
        }
        #expect(feed.status.waiting == SharedFeedLimits.messages)
        #expect(feed.status.counts.dropped == 10)
    }
}
