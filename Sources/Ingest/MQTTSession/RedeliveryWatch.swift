// Pure.

/// Detects redelivered messages in a resumed session.
///
/// libmosquitto's message callback does not contain MQTT's DUP flag, but its debug log does, in the line right before:
/// `Client ID received PUBLISH (d1, q1, r0, m5, 'topic', ... (12 bytes))`. A log line costs more than processing the
/// message, so the log is only read until the first new message: a broker resends unacknowledged messages before
/// anything else.
struct RedeliveryWatch: Sendable {
    /// The flags in the log line of the next message.
    struct Flags: Hashable {
        var isDuplicate: Bool
        var qos: Int
        var isRetained: Bool
        var messageID: UInt16
    }

    private enum State {
        /// No message can be a redelivery: all were received, or the session is new.
        case off
        case watching
        /// The log could not be parsed: this many further messages may be redeliveries.
        case guessing(Int)
    }

    private let prefix: [UInt8]
    private let receiveMaximum: Int
    private var state = State.off
    private var noted: Flags?

    /// `receiveMaximum`: how many messages a broker can have unacknowledged, and so resend.
    init(clientID: String, receiveMaximum: Int) {
        prefix = Array("Client \(clientID) received PUBLISH (".utf8)
        self.receiveMaximum = receiveMaximum
    }

    /// `true` while the debug log is needed.
    var needsLog: Bool {
        if case .watching = state { true } else { false }
    }

    mutating func connected(sessionPresent: Bool) {
        state = sessionPresent ? .watching : .off
        noted = nil
    }

    /// Reads a line of the debug log. Other lines are ignored.
    mutating func note(line: some Sequence<UInt8>) {
        guard case .watching = state, let flags = parse(line) else { return }
        note(flags)
    }

    /// Sets the flags of the next message.
    mutating func note(_ flags: Flags) { noted = flags }

    /// `true` if this message is or may be a redelivery. Call it right after the message's log line.
    mutating func classify(messageID: UInt16, qos: Int, isRetained: Bool) -> Bool {
        switch state {
        case .off: return false
        case .watching:
            guard let flags = noted, flags.messageID == messageID, flags.qos == qos, flags.isRetained == isRetained
            else {
                state = .guessing(receiveMaximum)
                return classify(messageID: messageID, qos: qos, isRetained: isRetained)
            }
            noted = nil
            // Messages with QoS 0 and retained ones may arrive in between. They do not show that the resent ones have
            // ended.
            if !flags.isDuplicate, qos > 0, !isRetained { state = .off }
            return flags.isDuplicate
        case .guessing(let left):
            guard qos > 0 else { return false }
            state = left > 1 ? .guessing(left - 1) : .off
            return true
        }
    }

    /// Parses `d1, q1, r0, m5,` after the prefix with the client id.
    func parse(_ line: some Sequence<UInt8>) -> Flags? {
        var bytes = line.makeIterator()
        for expected in prefix {
            guard bytes.next() == expected else { return nil }
        }
        guard let duplicate = Self.field("d", &bytes), let qos = Self.field("q", &bytes),
            let retained = Self.field("r", &bytes), let id = Self.field("m", &bytes),
            duplicate <= 1, qos <= 2, retained <= 1, let messageID = UInt16(exactly: id)
        else { return nil }
        return Flags(isDuplicate: duplicate == 1, qos: qos, isRetained: retained == 1, messageID: messageID)
    }

    /// Parses optional spaces, the letter, digits and a comma.
    private static func field(_ letter: Unicode.Scalar, _ bytes: inout some IteratorProtocol<UInt8>) -> Int? {
        var byte = bytes.next()
        while byte == UInt8(ascii: " ") { byte = bytes.next() }
        guard byte == UInt8(ascii: letter) else { return nil }
        var value = 0
        var digits = 0
        while let digit = bytes.next() {
            if digit == UInt8(ascii: ",") { return digits > 0 ? value : nil }
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(digit), digits < 6 else { return nil }
            value = value * 10 + Int(digit - UInt8(ascii: "0"))
            digits += 1
        }
        return nil
    }
}
