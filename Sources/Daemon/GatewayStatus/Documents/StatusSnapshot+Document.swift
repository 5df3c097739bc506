package import APIDocuments
import GatewaySetup
import Model
import Devices
import Environment
import GatewaySetup
import Model
import Supervision
import SupervisionCore
import TOMLConfiguration

extension StatusSnapshot {
    /// Stale devices that are named. Further ones are counted.
    private static let devicesNamed = 5

    /// - Parameters:
    ///   - isBrief: `true` leaves out what grows with the devices: the tree and the ledger's streams.
    ///   - isForOwner: `true` includes the texts of configuration errors.
    package func document(isBrief: Bool = false, isForOwner: Bool = false) -> StatusDocument {
        var status = StatusDocument()
        status.gateway = gateway
        status.node = node.description
        status.version = version
        status.health = verdict.health
        status.conditions = conditions.map { condition in
            var shown = condition
            if isForOwner, let text = condition.ownerText { shown.text = text }
            return shown
        }
        status.reasons = status.conditions.filter { $0.severity > .warning }.map(\.text)
        status.uptime = Int(uptime.components.seconds)
        status.crashes = process.crashes
        status.powerCuts = process.powerCuts
        status.configuration.since = configuration.since
        if let refusal = configuration.refusal {
            status.configuration.faults = isForOwner && !refusal.errors.isEmpty ? refusal.errors : [refusal.reason]
        }
        status.configuration.waiting = configuration.waiting
        status.configuration.advice = configuration.current.advice
        status.ledger = ledgerDocument(isBrief: isBrief)
        if !isBrief { status.tree = document(of: tree) }
        status.ring = ringDocument
        status.uploads = uploadDocuments
        status.brokers = brokers.map { $0.document(now: now) }
        status.peers = core.peerDocuments(now: now)
        status.cluster = cluster?.document
        status.buckets = commandHub.buckets.map(\.document)
        status.commands = commandHub.commands
        status.alarms = alarms
        status.holdings = holdings
        status.staleDevices.count = devices.stale.count
        status.staleDevices.first = devices.stale.prefix(Self.devicesNamed).map(\.rawValue)
        return status
    }

    private func document(of node: TreeNode) -> TreeDocument {
        TreeDocument {
            $0.id = node.id
            $0.kind = node.kind.rawValue
            $0.strategy = node.strategy?.rawValue
            $0.state = node.state.rawValue
            $0.timeInState = Int(node.since.duration(to: now).nanoseconds / 1_000_000)
            $0.restarts = node.restarts
            $0.stuck = node.stuck
            $0.abandoned = node.abandoned
            $0.lastFailure = node.lastFailure
            $0.children = node.kind == .supervisor ? node.children.map(document) : nil
        }
    }
}
