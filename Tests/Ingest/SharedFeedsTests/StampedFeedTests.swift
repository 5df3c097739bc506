import Environment
import SharedFeeds
import Testing

/// All payloads are equal, so only their stamps tell these messages apart.
@Suite struct StampedFeedTests {
    private func running(_ count: Int) -> BrokerCluster { .stamped(count) }

    private func expectOnce(
        _ cluster: BrokerCluster, upTo number: Int, sourceLocation: SourceLocation = #_sourceLocation
    ) {
        #expect(
            cluster.copies.count == 12 * number && cluster.copies.values.allSatisfy { $0 == 1 },
            sourceLocation: sourceLocation)
    }

    @Test func `a standby acknowledges only what its owner has stored`() {
        var cluster = running(2)
        cluster.receiveStamped([2], at: 0)
        #expect(!cluster.brokers[0].mayAcknowledge)
        cluster.receiveStamped([2], at: 1)
        #expect(cluster.brokers.allSatisfy { $0.mayAcknowledge } && cluster.processed.allSatisfy { $0.count > 2 })
        expectOnce(cluster, upTo: 2)
    }

    @Test func `a queue that comes again is not stored again, in any order`() {
        var cluster = running(2)
        for index in 0..<2 { cluster.receiveStamped([5, 4, 2, 3], at: index) }
        cluster.kill(1)
        cluster.receiveStamped(1...5, at: 0, isQueued: true)
        cluster.run(30_000)
        expectOnce(cluster, upTo: 5)
    }

    @Test func `one of the survivors stores what a dead owner has not, although the broker has died too`() {
        var cluster = running(3)
        for index in 0..<2 {
            cluster.receiveStamped([2, 3], at: index)
            cluster.step(index, .linkDown)
        }
        cluster.kill(2)
        cluster.run(5000)
        expectOnce(cluster, upTo: 3)
    }

    @Test(arguments: [2, 3]) func `an owner that is not heard for three and a half seconds loses its messages`(
        count: Int
    ) {
        var cluster = running(count)
        cluster.unplugged = [count - 1]
        for index in 0..<count - 1 { cluster.receiveStamped([2], at: index) }
        cluster.run(3400)
        #expect(cluster.copies.count < 24)
        cluster.run(200)
        expectOnce(cluster, upTo: 2)
        for index in 0..<count - 1 { cluster.receiveStamped([3], at: index) }
        cluster.run(100)
        expectOnce(cluster, upTo: 3)
    }

    @Test func `a short silence makes no copies where sinks would keep them`() {
        var cluster = running(2)
        cluster.step(0, .sinksMergeCopies(false))
        cluster.unplugged = [1]
        cluster.receiveStamped([2], at: 0)
        cluster.run(6000)
        #expect(cluster.copies.count < 24)
    }

    @Test func `messages that the owner never got are stored by one standby, and not again when it gets them`() {
        var cluster = running(3)
        for index in 0..<2 { cluster.receiveStamped([2], at: index) }
        cluster.run(5000)
        expectOnce(cluster, upTo: 2)
        cluster.receiveStamped([2], at: 2)
        expectOnce(cluster, upTo: 2)
    }

    @Test func `a gateway that has hung asks before it stores`() {
        var cluster = running(2)
        cluster.hanging = [1]
        cluster.run(10_000)
        cluster.receiveStamped([2], at: 0)
        cluster.run(10_000)
        cluster.isHeld = true
        cluster.hanging = []
        cluster.receiveStamped([2], at: 1)
        cluster.isHeld = false
        cluster.run(5000)
        expectOnce(cluster, upTo: 2)
        #expect(cluster.brokers[1].mayAcknowledge)
    }

    @Test func `a slow commit is awaited, and one that hangs is not`() {
        var cluster = running(2)
        cluster.hungDisks = [1]
        for index in 0..<2 { cluster.receiveStamped([2], at: index) }
        cluster.run(15_000)
        expectOnce(cluster, upTo: 2)
        #expect(!cluster.brokers[0].mayAcknowledge)
        cluster.run(10_000)
        #expect(cluster.brokers[0].mayAcknowledge && cluster.processed[0].count { $0 % 1000 == 2 } == 12)
    }

    @Test func `a successor keeps the order of a topic`() {
        var cluster = running(3)
        for index in 0..<2 { cluster.receiveStamped([2], at: index) }
        cluster.isHeld = true
        cluster.kill(2)
        cluster.isHeld = false
        for index in 0..<2 { cluster.receiveStamped([3], at: index) }
        cluster.run(5000)
        expectOnce(cluster, upTo: 3)
        for stored in cluster.processed {
            for topic in 0..<12 {
                #expect(stored.filter { $0 / 1000 == topic } == stored.filter { $0 / 1000 == topic }.sorted())
            }
        }
    }

    @Test(arguments: [0, 1] as [UInt8]) func `a gateway that stops stores what its broker will not send again`(
        qos: UInt8
    ) {
        var cluster = running(2)
        cluster.receiveStamped([2], at: 0, qos: qos)
        cluster.step(0, .linkDown)
        cluster.step(0, .stopping)
        #expect(!cluster.brokers[0].isFinishing && (cluster.copies.count == 24) == (qos == 0))
        cluster.receiveStamped([2], at: 1, qos: qos)
        expectOnce(cluster, upTo: 2)
    }

    @Test func `a gateway that stops waits for the commit of a peer, and stores the messages if that hangs`() {
        var cluster = running(2)
        cluster.hungDisks = [1]
        for index in 0..<2 { cluster.receiveStamped([2], at: index, qos: 0) }
        cluster.step(0, .linkDown)
        cluster.step(0, .stopping)
        cluster.run(4000)
        #expect(cluster.brokers[0].isFinishing)
        expectOnce(cluster, upTo: 2)
        cluster.run(2000)
        #expect(!cluster.brokers[0].isFinishing && cluster.processed[0].count { $0 % 1000 == 2 } == 12)
    }

    @Test(arguments: [false, true]) func `a gateway that stops waits for a slow answer, but not for long`(answers: Bool)
    {
        var cluster = running(2)
        cluster.receiveStamped([2], at: 0, qos: 0)
        cluster.isHeld = true
        if answers { cluster.receiveStamped([2], at: 1, qos: 0) }
        cluster.step(0, .linkDown)
        cluster.step(0, .stopping)
        cluster.run(1000)
        cluster.isHeld = !answers
        cluster.run(1000)
        #expect(!cluster.brokers[0].isFinishing)
        expectOnce(cluster, upTo: 2)
    }

    @Test func `an owner whose commit hangs leaves new messages to its peer`() {
        var cluster = running(2)
        cluster.hungDisks = [1]
        for index in 0..<2 { cluster.receiveStamped([2], at: index) }
        cluster.run(30_000)
        for index in 0..<2 { cluster.receiveStamped([3], at: index) }
        cluster.run(10_000)
        #expect((0..<12).map { cluster.copies[$0 * 1000 + 3] } == Array(repeating: 1, count: 12))
    }

    @Test func `messages that wait behind a hung commit are left out once a peer has stored them`() {
        var cluster = running(2)
        cluster.hungDisks = [0]
        cluster.receiveStamped([2], at: 0, qos: 0)
        cluster.step(0, .linkDown)
        cluster.step(0, .stopping)
        let waiting = cluster.takenOver[0].filter { $0.payload(as: Int.self) % 1000 == 2 }
        #expect(!waiting.isEmpty)
        #expect(cluster.dequeue(at: 0)?.messages.count == waiting.count)
        cluster.receiveStamped([2], at: 1, qos: 0)
        cluster.run(30_000)
        #expect(cluster.dequeue(at: 0)?.messages.count == 0)
    }

    @Test func `a takeover that has waited for long asks again, as a peer may be storing its messages`() throws {
        var cluster = running(2)
        cluster.receiveStamped([2], at: 0)
        cluster.hungDisks = [0, 1]
        let before = cluster.takenOver[0].count
        cluster.run(30_000)
        let taken = cluster.takenOver[0].count - before
        cluster.receiveStamped([2], at: 1)
        let turn = cluster.dequeue(at: 0)
        #expect(taken > 0 && turn?.messages.count == 0)
        cluster.hungDisks = [1]
        cluster.step(0, .durable(try #require(turn).batch))
        cluster.run(5000)
        #expect(cluster.takenOver[0].count == before + taken)
        cluster.kill(1)
        cluster.run(5000)
        #expect(cluster.takenOver[0].count == before + 2 * taken)
    }

    @Test(arguments: [false, true]) func `a gateway that was challenged searches for the full time`(wasChallenged: Bool)
    {
        var broker = SharedBroker(
            location: BrokerCluster.location("broker"), node: BrokerCluster.node(0), reporter: 1)
        let start = MonotonicInstant(nanoseconds: 0)
        let view = SharedBrokerEvent.cluster(
            own: BrokerCluster.node(0), present: [BrokerCluster.node(1)], pages: [], wasChallenged: wasChallenged)
        _ = broker.step(view, now: start)
        _ = broker.step(.tick, now: start.advanced(by: .seconds(4)))
        #expect((broker.usesStamps == nil) == wasChallenged)
        _ = broker.step(.tick, now: start.advanced(by: .seconds(10)))
        #expect(broker.usesStamps == true)
    }

    @Test func `a will that waited at the broker while the link was paused is not stored again`() {
        var cluster = running(2)
        cluster.receive(100..<112, at: 1, qos: 1)
        let stored = cluster.processed[1].filter { (100..<112).contains($0) }
        cluster.hungDisks = [1]
        for index in 0..<2 { cluster.receiveStamped([2], at: index) }
        cluster.run(19_000)
        #expect(!stored.isEmpty && !cluster.brokers[0].mayAcknowledge)
        for _ in 0..<100 where !cluster.brokers[0].mayAcknowledge { cluster.run(50) }
        #expect(cluster.brokers[0].mayAcknowledge)
        cluster.receive(100..<112, at: 0, qos: 1)
        cluster.run(90_000)
        #expect(stored.allSatisfy { cluster.copies[$0] == 1 })
    }

    @Test func `all gateways guess while one cannot read stamps`() {
        var cluster = running(2)
        cluster.step(1, .canReadStamps(false))
        #expect(
            cluster.brokers[0].usesStamps == false
                && cluster.brokers[0].stampStatus.blockingPeers == [BrokerCluster.node(1)])
        // Even then, a stamp that is known is not stored again.
        cluster.receiveStamped([1], at: 0)
        cluster.kill(1)
        cluster.run(5000)
        expectOnce(cluster, upTo: 1)
        #expect(cluster.brokers[0].usesStamps == true)
    }

    @Test(arguments: [false, true])
    func `a gateway that was cut off looks for its peers before it stores its backlog`(findsPeer: Bool) {
        var cluster = running(2)
        cluster.separate(1)
        cluster.run(20_000)
        if findsPeer { cluster.receiveStamped(2...3, at: 0) }
        cluster.receiveStamped(2...3, at: 1, isQueued: true)
        cluster.run(5000)
        if findsPeer { cluster.meet() }
        cluster.run(6000)
        expectOnce(cluster, upTo: 3)
        #expect(cluster.brokers[1].mayAcknowledge)
    }

    @Test func `a survivor whose messages are on time stores them at once`() {
        var cluster = running(2)
        cluster.kill(1)
        cluster.receiveStamped([2], at: 0)
        cluster.receiveStamped([3], at: 0, isQueued: true)
        expectOnce(cluster, upTo: 3)
    }

    // MARK: Missing messages

    private func missing(after events: (inout BrokerCluster) -> Void, gateways: Int = 1) -> UInt64 {
        var cluster = running(gateways)
        events(&cluster)
        cluster.run(20_000)
        return cluster.brokers[0].stampStatus.losses.missing
    }

    @Test func `a gap counts, unless a backlog or a peer fills it`() {
        #expect(missing { $0.receiveStamped([2, 6], at: 0) } == 3 * 12)
        let overtaken = missing { cluster in
            cluster.receiveStamped([9], at: 0)
            for number in 2...8 {
                cluster.receiveStamped([number], at: 0, isQueued: true)
                cluster.run(3000)
            }
        }
        #expect(overtaken == 0)
        let elsewhere = missing(
            after: {
                $0.receiveStamped([6], at: 0)
                $0.receiveStamped(2...6, at: 1)
            }, gateways: 2)
        #expect(elsewhere == 0)
    }

    @Test func `the time without a route is no gap, although the session had older messages of it`() {
        let count = missing { cluster in
            cluster.step(0, .routes([]))
            cluster.step(0, .routes([BrokerCluster.plugs]))
            cluster.receiveStamped([2, 9], at: 0)
            cluster.run(31_000)
            cluster.receiveStamped([10, 12], at: 0)
        }
        #expect(count == 12)
    }

    @Test func `numbers from before a subscription are no gap`() {
        #expect(missing { $0.receiveStamped([50], topics: 20..<21, at: 0) } == 0)
        #expect(missing { $0.receiveStamped([50], topics: 20..<21, at: 0, birth: 1 << 40) } == 49)
        let newClient = missing {
            $0.step(0, .linkDown)
            $0.step(0, .client(BrokerClient(id: 2)))
            $0.step(0, .linkUp(epoch: 7, hasSession: false))
            $0.receiveStamped([50], at: 0)
        }
        let newRoute = missing {
            $0.step(0, .routes([]))
            $0.step(0, .routes([BrokerCluster.plugs]))
            $0.receiveStamped([50], at: 0)
        }
        #expect(newClient == 0 && newRoute == 0)
    }
}
