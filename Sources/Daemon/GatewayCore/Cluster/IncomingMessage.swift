import Environment
import GossipState
import Membership
import Model
import Replication

/// A message of a peer that this gateway accepts, by the part of the gateway that it is for.
enum IncomingMessage {
    case membership(MembershipEvent)
    case gossip(GossipEvent)
    case replication(ReplicationEvent)
    case keys(KeyEvent)
    case brokers(BrokerNews)
    case query([UInt8], from: NodeID)
}

extension Cluster {
    /// Returns `nil` for a message that is ignored, and counts it by the reason. Only membership accepts messages of
    /// strangers, and only membership and gossip accept datagrams.
    mutating func accept(
        _ bytes: [UInt8], asFrame isFrame: Bool, from address: PeerAddress, now: MonotonicInstant
    ) -> IncomingMessage? {
        switch Envelope.open(bytes) {
        case .membership(let payload):
            return .membership(isFrame ? .frame(payload, from: address) : .datagram(payload, from: address))
        case .gossip(let sender, let payload):
            guard isKnown(sender) else { return nil }
            return .gossip(isFrame ? .frame(payload, from: sender.node) : .datagram(payload, from: sender.node))
        case .replication(let sender, let payload):
            return acceptsFrame(isFrame, from: sender) ? .replication(.frame(payload, from: sender.node)) : nil
        case .keys(let sender, let payload):
            return acceptsFrame(isFrame, from: sender) ? .keys(.message(payload, from: sender.node)) : nil
        case .brokers(let sender, let payload):
            return acceptsFrame(isFrame, from: sender) ? .brokers(.message(payload, from: sender.node)) : nil
        case .queries(let sender, let payload):
            return acceptsFrame(isFrame, from: sender) ? .query(payload, from: sender.node) : nil
        case nil:
            ignoreUnreadable(bytes, from: address, now: now)
            return nil
        }
    }

    private mutating func isKnown(_ sender: Envelope.Sender) -> Bool {
        if isPresent(sender) { return true }
        ignored.add(1, for: "from a stranger")
        return false
    }

    private mutating func acceptsFrame(_ isFrame: Bool, from sender: Envelope.Sender) -> Bool {
        guard isKnown(sender) else { return false }
        if !isFrame { ignored.add(1, for: "not for datagrams") }
        return isFrame
    }

    /// The sender has the cluster's key, so another version is remembered for the status.
    private mutating func ignoreUnreadable(_ bytes: [UInt8], from address: PeerAddress, now: MonotonicInstant) {
        if let major = Envelope.otherVersion(bytes) {
            otherVersion = (address, major, now)
            ignored.add(1, for: "of another major version")
        } else {
            let isLaterKind = Envelope.isLaterKind(bytes)
            ignored.add(1, for: isLaterKind ? "of a kind that this version does not know" : "not a message")
        }
    }
}
