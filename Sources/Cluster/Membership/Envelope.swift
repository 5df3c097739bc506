import Model

/// A message with its sender, and the run of the recipient for which it is meant.
///
/// Every message begins with its kind (1 byte), the sender's node (16) and start (8), and the recipient's start (8, 0
/// if unknown). Integers are varints; those of fixed length are little-endian. Bytes after the known fields belong to
/// newer versions and are ignored.
struct Envelope: Hashable, Sendable {
    var sender: NodeID
    var start: StartID
    /// The run that is addressed; `nil`: any run.
    var recipient: StartID?
    var message: Message
}

/// | kind | message | fields after the head | transport |
/// |---|---|---|---|
/// | 1 | ping | sequence, piggyback (blob), records | both |
/// | 2 | ack | sequence, piggyback (blob), records | both |
/// | 3 | pingRequest | sequence, node 16, start 8, address (text), records | datagram |
/// | 4 | nack | sequence | datagram |
/// | 5 | relayedAck | sequence, start 8 of the member that answered | datagram |
/// | 6 | rumours | records | both |
/// | 7 | challenge | nonce 8, node 16 | both |
/// | 8 | proof | nonce 8, milliseconds since start | both |
/// | 9 | cloned | nonce 8 that the recipient proved, address of the older process (text) | both |
/// | 10 | sync | sequence, digest 8 | frame |
/// | 11 | same | sequence | frame |
/// | 12 | state | sequence, flags (bit 0: more pages follow, bit 1: send your state), records | frame |
enum Message: Hashable, Sendable {
    case ping(sequence: UInt64, piggyback: [UInt8], [MemberRecord])
    case ack(sequence: UInt64, piggyback: [UInt8], [MemberRecord])
    case pingRequest(sequence: UInt64, node: NodeID, start: StartID, address: PeerAddress, [MemberRecord])
    case nack(sequence: UInt64)
    case relayedAck(sequence: UInt64, start: StartID)
    case rumours([MemberRecord])
    case challenge(nonce: UInt64, node: NodeID)
    case proof(nonce: UInt64, uptime: UInt64)
    case cloned(nonce: UInt64, elder: PeerAddress)
    case sync(sequence: UInt64, digest: UInt64)
    case same(sequence: UInt64)
    case state(sequence: UInt64, isLast: Bool, wantsAnswer: Bool, [MemberRecord])

    private var kind: UInt8 {
        switch self {
        case .ping: 1
        case .ack: 2
        case .pingRequest: 3
        case .nack: 4
        case .relayedAck: 5
        case .rumours: 6
        case .challenge: 7
        case .proof: 8
        case .cloned: 9
        case .sync: 10
        case .same: 11
        case .state: 12
        }
    }
}

extension Message {
    /// The same message without its records.
    var withoutRecords: Message {
        switch self {
        case .ping(let sequence, let piggyback, _): .ping(sequence: sequence, piggyback: piggyback, [])
        case .ack(let sequence, let piggyback, _): .ack(sequence: sequence, piggyback: piggyback, [])
        case .pingRequest(let sequence, let node, let start, let address, _):
            .pingRequest(sequence: sequence, node: node, start: start, address: address, [])
        case .rumours: .rumours([])
        case .state(let sequence, let isLast, let wantsAnswer, _):
            .state(sequence: sequence, isLast: isLast, wantsAnswer: wantsAnswer, [])
        case .nack, .relayedAck, .challenge, .proof, .cloned, .sync, .same: self
        }
    }
}

// MARK: Encoding

extension Envelope {
    /// The encoded message. Lists of records lack the final 0, so that the sender can add more records.
    var unterminatedBytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(128)
        bytes.append(message.kindByte)
        bytes.append(node: sender)
        bytes.append(word: start.rawValue)
        bytes.append(word: recipient?.rawValue ?? 0)
        message.append(to: &bytes)
        return bytes
    }

    var bytes: [UInt8] {
        var bytes = unterminatedBytes
        if message.hasRecords { bytes.append(0) }
        return bytes
    }
}

extension Message {
    fileprivate var kindByte: UInt8 { kind }

    var hasRecords: Bool {
        switch self {
        case .ping, .ack, .pingRequest, .rumours, .state: true
        case .nack, .relayedAck, .challenge, .proof, .cloned, .sync, .same: false
        }
    }

    fileprivate func append(to bytes: inout [UInt8]) {
        switch self {
        case .ping(let sequence, let piggyback, let records), .ack(let sequence, let piggyback, let records):
            bytes.append(varint: sequence)
            bytes.append(blob: piggyback)
            for record in records { record.append(to: &bytes) }
        case .pingRequest(let sequence, let node, let start, let address, let records):
            bytes.append(varint: sequence)
            bytes.append(node: node)
            bytes.append(word: start.rawValue)
            bytes.append(text: address.text)
            for record in records { record.append(to: &bytes) }
        case .nack(let sequence), .same(let sequence):
            bytes.append(varint: sequence)
        case .relayedAck(let sequence, let start):
            bytes.append(varint: sequence)
            bytes.append(word: start.rawValue)
        case .rumours(let records):
            for record in records { record.append(to: &bytes) }
        case .challenge(let nonce, let node):
            bytes.append(word: nonce)
            bytes.append(node: node)
        case .proof(let nonce, let uptime):
            bytes.append(word: nonce)
            bytes.append(varint: uptime)
        case .cloned(let nonce, let elder):
            bytes.append(word: nonce)
            bytes.append(text: elder.text)
        case .sync(let sequence, let digest):
            bytes.append(varint: sequence)
            bytes.append(word: digest)
        case .state(let sequence, let isLast, let wantsAnswer, let records):
            bytes.append(varint: sequence)
            bytes.append((isLast ? 0 : 1) | (wantsAnswer ? 2 : 0))
            for record in records { record.append(to: &bytes) }
        }
    }
}

// MARK: Decoding

extension Envelope {
    /// Decodes a message of at most ``MembershipLimits/frameBytes`` bytes. The caller checks the size of datagrams.
    init(decoding bytes: [UInt8]) throws(FormatError) {
        guard bytes.count <= MembershipLimits.frameBytes else { throw .invalid("length") }
        var reader = ByteReader(bytes, 0..<bytes.count)
        let kind = try reader.byte()
        sender = try reader.node()
        start = StartID(try reader.word())
        let recipient = try reader.word()
        self.recipient = recipient == 0 ? nil : StartID(recipient)
        message = try Message(kind: kind, &reader)
    }
}

extension Message {
    fileprivate init(kind: UInt8, _ reader: inout ByteReader) throws(FormatError) {
        switch kind {
        case 1, 2:
            let sequence = try reader.varint()
            let piggyback = try reader.blob(limit: MembershipLimits.piggybackBytes, "piggyback")
            let records = try MemberRecord.readList(&reader)
            self =
                kind == 1
                ? .ping(sequence: sequence, piggyback: piggyback, records)
                : .ack(sequence: sequence, piggyback: piggyback, records)
        case 3:
            self = .pingRequest(
                sequence: try reader.varint(), node: try reader.node(), start: StartID(try reader.word()),
                address: try reader.address(), try MemberRecord.readList(&reader))
        case 4: self = .nack(sequence: try reader.varint())
        case 5:
            self = .relayedAck(sequence: try reader.varint(), start: StartID(try reader.word()))
        case 6: self = .rumours(try MemberRecord.readList(&reader))
        case 7: self = .challenge(nonce: try reader.word(), node: try reader.node())
        case 8:
            // A hundred years in milliseconds. Higher values are invalid, and could overflow an instant.
            let nonce = try reader.word()
            self = .proof(nonce: nonce, uptime: UInt64(try reader.count(limit: 3_155_760_000_000, "uptime")))
        case 9: self = .cloned(nonce: try reader.word(), elder: try reader.address())
        case 10: self = .sync(sequence: try reader.varint(), digest: try reader.word())
        case 11: self = .same(sequence: try reader.varint())
        case 12:
            let sequence = try reader.varint()
            let flags = try reader.byte()
            self = .state(
                sequence: sequence, isLast: flags & 1 == 0, wantsAnswer: flags & 2 != 0,
                try MemberRecord.readList(&reader))
        default: throw .invalid("kind")
        }
    }
}

extension ByteReader {
    fileprivate mutating func address() throws(FormatError) -> PeerAddress {
        guard let address = PeerAddress(try text(limit: PeerAddress.maxBytes, "address")) else {
            throw .invalid("address")
        }
        return address
    }
}
