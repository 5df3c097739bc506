package import APIDocuments
import Devices
package import Environment
package import GatewayCore
package import GatewaySetup
import MQTTLink
import Membership
package import Model
import RingLog
package import Supervision
package import SupervisionCore
import Rules
import Synchronization
import TOMLConfiguration
import Uploads

/// The state of all parts of a gateway at one moment. Its status, its conditions and its metrics are made from this.
///
/// A class, because the code that copies a struct with the whole core takes 140 kB for each type that contains it.
package final class StatusSnapshot: Sendable {
    package let gateway: String
    package let node: NodeID
    package let version: String
    package let uptime: Duration
    let process: ProcessHistory
    package let core: GatewayCore
    /// The writes of all programs; `nil` while they are not known.
    let cardBytesPerDay: Double?
    /// How long the disk has been busy with the present commit; `nil` while it is idle.
    package let commitAge: Duration?
    package let tree: TreeNode
    package let brokers: [BrokerSnapshot]
    let devices: DeviceProblems
    /// By name.
    package let uploads: [String: UploadFigures]

    /// `nil` without `[cluster]`.
    package let cluster: ClusterSnapshot?
    let commandHub: CommandHubSnapshot
    package let monitoring: MonitoringSnapshot
    /// The findings of the start, and files that were set aside.
    let recovery: [String]
    /// The mount point of an overlay that keeps the changes of the data directory in memory.
    let overlay: String?
    let configuration: RunningConfiguration
    package let now: MonotonicInstant
    /// The most severe come first. Only `init` sets them.
    package nonisolated(unsafe) private(set) var conditions: [Condition] = []
    /// The conditions of this gateway that the rules have not found themselves. Only `init` sets them.
    package nonisolated(unsafe) private(set) var conditionsBesideRules: [Condition] = []

    package init(
        gateway: String, node: NodeID, version: String, uptime: Duration, process: ProcessHistory, core: GatewayCore,
        cardBytesPerDay: Double?, commitAge: Duration?,
        tree: TreeNode, brokers: [BrokerSnapshot], devices: DeviceProblems, uploads: [String: UploadFigures],
        cluster: ClusterSnapshot?, commandHub: CommandHubSnapshot, monitoring: MonitoringSnapshot,
        recovery: [String], overlay: String?, configuration: RunningConfiguration, references: [Condition],
        monitor: ConditionMonitor,
        now: MonotonicInstant, wall: UnixTime
    ) {
        self.gateway = gateway
        self.node = node
        self.version = version
        self.uptime = uptime
        self.process = process
        self.core = core
        self.cardBytesPerDay = cardBytesPerDay
        self.commitAge = commitAge
        self.tree = tree
        self.brokers = brokers
        self.devices = devices
        self.uploads = uploads
        self.cluster = cluster
        self.commandHub = commandHub
        self.monitoring = monitoring
        self.recovery = recovery
        self.overlay = overlay
        self.configuration = configuration
        self.now = now
        let before = conditionsOfParts
        var after = conditionsOfProcess + references
        let own = monitor.history.withLock { history in
            after += history.losses(
                of: core, brokers: brokers, monitoring: monitoring, lastRejections: devices.lastRejections,
                reported: devices.reported, isDeviceTableFull: devices.isTableFull,
                now: now)
            let all = history.date(before + monitoring.ruleConditions + after, now: now, wall: wall)
            return Condition.Severity.allCases.reversed().flatMap { severity in all.filter { $0.severity == severity } }
        }
        // Its parts have stopped on purpose.
        if hasLeftCluster {
            conditions = own.filter { $0.code == ConditionKind.leavingCluster.code || $0.severity == .failed }
            conditionsBesideRules = conditions
            return
        }
        conditionsBesideRules = before + after
        let all = PeerConditions.merge(core.conditionsOfPeers, into: own)
        conditions = monitoring.diagnosis?.explained(all, wall: wall) ?? all
    }

    package var hasLeftCluster: Bool { if case .left = cluster?.departure { true } else { false } }

    /// Differs after a change that a page must show at once. Counters are not among them.
    package var digest: Int {
        let states = core.peers.map { "\($0.identity.name) \($0.state)" } + alarms.map(\.name)
        return (conditions.map { "\($0.code) \($0.subject) \($0.peer ?? "")" } + states).hashValue
    }

    /// The conditions that this gateway tells the others.
    package var publishedConditions: [Condition] { PeerConditions.published(conditions) }

    /// The state of this gateway, and a sentence for each reason why it is not `ok`.
    package var verdict: (health: HealthState, reasons: [String]) {
        let reasons = conditions.filter { $0.severity > .warning }
        return (reasons.first.map { $0.severity == .failed ? .failed : .degraded } ?? .ok, reasons.map(\.text))
    }
}
