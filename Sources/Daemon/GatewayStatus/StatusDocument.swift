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
import Synchronization
import TOMLConfiguration
import Uploads

/// The object of `covey status --json`. It holds plain values only, so that a test can make one.
///
/// A class, because the code that copies a struct with the whole core takes 140 kB for each type that contains it.
package final class StatusDocument: Sendable {
    package enum Health: String, Sendable {
        case ok, degraded, failed
    }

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
    package let brokers: [BrokerDocument]
    let devices: DeviceFaults
    /// By name.
    package let uploads: [String: UploadDocument]

    /// `nil` without `[cluster]`.
    package let cluster: ClusterDocument?
    let control: ControlDocument
    package let monitoring: MonitoringDocument
    /// The findings of the start, and files that were set aside.
    let recovery: [String]
    let configuration: RunningConfiguration
    package let now: MonotonicInstant
    /// The most severe come first. Only `init` sets them.
    package nonisolated(unsafe) private(set) var conditions: [Condition] = []

    package init(
        gateway: String, node: NodeID, version: String, uptime: Duration, process: ProcessHistory, core: GatewayCore,
        cardBytesPerDay: Double?, commitAge: Duration?,
        tree: TreeNode, brokers: [BrokerDocument], devices: DeviceFaults, uploads: [String: UploadDocument],
        cluster: ClusterDocument?, control: ControlDocument, monitoring: MonitoringDocument,
        recovery: [String], configuration: RunningConfiguration, references: [Condition], monitor: ConditionMonitor,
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
        self.control = control
        self.monitoring = monitoring
        self.recovery = recovery
        self.configuration = configuration
        self.now = now
        let present = presentConditions + references
        let own = monitor.history.withLock { history in
            let losses = history.losses(
                of: core, brokers: brokers, monitoring: monitoring, lastRejections: devices.lastRejections,
                reported: devices.reported,
                now: now)
            let all = history.date(present + losses, now: now, wall: wall)
            return Condition.Severity.allCases.reversed().flatMap { severity in all.filter { $0.severity == severity } }
        }
        conditions = PeerConditions.merge(core.conditionsOfPeers, into: own)
    }

    /// Differs after a change that a page must show at once. Counters are not among them.
    package var digest: Int {
        let states = core.peers.map { "\($0.identity.name) \($0.state)" } + alarms.map(\.name)
        return (conditions.map { "\($0.code) \($0.subject) \($0.peer ?? "")" } + states).hashValue
    }

    /// The conditions that this gateway tells the others.
    package var publishedConditions: [Condition] { PeerConditions.published(conditions) }

    /// The state of this gateway, and a sentence for each reason why it is not `ok`.
    package var verdict: (health: Health, reasons: [String]) {
        let reasons = conditions.filter { $0.severity > .warning }
        return (reasons.first.map { $0.severity == .failed ? .failed : .degraded } ?? .ok, reasons.map(\.text))
    }

    /// Stale devices that are named. Further ones are counted.
    private static let devicesNamed = 5

    /// - Parameter isBrief: `true` leaves out what grows with the devices: the tree and the ledger's streams.
    package func write(to json: inout JSONWriter, isBrief: Bool = false) {
        let (health, reasons) = verdict
        json.object { json in
            json.member("gateway", gateway)
            json.member("node", node.description)
            json.member("version", version)
            json.member("health", health.rawValue)
            json.list("reasons", reasons)
            json.key("conditions")
            json.array { json in for condition in conditions { condition.write(to: &json) } }
            json.member("uptime_s", uptime.components.seconds)
            json.member("crashes", process.crashes)
            json.member("power_cuts", process.powerCuts)
            json.key("configuration")
            configuration.write(to: &json)
            json.key("ledger")
            writeLedger(to: &json, withStreams: !isBrief)
            if !isBrief {
                json.key("tree")
                tree.write(to: &json, now: now)
            }
            json.key("ring")
            writeRing(to: &json)
            json.key("uploads")
            writeUploads(to: &json)
            json.key("brokers")
            json.array { json in
                for broker in brokers { broker.write(to: &json, now: now) }
            }
            json.key("peers")
            core.writePeers(to: &json, now: now)
            json.key("covey")
            if let cluster { cluster.write(to: &json) } else { json.null() }
            control.writeMembers(to: &json)
            json.key("alarms")
            writeAlarms(to: &json)
            json.key("holdings")
            writeHoldings(to: &json)
            json.key("stale_devices")
            json.object {
                $0.member("count", devices.stale.count)
                $0.list("first", devices.stale.prefix(Self.devicesNamed).map(\.rawValue))
            }
        }
    }
}

extension RunningConfiguration {
    fileprivate func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("since_t", since.rawValue)
            json.list("faults", faults)
            json.list("waits_for_restart", waiting)
            json.list("advice", current.advice)
        }
    }
}
