import SharedState

/// The faults of a simulation. Each seed uses some of those that are allowed.
public enum StateFault: String, CaseIterable, Sendable {
    /// With the store `memory`, this loses the store.
    case powerCut
    case lostDisk
    /// A replica starts on an earlier image of its store.
    case oldDisk
    /// A replica starts on a copy of another's store.
    case clonedDisk
    case partition
    case oneWayPartition
    /// Messages are lost, repeated, and up to two seconds late.
    case unreliableNetwork
    /// A wall clock steps to 1970, or years ahead.
    case clockSkew
    /// A replica stands still for up to eight seconds.
    case pause
    /// Two stores are lost at once, or an old one is used while a replica is away, possibly a backup of a running
    /// replica. If a model then reports a loss, it only has to converge, be available again, and keep
    /// ``StateProperty/uniqueRevisions``.
    case excessiveLoss
}

/// Runs a cluster under faults. A store is lost only after the cluster has recovered from the previous loss.
package final class FaultInjector {
    typealias Node = SimulatedCluster.Node

    /// Long enough for late messages, and for two heartbeats after them.
    private static let recoveryTime = Duration.seconds(7)

    private(set) var injected: Set<StateFault> = []
    /// For each lost store, by its label: the time from which its writes may not have reached a peer.
    private(set) var unreplicatedSince: [String: Duration] = [:]
    /// Counts the starts on old stores.
    private(set) var rollbacks = 0

    private let cluster: SimulatedCluster
    private let scheduler: Scheduler
    private let faults: [StateFault]

    package init(_ cluster: SimulatedCluster, allowed: Set<StateFault>) {
        self.cluster = cluster
        scheduler = cluster.scheduler
        faults = StateFault.allCases.filter { fault in
            let share = [.excessiveLoss: 15, .lostDisk: 30, .oldDisk: 30, .clonedDisk: 20][fault] ?? 75
            return cluster.scheduler.chance(percent: share) && allowed.contains(fault)
        }
    }

    package func run(for duration: Duration) {
        let end = scheduler.now + duration
        let pace = Duration.milliseconds(scheduler.pick([200, 1000, 3000]))
        while scheduler.now < end {
            scheduler.run(for: scheduler.time(upTo: pace))
            if !faults.isEmpty { inject(scheduler.pick(faults), at: scheduler.pick(cluster.nodes), pace: pace) }
        }
    }

    /// Ends all faults. Returns the problem if the replicas do not recover within a minute.
    @discardableResult
    package func heal() -> String? {
        cluster.log("all faults end")
        cluster.unreliability = 0
        for node in cluster.nodes {
            node.cutOff = []
            cluster.start(node)
        }
        let pause = cluster.nodes.reduce(Duration.zero) { max($0, $1.pausedUntil - scheduler.now) }
        scheduler.run(for: pause + Self.recoveryTime)
        for _ in 0..<60 where problem != nil { scheduler.run(for: .seconds(1)) }
        return problem
    }

    private var problem: String? {
        for node in cluster.nodes {
            guard let status = node.replica?.status else { continue }
            if status.unavailable != nil || !status.missingVoters.isEmpty { return "\(node.name) has \(status)" }
        }
        return nil
    }

    private func inject(_ fault: StateFault, at node: Node, pace: Duration) {
        let other = scheduler.pick(cluster.nodes.filter { $0 !== node })
        let length = scheduler.time(upTo: pace * scheduler.pick([1, 1, 4]))
        injected.insert(fault)
        cluster.log("\(fault) at \(node.name), with \(other.name), for \(length)")
        switch fault {
        case .powerCut where cluster.store == .disk:
            for victim in scheduler.chance(percent: 10) ? cluster.nodes : [node] { restart(victim, after: length) }
        case .powerCut, .lostDisk:
            loseStores(of: [node], lagging: other) { self.cluster.bug?.recordsAfterLoss(node.records) ?? [:] }
        case .clonedDisk: loseStores(of: [node], lagging: other) { other.records }
        case .oldDisk: rollBack(node, away: nil)
        case .excessiveLoss:
            if cluster.store == .disk, scheduler.chance(percent: 65) {
                return scheduler.chance(percent: 50) ? rollBack(node, away: other) : restoreBackup()
            }
            loseStores(of: [node, other], lagging: scheduler.pick(cluster.nodes)) { [:] }
        case .partition: isolate(scheduler.chance(percent: 50) ? [node] : [node, other], for: length)
        case .oneWayPartition: cut(node, from: other, for: length)
        case .unreliableNetwork: cluster.unreliability = scheduler.pick([0, 5, 15, 30])
        case .clockSkew: node.wallOffset = scheduler.pick([0, 1_799_999_940_000, 1_800_000_000_000, 1_900_000_000_000])
        case .pause: node.pausedUntil = max(node.pausedUntil, scheduler.now + min(length, .seconds(8)))
        }
    }

    private func restart(_ node: Node, after time: Duration) {
        cluster.cutPower(of: node)
        scheduler.after(time) { self.cluster.start(node) }
    }

    private func cut(_ sender: Node, from receiver: Node, for time: Duration) {
        sender.cutOff.insert(receiver.name)
        scheduler.after(time) { sender.cutOff.remove(receiver.name) }
    }

    private func isolate(_ group: [Node], for time: Duration) {
        for outside in cluster.nodes where !group.contains(where: { $0 === outside }) {
            for inside in group {
                cut(inside, from: outside, for: time)
                cut(outside, from: inside, for: time)
            }
        }
    }

    /// Another replica misses the last writes before the loss, so that few have them.
    private func loseStores(of victims: [Node], lagging: Node?, leaving records: () -> [BucketKey: [UInt8]]) {
        heal()
        let since = scheduler.now - .seconds(1)
        if let lagging {
            isolate([lagging], for: .seconds(1))
            scheduler.run(for: .seconds(1))
        }
        for node in victims {
            restart(node, after: scheduler.time(upTo: .milliseconds(300)))
            unreplicatedSince[node.label] = since
            node.records = records()
            node.lostStores += 1
        }
    }

    private func rollBack(_ node: Node, away: Node?) {
        // An image of the present run is found by its count of writes, one of an earlier run by its start number.
        let image = node.records
        if cluster.store == .disk, scheduler.chance(percent: 50) { cluster.cutPower(of: node) }
        scheduler.run(for: .seconds(2))
        loseStores(of: [node], lagging: nil) { image }
        rollbacks += 1
        if let away { isolate([away], for: .seconds(6)) }
        scheduler.run(for: Self.recoveryTime + .seconds(3))
    }

    /// One replica is off while two write. One of these returns with a backup from before the writes, and the other,
    /// the witness, returns only after the first two have answered requests.
    private func restoreBackup() {
        heal()
        var trio = Array(cluster.nodes.prefix(3))
        let restored = trio.remove(at: scheduler.pick([0, 1, 2]))
        let lagging = trio.remove(at: scheduler.pick([0, 1]))
        let witness = trio[0]
        cluster.log("\(restored.name) is backed up, and \(witness.name) is the witness")
        let image = restored.records
        unreplicatedSince[restored.label] = scheduler.now
        cluster.cutPower(of: lagging)
        scheduler.run(for: scheduler.time(upTo: .seconds(3)))
        // The witness learns of a write one message after the client does, so the very last write may go unnoticed.
        cluster.holdsRequests = true
        while cluster.hasOpenRequests { scheduler.run(for: .milliseconds(100)) }
        scheduler.run(for: .milliseconds(500))
        let absence = Duration.seconds(8)
        let isPaused = scheduler.chance(percent: 50)
        for node in isPaused ? [restored] : cluster.nodes { cluster.cutPower(of: node) }
        if isPaused { witness.pausedUntil = scheduler.now + absence }
        restored.records = image
        restored.lostStores += 1
        rollbacks += 1
        for node in cluster.nodes where node !== witness { cluster.start(node) }
        cluster.holdsRequests = false
        scheduler.run(for: absence)
        cluster.start(witness)
        scheduler.run(for: Self.recoveryTime + .seconds(3))
    }
}
