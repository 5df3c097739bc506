import Model

/// Divides a stream of bytes into messages. A message over the limit is cut to one byte more, so that its decoder
/// rejects it.
package struct LineSplitter: Sendable {
    package enum Framing: Sendable {
        /// A message ends with LF, CR or both.
        case lines
        /// A message begins with `/`, and ends with the line that begins with `!`.
        case telegrams
    }

    private let framing: Framing
    private let limit: Int
    /// The beginning of the next message.
    package private(set) var partial: [UInt8] = []
    private var isLastLine = false

    package init(_ framing: Framing, limit: Int) {
        self.framing = framing
        self.limit = limit
    }

    /// Returns the messages that these bytes complete.
    package mutating func append(_ bytes: [UInt8]) -> [[UInt8]] {
        var messages: [[UInt8]] = []
        func finish() {
            let message = exchange(&partial, with: [])
            if message.contains(where: { $0 > 0x20 }) { messages.append(message) }
            isLastLine = false
        }
        for byte in bytes {
            let isEnd = byte == 0x0A || byte == 0x0D
            if framing == .lines ? isEnd : isLastLine && isEnd {
                finish()
                continue
            }
            if framing == .telegrams {
                let beginsLine = partial.last.map { $0 == 0x0A } ?? true
                // Some converters send bytes of their own between telegrams.
                if byte == UInt8(ascii: "/"), beginsLine || partial.first != byte {
                    if partial.first == byte { finish() } else { partial = [] }
                }
                if byte == UInt8(ascii: "!"), beginsLine { isLastLine = true }
            }
            if partial.count <= limit { partial.append(byte) }
            // Without this, a wrong baud rate would look like silence.
            if framing == .telegrams, partial.count > limit { finish() }
        }
        return messages
    }
}
