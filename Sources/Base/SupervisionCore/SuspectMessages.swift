package import Model

/// The messages that gateways were reading when they crashed. Pure.
///
/// One crash may be chance. After two, on one gateway or on several, a message is set aside for a day. Then it is tried
/// again, as the program may have been upgraded; the next crash sets it aside at once.
package struct SuspectMessages: Hashable, Sendable {
    /// What one gateway knows of one message.
    package struct Entry: Hashable, Sendable {
        /// A hash of the topic and the payload.
        package let fingerprint: UInt64
        package let gateway: String
        package let topic: String
        package var crashes: Int
        /// That of the start after the last crash.
        package var time: UnixTime

        /// Its key in the bucket that gateways share.
        package var key: String { "\(String(fingerprint, radix: 16))/\(String(gateway.stableHash, radix: 16))" }
    }

    private static let crashesOfGuilt = 2
    private static let holdTime: Int64 = 86_400_000
    /// For each gateway. Its oldest entry goes first.
    private static let entryLimit = 16
    private static let topicScalars = 120

    package let gateway: String
    /// Oldest first.
    package private(set) var own: [Entry]
    private var ofPeers: [Entry] = []

    package init(gateway: String, saved: [Entry] = []) {
        self.gateway = gateway
        own = saved.filter { $0.gateway == gateway }.suffix(Self.entryLimit)
        learn(saved)
    }

    package var all: [Entry] { own + ofPeers }

    package mutating func recordCrash(fingerprint: UInt64, topic: String, at time: UnixTime) {
        let earlier = own.first { $0.fingerprint == fingerprint }?.crashes ?? 0
        let topic = String(topic.unicodeScalars.prefix(Self.topicScalars))
        let entry = Entry(fingerprint: fingerprint, gateway: gateway, topic: topic, crashes: earlier + 1, time: time)
        own = (own.filter { $0.fingerprint != fingerprint } + [entry]).suffix(Self.entryLimit)
    }

    /// Replaces the entries of other gateways.
    package mutating func learn(_ entries: [Entry]) {
        ofPeers = entries.filter { $0.gateway != gateway }.sorted { ($0.time, $0.key) < ($1.time, $1.key) }
            .suffix(16 * Self.entryLimit)
    }

    /// The topics of the messages that are not to be read, by fingerprint.
    package func setAside(at now: UnixTime) -> [UInt64: String] {
        Dictionary(grouping: all, by: \.fingerprint).compactMapValues { entries in
            let isGuilty = entries.reduce(0) { $0 + $1.crashes } >= Self.crashesOfGuilt
            // The clock of a peer may be ahead.
            let isRecent = entries.contains { ($0.time.rawValue - now.rawValue).magnitude < Self.holdTime }
            return isGuilty && isRecent ? entries[0].topic : nil
        }
    }
}

extension SuspectMessages.Entry {
    package func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("fingerprint", String(fingerprint, radix: 16))
            json.member("gateway", gateway)
            json.member("topic", topic)
            json.member("crashes", crashes)
            json.member("t", time.rawValue)
        }
    }

    package init?(_ json: JSONValue) {
        guard let fingerprint = UInt64(json.text("fingerprint"), radix: 16), let crashes = json["crashes"]?.integer,
            (1..<1 << 30).contains(crashes), let time = json["t"]?.integer, time.magnitude < 1 << 56
        else { return nil }
        self.init(
            fingerprint: fingerprint, gateway: json.text("gateway"), topic: json.text("topic"), crashes: Int(crashes),
            time: UnixTime(time))
    }
}
