import Model

/// Remembers until when other gateways may have stored messages of one device. The site's newest reading may then be
/// one that this gateway has no copy of, so its own last reading is no reason to drop the next. Pure.
struct PeerMessages: Sendable {
    /// Further topics count as messages of any topic.
    private static let topicLimit: Int = 64

    /// The uptime of the last such message of each topic.
    private var lastOfTopic: [String: Microseconds] = [:]
    /// The uptime until which messages of any topic may have gone to a peer.
    private var lastOfAny = Microseconds(.min)

    /// - Parameter topic: `nil` if it is not known, or the device has no topics.
    mutating func note(topic: String?, at time: Microseconds) {
        guard let topic, lastOfTopic.count < Self.topicLimit || lastOfTopic[topic] != nil else {
            lastOfAny = max(lastOfAny, time)
            return
        }
        lastOfTopic[topic] = max(lastOfTopic[topic] ?? time, time)
    }

    /// Returns `true` if a peer may have stored a message of the topic after this reading. Messages that are read
    /// at once can have the same time.
    func mayHaveReplaced(_ reading: Reading, on topic: String) -> Bool {
        reading.timestamp.uptime <= max(lastOfAny, lastOfTopic[topic] ?? lastOfAny)
    }
}
