import Environment
package import Model

/// A configured address through which the cluster may be reached. Tried for ever, except while a present member is
/// known to be there.
struct Seed: Hashable, Sendable {
    let address: PeerAddress
    /// The sequence number of the last attempt, which identifies the answer.
    var sequence: UInt64 = 0
    /// The member that answered there last.
    var node: NodeID?
    var isSelf = false
}

extension Membership {
    mutating func replaceSeeds(_ addresses: [PeerAddress]) {
        var kept: [Seed] = []
        for address in addresses.prefix(MembershipLimits.seeds)
        where address != self.address && !kept.contains(where: { $0.address == address }) {
            kept.append(seeds.first { $0.address == address } ?? Seed(address: address))
        }
        seeds = kept
        seedPosition = 0
    }

    mutating func setSeeds(_ addresses: [PeerAddress], _ now: MonotonicInstant) {
        replaceSeeds(addresses)
        joinPause = settings.minJoinPause
        nextJoinAt = seeds.isEmpty ? .never : now
    }

    /// Contacts a few of the seeds without a known member: with the full state while this gateway is alone, otherwise
    /// with a digest.
    mutating func join(_ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator) {
        guard phase == .running, !seeds.isEmpty else {
            nextJoinAt = .never
            return
        }
        let open = seeds.indices.filter { needsJoin(seeds[$0]) }
        for offset in open.indices.prefix(MembershipLimits.seedsPerAttempt) {
            let index = open[(seedPosition + offset) % open.count]
            // The requests of other gateways look like answers, so their numbers must differ from these.
            let sequence = identity.start.rawValue &+ nextSequence()
            seeds[index].sequence = sequence
            let address = seeds[index].address
            if presentCount == 0 {
                sendState(sequence: sequence, wantsAnswer: true, to: nil, at: address, now)
            } else {
                // A seed that never comes back must not cost a whole state each time.
                send(.sync(sequence: sequence, digest: digest), to: nil, at: address, by: .frame)
            }
        }
        seedPosition = open.isEmpty ? 0 : (seedPosition + MembershipLimits.seedsPerAttempt) % open.count
        let fifth = joinPause.nanoseconds / 5
        nextJoinAt = now.advanced(by: joinPause + .nanoseconds(Int64.random(in: -fifth...fifth, using: &rng)))
        joinPause = min(joinPause * 3 / 2, settings.maxJoinPause)
    }

    /// Finds members after all have got other addresses. One with another state answers with that, as it does for a
    /// seed.
    mutating func search(at address: PeerAddress) {
        guard phase == .running, deadCount > 0 || presentCount == 0 && !seeds.isEmpty else { return }
        send(.sync(sequence: nextSequence(), digest: digest), to: nil, at: address, by: .datagram)
    }

    /// The member that answered last at a seed; `nil` if there was no answer.
    package func seedNode(at address: PeerAddress) -> NodeID? { seeds.first { $0.address == address }?.node }

    private func needsJoin(_ seed: Seed) -> Bool {
        if seed.isSelf { return false }
        if let node = seed.node, let member = member(node), member.state.isPresent { return false }
        return !members.contains { $0.address == seed.address && $0.state.isPresent }
    }

    mutating func seedAnswered(_ sequence: UInt64, _ node: NodeID, _ now: MonotonicInstant) {
        for index in seeds.indices where seeds[index].sequence == sequence && sequence != 0 {
            seeds[index].node = node
        }
    }
}
