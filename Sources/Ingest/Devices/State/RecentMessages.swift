package import Environment
package import Model

/// The last raw messages of a device, and what became of each. It keeps little until somebody watches, as a gateway may
/// have thousands of devices.
package struct RecentMessages: Sendable {
    package struct Entry: Sendable {
        /// Counts the messages from 1.
        package let number: Int
        package let time: UnixTime
        package let topic: String
        /// The beginning of the payload, with its credentials.
        let payload: [UInt8]
        package let size: Int
        package let isRetained: Bool
        package let stored: Int
        /// Empty unless somebody was watching.
        package let readings: [Reading]
        package let counts: DeviceCounts
        /// The first few.
        package let rejections: [Rejection]

        /// The topic and the payload for people: without credentials, and in hexadecimal digits if it is binary.
        package var shown: (topic: String, payload: String, isBinary: Bool) {
            let topicText = Credentials.hidden(in: Array(topic.utf8))
            if Credentials.isSecret(topic: topic) { return (topicText, Credentials.mask, false) }
            let isCut = payload.count < size
            // A cut may divide the last character.
            let isText =
                (0...(isCut ? 3 : 0)).contains { String(validating: payload.dropLast($0), as: UTF8.self) != nil }
                && payload.dropLast().allSatisfy { $0 >= 0x20 || (0x09...0x0D).contains($0) }
            let text = isText ? Credentials.hidden(in: payload) : Credentials.hiddenDigits(of: payload)
            // Formats such as SenML have the name of a value in a member of its own.
            let isExposed = counts.dropped[.credential] > 0 && !text.contains(Credentials.mask)
            return (topicText, isExposed ? Credentials.mask : text, !isText && !isExposed)
        }
    }

    private struct Size {
        let messages: Int
        let bytes: Int
        let rejections: Int
        let readings: Int

        static let usual = Size(messages: 2, bytes: 1024, rejections: 1, readings: 0)
        static let watched = Size(messages: 32, bytes: 16_384, rejections: 16, readings: 128)
    }

    private static let watchTime = Duration.seconds(60)

    private var entries: [Entry] = []
    private var lastRejected: Entry?
    private var count = 0
    private var watchedUntil: MonotonicInstant?

    package init() {}

    /// Returns the messages, oldest first, and keeps more of them for the next minute.
    package mutating func watch(now: MonotonicInstant) -> [Entry] {
        watchedUntil = now.advanced(by: Self.watchTime)
        let older = lastRejected.flatMap { $0.number < entries.first?.number ?? 0 ? $0 : nil }
        return (older.map { [$0] } ?? []) + entries
    }

    /// - Parameter following: The number of messages that follow at once, and would displace this one.
    package mutating func add(
        _ message: Message, at time: UnixTime, following: Int = 0, readings: ArraySlice<Reading> = [],
        counts: @autoclosure () -> DeviceCounts, rejections: ArraySlice<Rejection>, now: MonotonicInstant
    ) {
        count += 1
        let size = watchedUntil.map { now < $0 } == true ? Size.watched : .usual
        guard following < size.messages || !rejections.isEmpty else { return }
        let payload = message.payload
        let entry = Entry(
            number: count, time: time,
            topic: message.topic.utf8.count > size.bytes ? String(message.topic.prefix(size.bytes)) : message.topic,
            payload: payload.count > size.bytes ? Array(payload[..<size.bytes]) : payload, size: payload.count,
            isRetained: message.isRetained, stored: readings.count, readings: Array(readings.prefix(size.readings)),
            counts: counts(), rejections: Array(rejections.prefix(size.rejections)))
        if !rejections.isEmpty { lastRejected = entry }
        if entries.count >= size.messages { entries.removeFirst(entries.count - size.messages + 1) }
        entries.append(entry)
    }
}
