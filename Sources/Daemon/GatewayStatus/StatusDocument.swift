package import Devices
package import Environment
package import GatewayCore
package import GatewaySetup
package import Model
import MQTTLink
import RingLog
import Uploads
package import Supervision
import SupervisionCore
import TOMLConfiguration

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
    package let core: GatewayCore
    /// How long the disk has been busy with the present commit; `nil` while it is idle.
    package let commitAge: Duration?
    package let tree: TreeNode
    package let brokers: [BrokerDocument]
    /// Devices of which no message could be decoded lately, with the last fault.
    let unreadable: [(device: DeviceID, fault: Rejection)]
    /// `nil` without `[cluster]`.
    package let cluster: ClusterDocument?
    let control: ControlDocument
    package let monitoring: MonitoringDocument
    package let staleDevices: [DeviceID]
    /// The findings of the start, and files that were set aside.
    let recovery: [String]
    let configuration: RunningConfiguration
    package let now: MonotonicInstant

    package init(
        gateway: String, node: NodeID, version: String, uptime: Duration, core: GatewayCore, commitAge: Duration?,
        tree: TreeNode, brokers: [BrokerDocument], unreadable: [(device: DeviceID, fault: Rejection)],
        cluster: ClusterDocument?, control: ControlDocument, monitoring: MonitoringDocument, staleDevices: [DeviceID],
        recovery: [String], configuration: RunningConfiguration, now: MonotonicInstant
    ) {
        self.gateway = gateway
        self.node = node
        self.version = version
        self.uptime = uptime
        self.core = core
        self.commitAge = commitAge
        self.tree = tree
        self.brokers = brokers
        self.unreadable = unreadable
        self.cluster = cluster
        self.control = control
        self.monitoring = monitoring
        self.staleDevices = staleDevices
        self.recovery = recovery
        self.configuration = configuration
        self.now = now
    }

    /// The disk counts as hung if a commit takes longer.
    private static let hungDisk = Duration.seconds(5)
    /// Devices that the reasons name. Further ones are counted.
    private static let devicesNamed = 5

    /// The state of the gateway, and a sentence for each reason why it is not `ok`.
    package var verdict: (health: Health, reasons: [String]) {
        var reasons: [String] = []
        if let memoryOnly = core.ring.statistics.memoryOnlyReason {
            reasons.append("readings stay in memory: \(memoryOnly)")
        }
        if let commitAge, commitAge > Self.hungDisk {
            reasons.append("the disk has not answered for \(commitAge.text)")
        }
        let failed = !reasons.isEmpty
        for retired in core.maintenance.retired {
            reasons.append("segment \(retired.segment) of the ring is not used any more: \(retired.reason)")
        }
        for broker in brokers where broker.link.state != .connected && broker.link.state != .connecting {
            let error = broker.link.lastFailure.map { ": \($0.message)" } ?? ""
            reasons.append("broker \(broker.name) is \(broker.link.state.rawValue)\(error)")
        }
        for broker in brokers { reasons += broker.reasons(now: now) }
        for (device, fault) in unreadable.prefix(Self.devicesNamed) {
            reasons.append("no message of device \(device) can be read: \(fault.detail)")
        }
        if unreadable.count > Self.devicesNamed {
            reasons.append("nor those of \(unreadable.count - Self.devicesNamed) other devices")
        }
        for sink in core.sinks {
            let snapshot = sink.machine.snapshot(now: now)
            if snapshot.breaker != .closed {
                reasons.append("sink \(sink.name) is unavailable" + (snapshot.lastError.map { ": \($0)" } ?? ""))
            }
        }
        reasons += cluster?.reasons(now: now) ?? []
        reasons += control.reasons + monitoring.problems
        reasons.append(contentsOf: Self.quarantined(tree))
        if let first = configuration.faults.first {
            let more = configuration.faults.count > 1 ? " (and \(configuration.faults.count - 1) more faults)" : ""
            reasons.append("the new configuration is not used: \(first)\(more)")
        } else if !configuration.waiting.isEmpty {
            let sections = configuration.waiting.joined(separator: ", ")
            reasons.append("the new configuration waits for a restart of the gateway: \(sections)")
        }
        if !core.isBalanced { reasons.append("the ledger does not balance") }
        return (failed ? .failed : reasons.isEmpty ? .ok : .degraded, reasons)
    }

    private static func quarantined(_ node: TreeNode) -> [String] {
        let own =
            node.state == .quarantined ? ["\(node.id) is quarantined: \(node.lastFailure ?? "failed too often")"] : []
        return own + node.children.flatMap { quarantined($0) }
    }

    /// - Parameter isBrief: `true` leaves out what grows with the devices: the tree and the ledger's streams.
    package func write(to json: inout JSONWriter, isBrief: Bool = false) {
        let (health, reasons) = verdict
        json.object { json in
            json.member("gateway", gateway)
            json.member("node", node.description)
            json.member("version", version)
            json.member("health", health.rawValue)
            json.list("reasons", reasons)
            json.member("uptime_s", uptime.components.seconds)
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
                $0.member("count", staleDevices.count)
                $0.list("first", staleDevices.prefix(Self.devicesNamed).map(\.rawValue))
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
