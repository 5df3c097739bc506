import Environment
import GatewayCore
import GatewayStatus
import Logging
import Posix
import Supervision
import Synchronization

/// The state of a gateway that leaves its cluster for good. It accepts no more readings, waits until other gateways hold all of its readings,
/// announces its departure, and then stays idle. It does not exit, as systemd would start it again, and it would join again.
final class ClusterLeave: Sendable {
    private let held = Mutex(ClusterDocument.Departure.staying)
    private let abandoned = Mutex<(uploads: [OptionalBacklog], copies: UInt64)>(([], 0))

    /// Readings that optional uploads lacked when the uploads were stopped.
    var notUploaded: [OptionalBacklog] { abandoned.withLock { $0.uploads } }
    /// Readings that had too few copies at that time.
    var notCopied: UInt64 { abandoned.withLock { $0.copies } }
    var state: ClusterDocument.Departure { held.withLock(\.self) }

    /// Returns `false` if the gateway is leaving already.
    func begin() -> Bool {
        held.withLock { state in
            guard state == .staying else { return false }
            state = .emptying
            return true
        }
    }

    fileprivate func enter(_ state: ClusterDocument.Departure) { held.withLock { $0 = state } }

    fileprivate func abandon(_ backlogs: [OptionalBacklog], uncopied: UInt64) {
        abandoned.withLock { $0 = (backlogs, uncopied) }
    }

    /// The cluster has the announcement.
    func announced() { enter(.left) }
}

extension Gateway {
    /// Performs the actions of ``LeavePlan``.
    struct LeaveTask: Sendable {
        let parts: Parts
        let supervisor: Supervisor
        let logger: Logger

        func run() async throws {
            logger.notice("leaving the cluster: no more readings are accepted")
            for source in ["discovery", "devices", "brokers"] { await stop(source) }
            await parts.ingestLinks.endSharing()
            let clock = parts.clock
            var plan = LeavePlan()
            while true {
                // Only the first stage needs them.
                let (isEmpty, optional, copies) =
                    plan.stage == .emptying
                    ? await parts.gateway.read { ($0.isDispensable, $0.optionalBacklogs, $0.optionalCopies) }
                    : (true, [], 0)
                let isAnnounced = parts.departure.state == .left
                let actions = plan.step(
                    isEmpty: isEmpty, optional: optional, optionalCopies: copies, isAnnounced: isAnnounced,
                    now: clock.now)
                if actions.contains(.stopUploads) { report(optional, uncopied: copies) }
                for action in actions {
                    await perform(action)
                }
                if plan.stage == .left { break }
                try await clock.sleep(until: clock.now.advanced(by: LeavePlan.interval))
            }
            parts.departure.announced()
            logger.notice("this gateway has left its cluster and is idle: stop it, or restart it to join again")
        }

        private func report(_ backlogs: [OptionalBacklog], uncopied: UInt64) {
            parts.departure.abandon(backlogs, uncopied: uncopied)
            if uncopied > 0 {
                logger.warning("leaving with \(uncopied) readings that peers do not copy: covey ring export saves them")
            }
            for backlog in backlogs {
                logger.warning(
                    """
                    leaving without \(backlog.readings) readings for upload \(backlog.upload), which is not required and made no progress: \
                    restart this gateway to upload them
                    """)
            }
        }

        private func perform(_ action: LeavePlan.Action) async {
            switch action {
            case .stopUploads:
                parts.departure.enter(.leaving)
                await stop("uploads")
            case .announce: await parts.gateway.handle(.leave)
            case .stopLink:
                for part in ["seeds", "link"] { await stop(part, under: ["covey"]) }
                await parts.joined.clear(store: parts.store, log: parts.log)
            }
        }

        private func stop(_ child: String, under: [String] = []) async {
            do {
                try await supervisor.remove(child, under: under)
            } catch {
                logger.warning("\(child) was not stopped: \(error)")
            }
        }
    }
}
