import Membership
import Model

/// The members as last announced to the other state machines, and their states in the log.
struct AnnouncedMembers: Sendable {
    /// Alive or suspect.
    private(set) var alive: [NodeID] = []
    /// All that may come back with what they hold: those that have left do not.
    private(set) var known: [NodeID] = []
    private var loggedStates: [NodeID: MemberState] = [:]

    /// Returns `false` if nothing has changed.
    mutating func update(from membership: Membership) -> Bool {
        let alive = membership.presentNodes
        let known = membership.remainingNodes
        guard alive != self.alive || known != self.known else { return false }
        self.alive = alive
        self.known = known
        return true
    }

    /// The line for the log; `nil` if it has that state of the member already, or if the member may still be starting.
    mutating func report(on member: Member) -> Report? {
        guard !member.isAwaited else { return nil }
        let node = member.identity.node
        guard loggedStates.updateValue(member.state, forKey: node) != member.state else { return nil }
        let gateway = "gateway \(member.identity.name) at \(member.address.text)"
        switch member.state {
        case .alive: return Report(.notice, "\(gateway) is alive")
        case .suspect: return Report(.notice, "\(gateway) does not answer")
        case .dead: return Report(.warning, "\(gateway) is dead: others do its work until it comes back")
        case .left: return Report(.notice, "\(gateway) has left")
        case .forgotten:
            loggedStates[node] = nil
            return Report(.notice, "\(gateway) is forgotten")
        }
    }
}

extension Cluster {
    /// Returns the members if they have changed.
    mutating func updateMembers() -> AnnouncedMembers? {
        announcedMembers.update(from: membership) ? announcedMembers : nil
    }
}
