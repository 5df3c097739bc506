// Pure.
package import Environment
import LogFormat
package import Model

/// Connects the ``LossWatch`` with the link, the stamps and the peers.
extension SharedBroker {
    /// Periods of losses get their times from the last call.
    package mutating func setClock(_ timestamp: Timestamp, now: MonotonicInstant) {
        lossWatch.clock.set(timestamp, now: now)
    }

    /// `true` while a loss may have happened that the status does not show yet.
    package var isLookingForLosses: Bool {
        lossWatch.sessions.awaitsPeers || stamped.isInUse && stamped.missing.nextCount != nil
    }

    mutating func watchSession(
        hasSession: Bool, newID: UInt64, now: MonotonicInstant, _ out: inout [SharedBrokerDirective]
    ) {
        let formerID = lossWatch.sessions.id
        switch lossWatch.connected(hasSession: hasSession, newID: newID, now: now) {
        case .resumed: break
        case .first: stamped.missing.reset(now: now)
        case .lost: out.append(.sessionLost)
        }
        if lossWatch.sessions.id != formerID { publishLocation(&out) }
    }

    mutating func proceedWithLosses(now: MonotonicInstant, _ update: inout StampUpdate) {
        lossWatch.add(missing: exchange(&stamped.missing.found, with: 0))
        if lossWatch.sessions.proceed(now: now) {
            let isCovered = areAllRoutesCovered
            if let period = lossWatch.sessions.takeSuspected(), !isCovered { lossWatch.add(period) }
        }
        lossWatch.proceed(now: now, &update)
    }

    private var areAllRoutesCovered: Bool {
        let covering = feed.peers.filter { lossWatch.sessions.isCovering($0.node) }
        return wanted.allSatisfy { route in
            covering.contains { peer in
                feed.role(of: peer, route) != nil
                    || stamped.otherVersionReaders[route.short]?.contains(peer.node) == true
            }
        }
    }
}
