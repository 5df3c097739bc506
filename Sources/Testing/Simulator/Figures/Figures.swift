import GatewayCore
import GossipState
import Membership

/// The measurements of one cluster; times in simulated nanoseconds.
package struct FigureRow: Sendable {
    /// Samples of one duration.
    package struct Times: Sendable {
        package var all: [Int64] = []

        package var count: Int { all.count }
        package var median: Int64? { all.isEmpty ? nil : all.sorted()[(all.count - 1) / 2] }
        package var worst: Int64? { all.max() }
    }

    package struct Part: Sendable {
        package let name: String
        package let messagesPerSecond: Double
        package let bytesPerSecond: Double
    }

    package struct Idle: Sendable {
        /// Bytes per second that a gateway sends, with all overhead; the mean of all gateways.
        package var bytesPerSecond = 0.0
        /// The same for datagrams, for streams, and for the payload of datagrams alone.
        package var datagrams = 0.0
        package var streams = 0.0
        package var payload = 0.0
        package var seconds: Int64 = 0
        package var parts: [Part] = []
    }

    package struct Loss: Sendable {
        package var percent: Int64 = 0
        package var seconds: Int64 = 0
        /// Members that gateways declared dead or suspected, summed over all gateways.
        package var deaths: UInt64 = 0
        package var suspicions: UInt64 = 0
    }

    package struct Detection: Sendable {
        package var suspected = Times()
        package var firstDead = Times()
        package var allKnow = Times()
        /// The median that the timers allow: see ``Figures/floor(gateways:)``.
        package var floor: Int64 = 0
    }

    package struct HandOffs: Sendable {
        /// Time from the new uploader's detection of the death to its first upload; 0 if it uploaded earlier.
        package var takeover = Times()
        /// Time from the power cut to that upload.
        package var silence = Times()
        /// Readings that reached the sink again after each death of an uploader.
        package var duplicatesAtDeath: [Int] = []
        /// The same before each death, without any fault.
        package var duplicatesWithoutFaults: [Int] = []
        /// The same after each return.
        package var duplicatesAtReturn: [Int] = []
        /// Most duplicates that the settings allow per hand-over.
        package var bound = 0
        /// Readings that never reached the sink.
        package var missing = 0
    }

    package let gateways: Int
    /// Time from the first boot until all gateways knew each other.
    package var joined: Int64?
    /// Time from the first boot until all had the same gossip state.
    package var converged: Int64?
    package var idle = Idle()
    package var loss = Loss()
    package var detection = Detection()
    package var copiesAtOnce = Times()
    package var copiesInSecond = Times()
    package var handOffs = HandOffs()
    package var events = 0
    package var simulated: Int64 = 0
}

/// Length and repetitions of each measurement.
package struct FigurePlan: Sendable {
    package var seed: UInt64 = 1
    package var idleSeconds: Int64 = 300
    package var lossSeconds: Int64 = 600
    package var kills = 9
    package var handOffs = 3
    package var sources = 5
    package var sourceSeconds: Int64 = 60
    /// Chunks that wait for the sink before a hand-over.
    package var backlogChunks = 200
    /// Readings that every gateway stores first, so that each has a log to announce.
    package var readings = 8

    /// Large clusters take long to simulate, so they get fewer kills and shorter times, which the table states.
    package init(gateways: Int) {
        if gateways > 100 { (lossSeconds, kills, handOffs) = (300, 5, 2) }
        if gateways > 500 {
            idleSeconds = 120
            lossSeconds = 300
            kills = 5
            handOffs = 1
            // With a log on every gateway, a thousand gossip states would take 8 GB.
            readings = 0
        }
    }
}

/// Measures one cluster. The same plan always gives the same result.
package struct Figures {
    let site: FigureSite
    let plan: FigurePlan
    var row: FigureRow
    let report: (String) -> Void

    /// - Parameter say: Receives a line of progress after each part.
    package static func measure(gateways: Int, plan: FigurePlan, say: @escaping (String) -> Void) -> FigureRow {
        let site = FigureSite(gateways: gateways, seed: plan.seed)
        var figures = Figures(site: site, plan: plan, row: FigureRow(gateways: gateways), report: say)
        figures.join()
        figures.measureIdle()
        figures.measureDetection()
        figures.row.copiesAtOnce = figures.copies(window: .zero)
        figures.row.copiesInSecond = figures.copies(window: .seconds(1))
        figures.measureHandOffs()
        figures.measureLoss()
        figures.row.events = site.events
        figures.row.simulated = site.time
        return figures.row
    }

    func seconds(_ time: Int64) -> String { SimulatedTime.text(time) }

    // MARK: Joining and idling

    /// Waits until all gateways have booted and know each other. In smaller clusters every gateway then stores a few
    /// readings, so that it has a log, devices and uploads to announce.
    mutating func join() {
        for _ in 0..<90 where row.joined == nil {
            if site.run(within: 10, until: { $0.isComplete }) { row.joined = site.time }
            if row.joined == nil {
                report("\(seconds(site.time)): each gateway knows \(site.fewestKnown) others or more")
            }
        }
        report("all gateways know each other after \(seconds(site.time))")
        let values = (0..<plan.readings).map(Double.init)
        if !values.isEmpty { for index in site.living { site.submit(values, at: index, window: .seconds(1)) } }
        site.run(seconds: 10)
        for _ in 0..<45 where row.converged == nil {
            if site.run(within: 20, asking: 5, until: { $0.hasConverged }) { row.converged = site.time }
            if row.converged == nil { report("\(seconds(site.time)): \(site.differing) gateways have another state") }
        }
        report("all gateways have the same state after \(seconds(site.time))")
        // The last consequence of an upload is announced a minute later: the sink's counts per stream.
        site.run(seconds: plan.readings > 0 ? 120 : 60)
    }

    mutating func measureIdle() {
        let before = site.traffic
        site.traffic = FigureTraffic()
        site.run(seconds: plan.idleSeconds)
        let traffic = site.traffic
        site.traffic = before
        let share = 1 / Double(plan.idleSeconds) / Double(site.living.count)
        row.idle.bytesPerSecond = Double(traffic.bytes) * share
        row.idle.datagrams = Double(traffic.datagrams.bytes) * share
        row.idle.streams = Double(traffic.streams.bytes) * share
        row.idle.payload = Double(traffic.payload) * share
        row.idle.seconds = plan.idleSeconds
        row.idle.parts = traffic.kinds.enumerated().filter { $0.element.messages > 0 }.map { kind, count in
            FigureRow.Part(
                name: FigureTraffic.name(ofKind: kind), messagesPerSecond: Double(count.messages) * share,
                bytesPerSecond: Double(count.bytes) * share)
        }
        report("idle: \(row.idle.bytesPerSecond) bytes/s for each gateway")
        for part in row.idle.parts {
            report("  \(part.name): \(part.messagesPerSecond) messages/s, \(part.bytesPerSecond) bytes/s")
        }
    }

    /// Counts false deaths while half of all datagrams are lost, independently of each other. Streams keep working.
    mutating func measureLoss() {
        _ = site.run(within: 300, until: { $0.isComplete })
        let before = site.counts
        site.lost = 500
        site.run(seconds: plan.lossSeconds)
        site.lost = 0
        let after = site.counts
        row.loss = FigureRow.Loss(
            percent: 50, seconds: plan.lossSeconds, deaths: after.deaths - before.deaths,
            suspicions: after.suspicions - before.suspicions)
        report("under loss: \(row.loss.deaths) false deaths, \(row.loss.suspicions) suspicions")
    }
}

extension FigureSite {
    /// `true` if all gateways run and see all others alive.
    var isComplete: Bool {
        let wanted = living.count - 1
        guard wanted == gateways.count - 1 else { return false }
        return gateways.allSatisfy { gateway in
            guard let members = gateway.core?.cluster?.membership.members, members.count == wanted else { return false }
            return members.allSatisfy { $0.state == .alive }
        }
    }

    /// The smallest number of present members that any gateway knows.
    var fewestKnown: Int { gateways.map { $0.core?.cluster?.membership.presentNodes.count ?? 0 }.min() ?? 0 }

    /// Number of gateways whose gossip state differs from that of the first.
    var differing: Int {
        guard let first = gateways.first?.core?.cluster?.gossip.context else { return gateways.count }
        return gateways.count { $0.core?.cluster?.gossip.context != first }
    }

    /// `true` if all gateways have the same gossip state.
    var hasConverged: Bool { differing == 0 }

    /// Deaths and suspicions that all gateways have counted since their start.
    var counts: (deaths: UInt64, suspicions: UInt64) {
        gateways.reduce((0, 0)) { sum, gateway in
            guard let counts = gateway.core?.cluster?.membership.counts else { return sum }
            return (sum.0 + counts.deaths, sum.1 + counts.suspicions)
        }
    }
}
