import Model
import SharedFeeds
import Testing

@Suite struct LossTests {
    private func losses(_ cluster: inout BrokerCluster) -> [BrokerLosses] {
        cluster.run(40_000)
        return cluster.brokers.map(\.stampStatus.losses)
    }

    @Test func `a session that was lost during a restart is reported with its period and its count`() {
        var cluster = BrokerCluster.stamped(1)
        cluster.step(0, .batch(oldest: UnixTime(5000), hasBacklog: false))
        cluster.restart(0, hasSession: false)
        #expect(cluster.brokers[0].stampStatus.losses.lastPeriod?.start == UnixTime(5000))
        cluster.receiveStamped([5], at: 0)
        let found = losses(&cluster)[0]
        #expect(found.missing == 3 * 12 && found.lostSessions == 1 && found.periods == 1)
    }

    @Test func `a lost session is no loss if a peer has kept its own`() {
        var cluster = BrokerCluster.stamped(2)
        cluster.kill(1)
        cluster.receiveStamped(2...4, at: 0)
        cluster.restart(1, hasSession: false)
        for index in 0..<2 { cluster.receiveStamped([5], at: index) }
        #expect(losses(&cluster).allSatisfy { $0.missing == 0 && $0.periods == 0 })
    }

    @Test func `gateways that notice the loss of their sessions one after the other do not excuse each other`() {
        var cluster = BrokerCluster.stamped(2)
        for index in 0..<2 {
            cluster.step(index, .linkDown)
            cluster.step(index, .linkUp(epoch: UInt64(7 + index), hasSession: false))
            cluster.run(60_000)
        }
        #expect(losses(&cluster).contains { $0.periods == 1 })
    }

    @Test func `a board of a site that returns with a broker without sessions has lost nothing`() {
        var cluster = BrokerCluster.stamped(2)
        cluster.step(0, .client(BrokerClient(id: 0, isOnPeer: true)))
        cluster.kill(1)
        cluster.step(0, .linkDown)
        cluster.run(60_000)
        cluster.restart(1, hasSession: false)
        cluster.step(0, .linkUp(epoch: 7, hasSession: false))
        #expect(losses(&cluster).allSatisfy { $0.lostSessions == 1 && $0.periods == 0 })
    }

    @Test(arguments: [0, 20_000]) func `a gap is reported after a restart, counted or not`(milliseconds: Int) {
        var cluster = BrokerCluster.stamped(1)
        cluster.receiveStamped([5], at: 0)
        cluster.run(milliseconds)
        cluster.restart(0)
        #expect(losses(&cluster)[0].missing == 3 * 12)
        cluster.run(900_000)
        cluster.restart(0)
        #expect(losses(&cluster)[0].missing == 0)
    }

    @Test func `an overflow is counted although the device was renamed meanwhile`() {
        var cluster = BrokerCluster.stamped(1)
        cluster.restart(0, routes: [BrokerCluster.pumps])
        cluster.receiveStamped([2], on: BrokerCluster.pumps, at: 0, isQueued: true)
        cluster.receiveStamped([6], on: BrokerCluster.pumps, at: 0)
        #expect(losses(&cluster)[0].missing == 3 * 12)
    }

    @Test func `a gap is counted although the gateway has stopped right after a rename`() {
        var cluster = BrokerCluster.stamped(1)
        cluster.step(0, .routes([BrokerCluster.pumps]))
        cluster.restart(0, routes: [BrokerCluster.pumps])
        cluster.receiveStamped([5], on: BrokerCluster.pumps, at: 0)
        #expect(losses(&cluster)[0].missing == 3 * 12)
    }

    @Test(arguments: [false, true])
    func `a gap is counted although the last process has had only queued messages`(isRenamed: Bool) {
        let route = isRenamed ? BrokerCluster.pumps : BrokerCluster.plugs
        var cluster = BrokerCluster(1)
        cluster.receiveStamped([3], at: 0, isQueued: true)
        cluster.run(1000)
        cluster.step(0, .routes([route]))
        cluster.restart(0, routes: [route])
        cluster.receiveStamped([6], on: route, at: 0)
        #expect(losses(&cluster)[0].missing == 2 * 12)
    }

    @Test func `a loss that the plugin states is reported once, and not by a new gateway`() {
        var cluster = BrokerCluster.stamped(1)
        for (time, periods) in [(1000, 0), (2000, 1), (2000, 0)] as [(Int64, UInt64)] {
            cluster.step(0, .queueLost(since: UnixTime(time)))
            #expect(losses(&cluster)[0].periods == periods)
            cluster.run(900_000)
            cluster.restart(0)
        }
    }

    @Test(arguments: [(100, 3600, true), (100, 60, false), (2, 3600, false)])
    func `a long queue that ends long before the broker's restart is reported`(last: Int, pause: Int, isLoss: Bool) {
        var cluster = BrokerCluster.stamped(1)
        cluster.restart(0)
        cluster.receiveStamped(2...last, at: 0, isQueued: true, time: UnixTime(1000))
        cluster.receiveStamped([1], at: 0, run: 2, time: UnixTime(Int64(pause) * 1000))
        #expect(losses(&cluster)[0].lastPeriod?.start == (isLoss ? UnixTime(1000) : nil))
    }
}
