import Environment
import Model
import Testing

@testable import SharedFeeds

@Suite("Reports and routes of a shared broker")
struct RouteTests {
    private let plugs = BrokerCluster.plugs
    private let pumps = BrokerCluster.pumps

    private func expectOnce(_ numbers: Range<Int>, _ cluster: inout BrokerCluster) {
        // Long enough for every gateway to process what nobody has reported.
        cluster.run(100_000)
        #expect(cluster.copies == Dictionary(uniqueKeysWithValues: numbers.map { ($0, 1) }))
    }

    @Test("A report that overtakes its QoS 0 message still counts", arguments: [500, 14_000])
    func overtakingReport(commitWindow: Int) {
        var cluster = BrokerCluster(2)
        let arrival = cluster.now
        cluster.receive(0..<20, at: 0)
        cluster.run(commitWindow)
        cluster.receive(0..<20, at: 1, arrival: arrival)
        expectOnce(0..<20, &cluster)
    }

    @Test("Gateways that add a route at the same time share it, and go on with other routes meanwhile")
    func simultaneousClaims() {
        var cluster = BrokerCluster(3)
        cluster.isHeld = true
        for index in 0..<3 { cluster.step(index, .routes([plugs, pumps])) }
        for index in 0..<3 {
            cluster.receive(30..<60, on: pumps, at: index)
            cluster.receive(0..<30, at: index)
        }
        #expect(cluster.copies.keys.sorted() == Array(0..<30))
        cluster.isHeld = false
        #expect(cluster.processed.allSatisfy { $0.contains { $0 >= 30 } })
        expectOnce(0..<60, &cluster)
    }

    @Test(
        "A gateway that adds a route later stands by, and takes over when the first one is gone",
        arguments: [true, false])
    func backup(dies: Bool) {
        var cluster = BrokerCluster(3)
        for index in 0..<3 { cluster.step(index, .routes([plugs, pumps])) }
        for index in 0..<3 { cluster.receive(0..<20, on: pumps, at: index) }
        #expect(cluster.processed.map(\.count) == [20, 0, 0])
        cluster.run(500)
        for index in 1..<3 { cluster.receive(20..<40, on: pumps, at: index) }
        if dies { cluster.kill(0) } else { cluster.step(0, .routes([plugs])) }
        #expect(cluster.copies.count == 40)
        expectOnce(0..<40, &cluster)
    }

    @Test("A gateway that removes a route reports its last messages before the next one takes over")
    func release() {
        var cluster = BrokerCluster(2)
        // The second batch is not reported until the interval has passed.
        for numbers in [0..<10, 10..<20] {
            for index in 0..<2 { cluster.receive(numbers, at: index) }
        }
        cluster.step(0, .routes([]))
        expectOnce(0..<20, &cluster)
    }

    @Test("Backups that remove a route together with its primary do not each process what they remember")
    func removalByBackups() {
        var cluster = BrokerCluster(3)
        for index in 0..<3 { cluster.step(index, .routes([plugs, pumps])) }
        for index in 1..<3 { cluster.receive(0..<20, on: pumps, at: index) }
        cluster.unheard = [1, 2]
        for index in [1, 2, 0] { cluster.step(index, .routes([plugs])) }
        cluster.unheard = []
        cluster.run(100_000)
        #expect(cluster.copies.isEmpty)
        #expect(cluster.brokers.map(\.status.counts.dropped) == [0, 20, 20])
    }

    @Test("Reports from before two gateways met count for messages that are still in a commit window")
    func reportsOfOpenBatch() {
        var cluster = BrokerCluster(
            [BrokerCluster.location("broker"), BrokerCluster.location("broker")], strangers: [1])
        let arrival = cluster.now
        cluster.receive(0..<20, at: 0)
        cluster.run(3000)
        // The first gateway gets the progress of the second before its announcement.
        cluster.unheard = [1]
        cluster.meet()
        cluster.unheard = []
        cluster.run(5000)
        cluster.receive(0..<20, at: 1, arrival: arrival)
        expectOnce(0..<20, &cluster)
    }

    @Test("Reports count for a slow gateway that is still reading its queue, although it has seemed to be up to date")
    func slowReader() {
        var cluster = BrokerCluster(2)
        for index in 0..<2 { cluster.receive(0..<20, at: index, qos: 1) }
        cluster.run(500)
        cluster.receive(20..<40, at: 0, qos: 1)
        cluster.run(15_000)
        cluster.receive(20..<40, at: 1, qos: 1, isQueued: true)
        expectOnce(0..<40, &cluster)
    }

    @Test("Gateways that have removed a route rescue its messages one after the other")
    func rescueByFormerReaders() {
        var cluster = BrokerCluster(3)
        for index in 0..<3 { cluster.step(index, .routes([plugs, pumps])) }
        for index in 1..<3 {
            cluster.receive(0..<20, on: pumps, at: index)
            cluster.step(index, .routes([plugs]))
        }
        cluster.run(59_000)
        cluster.isHeld = true
        cluster.run(3000)
        cluster.isHeld = false
        expectOnce(0..<20, &cluster)
    }

    @Test("Of the gateways that have a message which its owner never received, one processes it")
    func rescue() {
        var cluster = BrokerCluster(3)
        for numbers in [0..<30, 30..<60] {
            for index in 1..<3 { cluster.receive(numbers, at: index) }
            cluster.run(500)
        }
        // Long before the turn of the last in rank.
        cluster.run(62_000)
        #expect(cluster.copies.count == 60)
        expectOnce(0..<60, &cluster)
    }

    @Test("A gateway that stops processes the messages of an owner that is overdue", arguments: [500, 5000])
    func stop(after milliseconds: Int) {
        var cluster = BrokerCluster(2)
        cluster.receive(0..<20, at: 0)
        cluster.run(milliseconds)
        cluster.receive(20..<40, at: 0)
        cluster.step(0, .stopping)
        #expect((cluster.copies.count == 40) == (milliseconds == 5000))
    }

    @Test("Messages are not rescued while their owner's commit window is open")
    func longWindow() {
        var cluster = BrokerCluster(2)
        for index in 0..<2 { cluster.step(index, .commitWindow(.seconds(70))) }
        let arrival = cluster.now
        cluster.receive(0..<20, at: 0)
        cluster.run(70_000)
        #expect(cluster.brokers[0].status.counts.rescued == 0)
        cluster.receive(0..<20, at: 1, arrival: arrival)
        expectOnce(0..<20, &cluster)
    }

    @Test("An owner that receives nothing for minutes is a warning")
    func deafOwner() {
        var cluster = BrokerCluster(2)
        for round in 0..<3 {
            #expect(cluster.brokers[0].status.isRescuing == (round == 2))
            cluster.receive(20 * round..<20 * round + 20, at: 0)
            cluster.run(65_000)
        }
    }

    @Test("A report is not forgotten together with an old one of the same content")
    func oldReports() {
        func message(_ hash: Int) -> SharedMessage {
            SharedMessage(
                route: plugs, topic: 1, hash: UInt64(hash), bytes: 9, arrival: MonotonicInstant(nanoseconds: 0),
                messageID: 1, isRedelivery: false, payload: 0)
        }
        var reports = EarlyReports()
        var missed = 0
        for _ in 0..<(3 * SharedFeedLimits.earlyReports) {
            for hash in 1...3 { reports.add(message(hash).report) }
            for hash in 1...3 where reports.use(message(hash)) == nil { missed += 1 }
        }
        #expect(missed == 0)
    }
}
