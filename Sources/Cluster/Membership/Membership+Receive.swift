import Environment
import Model

/// The way in which a message is sent.
enum Transport: Hashable, Sendable { case datagram, frame }

/// The origin of records.
struct Source: Sendable {
    let sender: NodeID
    let start: StartID
    let address: PeerAddress
    /// From a page of state: the view of the sender, not a recent observation.
    let isState: Bool
    /// `true` if unknown members in it are also news to the members that are known here.
    var bringsNews = true
}

extension Membership {
    mutating func receive(
        _ bytes: [UInt8], from: PeerAddress, by way: Transport, _ now: MonotonicInstant,
        _ rng: inout some RandomNumberGenerator
    ) {
        guard way == .frame || bytes.count <= MembershipLimits.datagramBytes,
            var envelope = try? Envelope(decoding: bytes)
        else {
            counts.malformed += 1
            return
        }
        guard envelope.start != identity.start else {
            receiveFromSelf(envelope.message)
            return
        }
        let isForUs = envelope.recipient == nil || envelope.recipient == identity.start
        // Anybody can record a datagram and send it again, to another gateway or to a later run of this one. There it
        // would bring back members that are long gone.
        if way == .datagram, envelope.recipient != identity.start {
            envelope.message = envelope.message.withoutRecords
        }
        switch envelope.message {
        case .ping(let sequence, let piggyback, let records):
            receivePing(sequence, piggyback, records, envelope, from, way, now, &rng)
        case .ack, .nack, .relayedAck, .proof, .cloned:
            // Answers to an earlier run do not concern this one.
            guard isForUs else {
                counts.stale += 1
                return
            }
            receiveAnswer(envelope, from, now, &rng)
        case .pingRequest(let sequence, let node, let start, let address, let records):
            mergeAll(records, envelope, from, now, &rng)
            relay(sequence, for: from, envelope, to: node, start, address, now)
        case .rumours(let records):
            mergeAll(records, envelope, from, now, &rng)
        case .challenge(let nonce, let node):
            prove(nonce, node, envelope, from, way, now)
        case .sync(let sequence, let digest):
            receiveSync(sequence, digest, envelope, from, way, now)
        case .same(let sequence):
            seedAnswered(sequence, envelope.sender, now)
            syncAnswered(sequence)
        case .state(let sequence, let isLast, let wantsAnswer, let records):
            receiveState(sequence, isLast: isLast, wantsAnswer: wantsAnswer, records, envelope, from, now, &rng)
        }
    }

    private mutating func receiveAnswer(
        _ envelope: Envelope, _ from: PeerAddress, _ now: MonotonicInstant, _ rng: inout some RandomNumberGenerator
    ) {
        switch envelope.message {
        case .ack(let sequence, let piggyback, let records):
            mergeAll(records, envelope, from, now, &rng)
            receiveAck(sequence, piggyback, envelope, now)
        case .nack(let sequence): receiveNack(sequence)
        case .relayedAck(let sequence, let start): receiveRelayedAck(sequence, start)
        case .proof(let nonce, let uptime): receiveProof(nonce, uptime, envelope, now, &rng)
        case .cloned(let nonce, let elder): receiveCloned(nonce, elder)
        default: break
        }
    }

    /// Merges records, and corrects the sender if they are wrong about this member.
    mutating func mergeAll(
        _ records: [MemberRecord], _ envelope: Envelope, _ from: PeerAddress, _ now: MonotonicInstant,
        _ rng: inout some RandomNumberGenerator
    ) {
        let source = Source(sender: envelope.sender, start: envelope.start, address: from, isState: false)
        var isWrongAboutUs = false
        for record in records where merge(record, source, now, &rng) { isWrongAboutUs = true }
        guard isWrongAboutUs, phase != .ended else { return }
        send(.rumours([ownRecord(now)]), to: envelope.start, at: from, by: .datagram)
    }

    // MARK: Sending

    func ownRecord(_ now: MonotonicInstant) -> MemberRecord {
        MemberRecord(
            node: identity.node, start: identity.start, incarnation: incarnation,
            state: phase == .leaving ? .left : .alive,
            profile: .init(
                name: identity.name, address: address, version: identity.version, features: identity.features))
    }

    /// Sends a message as it is, without rumours.
    mutating func send(_ message: Message, to recipient: StartID?, at address: PeerAddress, by way: Transport) {
        let bytes = Envelope(
            sender: identity.node, start: identity.start, recipient: recipient, message: message
        ).bytes
        directives.append(way == .datagram ? .datagram(bytes, to: address) : .frame(bytes, to: address))
    }

    /// Sends a datagram of a kind with records, filled up with rumours.
    mutating func sendWithRumours(_ message: Message, to recipient: StartID?, at address: PeerAddress) {
        var bytes = Envelope(
            sender: identity.node, start: identity.start, recipient: recipient, message: message
        ).unterminatedBytes
        rumours.fill(
            &bytes, limit: MembershipLimits.datagramBytes - 1, transmissions: scale.transmissions)
        bytes.append(0)
        directives.append(.datagram(bytes, to: address))
    }

    /// An answer with our own start id means that a seed's address is our own.
    private mutating func receiveFromSelf(_ message: Message) {
        switch message {
        case .state(let sequence, _, _, _), .sync(let sequence, _):
            for index in seeds.indices where seeds[index].sequence == sequence { seeds[index].isSelf = true }
        default: counts.stale += 1
        }
    }
}
