import Environment
import Model

/// Push-pull: two members compare digests of their states, and exchange the full states if these differ.
///
/// | message | answer |
/// |---|---|
/// | sync with the same digest | same, by the same transport |
/// | sync with another digest | all pages of state by stream; the last one requests an answer |
/// | last page of a state that requests an answer | all pages of state |
///
/// A periodic sync is sent by datagram, and by stream only if there is no answer: in large clusters there is seldom an
/// open stream to the partner, and opening one costs more bytes than half a minute of probes.
struct OpenSync: Hashable, Sendable {
    let sequence: UInt64
    let partner: PeerAddress
    let start: StartID
}

extension Membership {
    mutating func pushPull(_ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator) {
        nextPushPullAt = now.advanced(by: jittered(scale.pushPullInterval, &rng))
        guard phase == .running, let partner = randomPresent(1, besides: nil, using: &rng).first else { return }
        pushPullWith = partner.address
        let sync = OpenSync(sequence: nextSequence(), partner: partner.address, start: partner.identity.start)
        openSync = sync
        syncByStreamAt = now.advanced(by: settings.probeTimeout * (1 + localHealth))
        send(.sync(sequence: sync.sequence, digest: digest), to: sync.start, at: sync.partner, by: .datagram)
    }

    /// Repeats a sync by stream: the datagram or its answer was lost, or the network blocks datagrams.
    mutating func syncByStream() {
        syncByStreamAt = .never
        guard let sync = openSync else { return }
        openSync = nil
        guard phase == .running else { return }
        send(.sync(sequence: sync.sequence, digest: digest), to: sync.start, at: sync.partner, by: .frame)
    }

    mutating func syncAnswered(_ sequence: UInt64) {
        guard openSync?.sequence == sequence else { return }
        openSync = nil
        syncByStreamAt = .never
    }

    /// Selects another partner soon if this one cannot be reached by stream.
    mutating func syncFailed(_ address: PeerAddress, _ now: MonotonicInstant) {
        guard address == pushPullWith else { return }
        pushPullWith = nil
        nextPushPullAt = min(nextPushPullAt, now.advanced(by: settings.probeInterval))
    }

    /// Starts a sync with an unknown member, or with one that was dead.
    mutating func startSync(to address: PeerAddress, start: StartID, _ now: MonotonicInstant) {
        if let lastIntroductionAt, lastIntroductionAt.duration(to: now) < MembershipLimits.introductionPause { return }
        guard phase == .running else { return }
        lastIntroductionAt = now
        sync(with: address, start)
    }

    private mutating func sync(with address: PeerAddress, _ start: StartID) {
        send(.sync(sequence: nextSequence(), digest: digest), to: start, at: address, by: .frame)
    }

    mutating func receiveSync(
        _ sequence: UInt64, _ digest: UInt64, _ envelope: Envelope, _ from: PeerAddress, _ way: Transport,
        _ now: MonotonicInstant
    ) {
        if digest == self.digest {
            send(.same(sequence: sequence), to: envelope.start, at: from, by: way)
        } else {
            sendState(sequence: sequence, wantsAnswer: true, to: envelope.start, at: from, now)
        }
    }

    mutating func receiveState(
        _ sequence: UInt64, isLast: Bool, wantsAnswer: Bool, _ records: [MemberRecord], _ envelope: Envelope,
        _ from: PeerAddress, _ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator
    ) {
        let source = Source(
            sender: envelope.sender, start: envelope.start, address: from, isState: true,
            bringsNews: !isNewcomer(to: records, sequence, isLast: isLast))
        let before = members.count
        var isWrongAboutUs = false
        for record in records where merge(record, source, now, &rng) { isWrongAboutUs = true }
        seedAnswered(sequence, envelope.sender, now)
        syncAnswered(sequence)
        // Many new members in a page mean that more are to come: after a power cut all gateways start within seconds.
        if members.count - before > before / MembershipLimits.arrivalPart {
            nextPushPullAt = min(nextPushPullAt, now.advanced(by: jittered(settings.arrivalPause, &rng)))
        }
        if isLast, wantsAnswer {
            sendState(sequence: sequence, wantsAnswer: false, to: envelope.start, at: from, now)
        } else if isWrongAboutUs {
            send(.rumours([ownRecord(now)]), to: envelope.start, at: from, by: .frame)
        }
    }

    /// `true` if the records are more than twice the members that are known here. In this case this gateway has joined
    /// an existing cluster, whose members know each other and need no gossip about themselves. Also applies to the
    /// following pages.
    private mutating func isNewcomer(to records: [MemberRecord], _ sequence: UInt64, isLast: Bool) -> Bool {
        let isNewcomer = sequence == newcomerSequence || records.count > 2 * presentMembers
        newcomerSequence = isNewcomer && !isLast ? sequence : nil
        return isNewcomer
    }

    /// Sends the full state, this member first, in pages that fit into one frame each.
    mutating func sendState(
        sequence: UInt64, wantsAnswer: Bool, to recipient: StartID?, at address: PeerAddress, _ now: MonotonicInstant
    ) {
        counts.statesSent += 1
        var position = -1
        let total = members.count + tombstones.count
        repeat {
            var page: [MemberRecord] = []
            var size = 0
            while position < total, size < MembershipLimits.pageBytes {
                defer { position += 1 }
                guard let record = stateRecord(at: position, now) else { continue }
                // An upper estimate, which avoids encoding twice.
                size +=
                    120 + (record.profile.map { $0.name.utf8.count + $0.address.text.utf8.count + $0.extra.count } ?? 0)
                page.append(record)
            }
            send(
                .state(sequence: sequence, isLast: position >= total, wantsAnswer: wantsAnswer, page),
                to: recipient, at: address, by: .frame)
        } while position < total
    }

    /// `nil` for an awaited member: a peer that does not know it would report it as dead at once.
    private func stateRecord(at position: Int, _ now: MonotonicInstant) -> MemberRecord? {
        if position < 0 { return ownRecord(now) }
        if position < members.count {
            let member = members[position]
            if member.isAwaited { return nil }
            return member.record(accuser: accuser(of: member.node), now: now, withProfile: true)
        }
        return record(of: tombstones[position - members.count], now)
    }
}
