import Environment
import Model

/// The check of a process that announces the node id of a present member at another address. It must prove that it is
/// alive, and then the known member must do so.
///
/// | newcomer answers | known member answers | result |
/// |---|---|---|
/// | no | not asked | an old or false message: ignored |
/// | yes | no | a restart elsewhere: accepted |
/// | yes | yes (or it is this one) | a clone: the younger process must take another node id; alarm |
///
/// The younger process is the one that started later according to its uptime; within the tolerance, the one with the
/// greater start id. So all members decide alike.
struct Challenge: Hashable, Sendable {
    struct Proof: Hashable {
        let startedAt: MonotonicInstant
        let nonce: UInt64
    }

    /// The record of the newcomer.
    let record: MemberRecord
    let address: PeerAddress
    var nonce: UInt64
    var tries = 0
    var nextAt: MonotonicInstant
    /// The start time of the newcomer and the nonce that it proved; `nil` before its answer.
    var newcomer: Proof?
}

/// A recent decision about a start, so that repeated records cause no new challenge.
struct Verdict: Hashable, Sendable {
    let start: StartID
    let until: MonotonicInstant
}

extension Membership {
    /// `true` once a member has checked this process. Until such a check ends, that member writes to the old address.
    package var wasChallenged: Bool { !provenNonces.isEmpty }

    func isResolved(_ start: StartID, _ now: MonotonicInstant) -> Bool {
        verdicts.contains { $0.start == start && $0.until > now }
    }

    private mutating func resolveClone(_ start: StartID, _ now: MonotonicInstant) {
        verdicts.removeAll { $0.until <= now || $0.start == start }
        if verdicts.count == MembershipLimits.verdicts { verdicts.removeFirst() }
        verdicts.append(Verdict(start: start, until: now.advanced(by: MembershipLimits.verdictTime)))
    }

    /// Opens a challenge. The first request is sent in the same step.
    mutating func challenge(_ record: MemberRecord, _ now: MonotonicInstant) {
        guard phase == .running, let profile = record.profile, challenges.count < MembershipLimits.challenges,
            !isResolved(record.start, now), !challenges.contains(where: { $0.record.start == record.start })
        else { return }
        challenges.append(Challenge(record: record, address: profile.address, nonce: 0, nextAt: now))
        nextChallengeAt = now
    }

    mutating func serveChallenges(_ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator) {
        for var challenge in challenges where now >= challenge.nextAt {
            guard let position = challenges.firstIndex(where: { $0.record.start == challenge.record.start }) else {
                continue
            }
            guard challenge.tries < settings.challengeTries else {
                challenges.remove(at: position)
                endUnanswered(challenge, now, &rng)
                continue
            }
            // All requests to one process have the same nonce, so that late answers count, too.
            if challenge.tries == 0 { challenge.nonce = rng.next() }
            challenge.tries += 1
            challenge.nextAt = now.advanced(by: settings.challengeInterval)
            challenges[position] = challenge
            sendChallenge(challenge)
        }
        nextChallengeAt = .never
        for challenge in challenges { nextChallengeAt = min(nextChallengeAt, challenge.nextAt) }
    }

    private mutating func sendChallenge(_ challenge: Challenge) {
        let node = challenge.record.node
        let isForNewcomer = challenge.newcomer == nil
        guard let address = isForNewcomer ? challenge.address : member(node)?.address else { return }
        let start = isForNewcomer ? challenge.record.start : member(node)?.identity.start
        let question = Message.challenge(nonce: challenge.nonce, node: node)
        send(question, to: start, at: address, by: .datagram)
        // Every second request also uses a stream, for networks that lose datagrams.
        if challenge.tries % 2 == 1 { send(question, to: start, at: address, by: .frame) }
    }

    /// Answers only for this run, and remembers the nonce: a later notice that this process is a clone must contain it.
    mutating func prove(
        _ nonce: UInt64, _ node: NodeID, _ envelope: Envelope, _ from: PeerAddress, _ way: Transport,
        _ now: MonotonicInstant
    ) {
        guard node == identity.node, envelope.recipient == identity.start, phase == .running else {
            counts.stale += 1
            return
        }
        if !provenNonces.contains(nonce) {
            if provenNonces.count == MembershipLimits.verdicts { provenNonces.removeFirst() }
            provenNonces.append(nonce)
        }
        let uptime = UInt64(max(startedAt.duration(to: now).nanoseconds / 1_000_000, 0))
        send(.proof(nonce: nonce, uptime: uptime), to: envelope.start, at: from, by: way)
    }

    mutating func receiveProof(
        _ nonce: UInt64, _ uptime: UInt64, _ envelope: Envelope, _ now: MonotonicInstant,
        _ rng: inout some RandomNumberGenerator
    ) {
        guard let position = challenges.firstIndex(where: { $0.nonce == nonce && $0.tries > 0 }),
            challenges[position].record.node == envelope.sender
        else {
            counts.stale += 1
            return
        }
        let birth = now.advanced(by: .milliseconds(-Int64(uptime)))
        var challenge = challenges[position]
        if let newcomer = challenge.newcomer {
            guard let known = member(envelope.sender), known.identity.start == envelope.start else { return }
            challenges.remove(at: position)
            resolvePeerClone(challenge, newcomer, birth, nonce, now, &rng)
        } else if challenge.record.start == envelope.start {
            guard envelope.sender != identity.node else {
                challenges.remove(at: position)
                resolveOwnClone(challenge, birth, nonce, now)
                return
            }
            challenge.newcomer = .init(startedAt: birth, nonce: nonce)
            challenge.tries = 0
            challenge.nextAt = now
            challenges[position] = challenge
            nextChallengeAt = now
        }
    }

    private mutating func endUnanswered(
        _ challenge: Challenge, _ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator
    ) {
        guard challenge.newcomer != nil else {
            resolveClone(challenge.record.start, now)
            return
        }
        guard let index = index(of: challenge.record.node), challenge.record.order > members[index].order else {
            return
        }
        update(challenge.record, at: index, now, &rng)
    }

    private func isYounger(
        _ birth: MonotonicInstant, _ start: StartID, than other: MonotonicInstant, _ otherStart: StartID
    )
        -> Bool
    {
        let difference = other.duration(to: birth)
        if difference > settings.startTolerance { return true }
        if difference < .zero - settings.startTolerance { return false }
        return start > otherStart
    }

    /// Both processes are alive, and neither is this one.
    private mutating func resolvePeerClone(
        _ challenge: Challenge, _ newcomer: Challenge.Proof, _ knownBirth: MonotonicInstant,
        _ knownNonce: UInt64, _ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator
    ) {
        guard let index = index(of: challenge.record.node) else { return }
        let known = members[index]
        raiseCloneAlarm(known.node, known.address, challenge.address)
        if isYounger(newcomer.startedAt, challenge.record.start, than: knownBirth, known.identity.start) {
            resolveClone(challenge.record.start, now)
            sendCloneNotice(challenge.record.start, at: challenge.address, newcomer.nonce, elder: known.address)
        } else {
            resolveClone(known.identity.start, now)
            sendCloneNotice(known.identity.start, at: known.address, knownNonce, elder: challenge.address)
            if challenge.record.order > known.order { update(challenge.record, at: index, now, &rng) }
        }
    }

    /// Both processes are alive, and one is this one.
    private mutating func resolveOwnClone(
        _ challenge: Challenge, _ birth: MonotonicInstant, _ nonce: UInt64, _ now: MonotonicInstant
    ) {
        raiseCloneAlarm(identity.node, address, challenge.address)
        if isYounger(startedAt, identity.start, than: birth, challenge.record.start) {
            directives.append(.cloned(challenge.address))
            phase = .ended
        } else {
            resolveClone(challenge.record.start, now)
            sendCloneNotice(challenge.record.start, at: challenge.address, nonce, elder: address)
        }
    }

    private mutating func sendCloneNotice(
        _ start: StartID, at address: PeerAddress, _ nonce: UInt64, elder: PeerAddress
    ) {
        for way in [Transport.datagram, .frame] {
            send(.cloned(nonce: nonce, elder: elder), to: start, at: address, by: way)
        }
    }

    mutating func receiveCloned(_ nonce: UInt64, _ elder: PeerAddress) {
        guard phase == .running, provenNonces.contains(nonce) else {
            counts.stale += 1
            return
        }
        raiseCloneAlarm(identity.node, address, elder)
        directives.append(.cloned(elder))
        phase = .ended
    }

    private mutating func raiseCloneAlarm(_ node: NodeID, _ one: PeerAddress, _ other: PeerAddress) {
        directives.append(
            .alarm("two live gateways have the node id \(node): \(one) and \(other); the younger one takes a new id"))
    }
}
