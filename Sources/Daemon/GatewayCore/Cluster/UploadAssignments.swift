package import Environment
import Membership
package import Model
import Replication
import Uploads

/// The gateways that upload to one sink, for the logs that this gateway stores.
package struct UploadAssignments: Sendable {
    package struct Entry: Sendable {
        /// The owner of the log, or its uploader.
        package let gateway: LogOwners.Owner
        package let log: LogID
        /// Readings on this disk that the sink lacks, by the reports that have arrived.
        package let pending: UInt64
    }

    /// Logs of other gateways that this one uploads now. `gateway` is the owner.
    package var relayed: [Entry] = []
    /// Logs of this gateway that another one uploads now. `gateway` is the uploader.
    package var relayedBy: [Entry] = []
    /// The reason why no readings of this gateway are sent although some are pending; `nil` if some are sent, or if
    /// none are pending.
    package var reason: String?
}

extension GatewayCore {
    /// - Parameter index: The index of the sink in ``sinks``.
    package func assignments(_ index: Int, now: MonotonicInstant) -> UploadAssignments {
        var assignments = UploadAssignments()
        let sink = sinks[index]
        let snapshot = sink.machine.snapshot(now: now)
        let views = cluster.map { $0.coordinator.overview(of: $0.setup.sinks[index], now: now) } ?? []
        var wait: String?
        var isSending = false
        for view in views {
            let isOwn = view.log.node == cluster?.node
            if !isOwn, view.isUploadedHere {
                assignments.relayed.append(
                    UploadAssignments.Entry(gateway: owner(view.log.node), log: view.log.log, pending: view.pending))
            }
            guard isOwn else { continue }
            for peer in view.uploaders {
                assignments.relayedBy.append(
                    UploadAssignments.Entry(gateway: owner(peer), log: view.log.log, pending: view.pending))
            }
            if view.pending > 0, view.wait == nil { isSending = true }
            if let why = view.wait { wait = wait ?? text(why, view.uploaders, now: now) }
        }
        let isHeldBack = snapshot.breaker == .open && snapshot.counts.pending + relayedPending(assignments) > 0
        if isHeldBack {
            let retry = snapshot.retryIn.map { "; the next attempt is in \(max($0.components.seconds, 1)) s" } ?? ""
            assignments.reason = "the sink is unavailable" + (snapshot.lastError.map { ": \($0)" } ?? "") + retry
        } else if let deferral = sink.machine.breaker.deferral,
            snapshot.counts.pending + relayedPending(assignments) > 0
        {
            assignments.reason = deferral
        } else if !isSending, snapshot.fresh.chunks + snapshot.backFill.chunks == 0 {
            let order = "waits for older readings of the site, as the sink needs them first"
            assignments.reason = wait ?? (sink.machine.isWaitingForOrder && snapshot.counts.pending > 0 ? order : nil)

        }
        return assignments
    }

    private func relayedPending(_ assignments: UploadAssignments) -> UInt64 {
        assignments.relayed.reduce(0) { $0 + $1.pending }
    }

    private func owner(_ node: NodeID) -> LogOwners.Owner {
        LogOwners.Owner(node: node, name: cluster?.membership.member(node)?.identity.name ?? "")
    }

    private func text(_ wait: LogAssignmentView.Wait, _ uploaders: [NodeID], now: MonotonicInstant) -> String {
        switch wait {
        case .peer:
            let names = uploaders.map { owner($0) }.map { $0.name.isEmpty ? "\($0.node)" : $0.name }
            return "\(names.joined(separator: ", ")) uploads it: this gateway continues once that one has stopped"
        case .rank(let until):
            let seconds = max(now.duration(to: until).components.seconds, 1)
            return "waits for its turn: listens for \(seconds) s more whether a peer is at it"
        case .proof: return "waits for the proof that the sink has what peers say they uploaded"
        case .acknowledgement: return "waits until the next in rank has heard of the last receipts"
        }
    }
}
