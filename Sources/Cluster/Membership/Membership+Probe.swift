import Environment
import Model

/// The present probe. There is one at a time; the next one begins when the interval ends.
///
/// | time | action |
/// |---|---|
/// | 0 | ping by datagram |
/// | timeout | ping-req to three others by datagram, ping by stream |
/// | any ack before the end | success: local health improves |
/// | end of the interval | suspicion; local health worsens by the number of missing nacks, or by 1 without helpers |
struct Probe: Hashable, Sendable {
    let node: NodeID
    let start: StartID
    let sequence: UInt64
    let indirectAt: MonotonicInstant
    var isIndirect = false
    var nacksExpected = 0
    var nacks = 0
}

extension Membership {
    private var stretch: Int { 1 + localHealth }

    mutating func nextSequence() -> UInt64 {
        sequence += 1
        return sequence
    }

    // MARK: Order

    /// Inserts a new member at a random position of the remaining round, so that it waits for one round at most.
    mutating func enterProbeOrder(
        _ node: NodeID, _ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator
    ) {
        // A member that leaves and returns within a round is in it more than once. At the limit it waits for the next
        // round.
        if probeOrder.count < 2 * MembershipLimits.members {
            probeOrder.insert(node, at: Int.random(in: probePosition...probeOrder.count, using: &rng))
        }
        if nextProbeAt == .never { nextProbeAt = now.advanced(by: jittered(settings.probeInterval / 2, &rng)) }
    }

    private mutating func nextTarget(_ rng: inout some RandomNumberGenerator) -> Member? {
        for _ in 0..<2 {
            while probePosition < probeOrder.count {
                probePosition += 1
                if let member = member(probeOrder[probePosition - 1]), member.state.isPresent { return member }
            }
            probeOrder = members.filter { $0.state.isPresent }.map(\.node)
            probeOrder.shuffle(using: &rng)
            probePosition = 0
        }
        return nil
    }

    // MARK: Requests

    mutating func startProbe(_ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator) {
        guard let target = nextTarget(&rng) else {
            nextProbeAt = .never
            return
        }
        counts.probes += 1
        let probe = Probe(
            node: target.node, start: target.identity.start, sequence: nextSequence(),
            indirectAt: now.advanced(by: settings.probeTimeout * stretch))
        self.probe = probe
        nextProbeAt = now.advanced(by: settings.probeInterval * stretch)
        ping(target, sequence: probe.sequence, now)
    }

    /// Pings by datagram. A member that is not considered alive is informed of that (Lifeguard's buddy system), so that
    /// it can refute at once.
    private mutating func ping(_ member: Member, sequence: UInt64, _ now: MonotonicInstant) {
        sendWithRumours(
            .ping(sequence: sequence, piggyback: piggyback, buddyRecords(about: member, now)),
            to: member.identity.start, at: member.address)
    }

    mutating func pingWithoutRumours(_ member: Member, sequence: UInt64, by way: Transport, _ now: MonotonicInstant) {
        send(
            .ping(sequence: sequence, piggyback: piggyback, buddyRecords(about: member, now)),
            to: member.identity.start, at: member.address, by: way)
    }

    func buddyRecords(about member: Member, _ now: MonotonicInstant) -> [MemberRecord] {
        guard member.state != .alive else { return [] }
        return [member.record(accuser: accuser(of: member.node), now: now, withProfile: false)]
    }

    mutating func probeIndirectly(_ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator) {
        guard var probe, let target = member(probe.node) else {
            self.probe = nil
            return
        }
        let helpers = randomPresent(settings.indirectProbes, besides: probe.node, using: &rng)
        probe.isIndirect = true
        probe.nacksExpected = helpers.count
        self.probe = probe
        for helper in helpers {
            sendWithRumours(
                .pingRequest(
                    sequence: probe.sequence, node: probe.node, start: probe.start, address: target.address, []),
                to: helper.identity.start, at: helper.address)
        }
        pingWithoutRumours(target, sequence: probe.sequence, by: .frame, now)
    }

    mutating func endProbe(_ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator) {
        guard let probe else { return }
        self.probe = nil
        counts.failedProbes += 1
        worsenHealth(by: probe.nacksExpected > 0 ? probe.nacksExpected - probe.nacks : 1)
        guard phase == .running, let index = index(of: probe.node), members[index].identity.start == probe.start else {
            return
        }
        switch members[index].state {
        case .alive:
            var record = members[index].record(accuser: nil, now: now, withProfile: false)
            record.state = .suspect
            record.accuser = identity.node
            update(record, at: index, now, &rng)
            // The suspect is informed by datagram and by stream: if the stream was slow to open, the refutation still
            // arrives long before the timeout.
            ping(members[index], sequence: nextSequence(), now)
            pingWithoutRumours(members[index], sequence: nextSequence(), by: .frame, now)
        case .suspect: confirm(probe.node, by: identity.node, now)
        case .dead, .left, .forgotten: break
        }
    }

    // MARK: Answers

    mutating func receivePing(
        _ sequence: UInt64, _ piggyback: [UInt8], _ records: [MemberRecord], _ envelope: Envelope,
        _ from: PeerAddress, _ way: Transport, _ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator
    ) {
        let source = Source(sender: envelope.sender, start: envelope.start, address: from, isState: false)
        var tellsOurs = phase == .leaving || (envelope.recipient != nil && envelope.recipient != identity.start)
        for record in records where merge(record, source, now, &rng) { tellsOurs = true }
        var answer = tellsOurs ? [ownRecord(now)] : []
        if let sender = member(envelope.sender) {
            let isThisRun = sender.identity.start == envelope.start
            if !isThisRun || sender.state != .alive {
                answer.append(sender.record(accuser: accuser(of: sender.node), now: now, withProfile: !isThisRun))
            }
            if isThisRun { deliver(piggyback, from: sender.node) }
        } else if envelope.sender != identity.node {
            startSync(to: from, start: envelope.start, now)
        }
        let ack = Message.ack(sequence: sequence, piggyback: self.piggyback, answer)
        if way == .datagram {
            sendWithRumours(ack, to: envelope.start, at: from)
        } else {
            send(ack, to: envelope.start, at: from, by: .frame)
        }
    }

    mutating func receiveAck(
        _ sequence: UInt64, _ piggyback: [UInt8], _ envelope: Envelope, _ now: MonotonicInstant
    ) {
        if let probe, probe.sequence == sequence, probe.node == envelope.sender, probe.start == envelope.start {
            self.probe = nil
            improveHealth()
            deliver(piggyback, from: envelope.sender)
        } else if let position = relays.firstIndex(where: { $0.sequence == sequence && $0.node == envelope.sender }) {
            let relay = relays.remove(at: position)
            send(
                .relayedAck(sequence: relay.originSequence, start: envelope.start),
                to: relay.originStart, at: relay.origin, by: .datagram)
        } else {
            counts.stale += 1
        }
    }

    mutating func receiveRelayedAck(_ sequence: UInt64, _ start: StartID) {
        guard let probe, probe.sequence == sequence, probe.start == start, probe.isIndirect else {
            counts.stale += 1
            return
        }
        self.probe = nil
        improveHealth()
    }

    mutating func receiveNack(_ sequence: UInt64) {
        guard var probe, probe.sequence == sequence, probe.nacks < probe.nacksExpected else {
            counts.stale += 1
            return
        }
        probe.nacks += 1
        self.probe = probe
    }

    private mutating func deliver(_ piggyback: [UInt8], from node: NodeID) {
        if !piggyback.isEmpty { directives.append(.piggyback(piggyback, from: node)) }
    }

    // MARK: Dead members

    /// Pings one dead member after the other. Such a ping ends a partition. After a start, the restored members lead to
    /// the cluster as seeds do, and as many are pinged at once.
    mutating func probeDead(_ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator) {
        let isRestoring = restoreEndsAt != .never
        let interval = isRestoring ? settings.probeInterval : settings.deadProbeInterval
        nextDeadProbeAt = now.advanced(by: jittered(interval, &rng))
        guard phase == .running else { return }
        for _ in 0..<min(deadCount, isRestoring ? MembershipLimits.seedsPerAttempt : 1) { pingNextDead(now) }
    }

    private mutating func pingNextDead(_ now: MonotonicInstant) {
        for _ in members.indices {
            deadCursor = (deadCursor + 1) % members.count
            guard members[deadCursor].state == .dead else { continue }
            deadProbes += 1
            let target = members[deadCursor]
            if deadProbes % settings.deadProbesPerStream == 0 {
                pingWithoutRumours(target, sequence: nextSequence(), by: .frame, now)
            } else {
                ping(target, sequence: nextSequence(), now)
            }
            return
        }
    }
}
