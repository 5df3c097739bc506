// Pure.
import Environment
import Model

/// Whether this gateway processes a message without a stamp. It may have to, although another one owns the topic.
extension SharedFeed {
    /// Decides about a message that has just arrived.
    func verdict(_ message: SharedMessage) -> Verdict {
        let verdict = verdict(message.route, message.topic)
        guard verdict == .standBy, !unstamped.seen.contains(message) else { return verdict }
        if isConfirmed { return mayBeUnread(message) ? .process : .standBy }
        guard hasAllReports, !isAboutToOwn(message) else { return .wait }
        // The message came here before and was not acknowledged. If this gateway was its owner, others may have
        // forgotten the message.
        if message.isRedelivery, !hasCoveringPeer(message.route), !isKeptForBetterRank(message) { return .process }
        return isBackedByPeers ? .standBy : .wait
    }

    /// `true` if this gateway only listens, but is about to own the topic of a message with QoS 1. The present owner
    /// may decide about the message after that change, and stand by. One of the two must leave it unacknowledged.
    func isAboutToOwn(_ message: SharedMessage) -> Bool {
        guard case .joining = phase, message.messageID > 0, let steppedAt, isCaughtUp(now: steppedAt) else {
            return false
        }
        let own = rank(of: node, .primary, message.route, message.topic)
        return ranks(message.route, message.topic).allSatisfy { own > $0 }
    }

    /// `true` if the message is from this gateway's absence, and perhaps no other gateway has it.
    private func mayBeUnread(_ message: SharedMessage) -> Bool {
        isFromQueue(message) && !isBackedByPeers && !wasReadByPeer(message.route) && !isKeptForBetterRank(message)
    }

    /// `true` if the broker has kept the message for a peer that ranks before this gateway, too. After a power cut of
    /// the whole site, each gateway has all messages in its queue.
    private func isKeptForBetterRank(_ message: SharedMessage) -> Bool {
        // If gateways died one after the other, that peer may have acknowledged the message for one that is dead by
        // now.
        guard !unstamped.isRememberedByPeers else { return false }
        let own = ownRank(message.route, message.topic)
        return ranks(message.route, message.topic).contains { rank in
            rank > own && peers.contains { $0.node == rank.node && $0.entry.hasSession }
        }
    }

    private func hasCoveringPeer(_ route: RouteID) -> Bool {
        peers.contains { unstamped.coveringPeers.contains($0.node) && role(of: $0, route) != nil }
    }

    /// `true` if this gateway is the first in rank for a message that no reading gateway has. Other listening ones may
    /// have it, too.
    func isFirst(_ route: RouteID, _ topic: UInt64, amongListenersSince keptAt: MonotonicInstant) -> Bool {
        let own = rank(of: node, .primary, route, topic)
        return unstamped.listeners.allSatisfy {
            $0.since > keptAt || !isPresent($0.node) || rank(of: $0.node, .primary, route, topic) < own
        }
    }

    /// `true` if a present peer read the route during the whole absence of this gateway.
    func wasReadByPeer(_ route: RouteID) -> Bool {
        peers.contains { $0.coversLocalAbsence && role(of: $0, route) != nil }
    }
}
