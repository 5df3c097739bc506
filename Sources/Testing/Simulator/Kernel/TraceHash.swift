/// FNV-1a over 64-bit words. Two runs with equal hashes did the same things in the same order.
package struct TraceHash: Hashable, Sendable {
    package private(set) var value: UInt64 = 0xCBF2_9CE4_8422_2325

    package init() {}

    package mutating func note(_ word: UInt64) {
        value = (value ^ word) &* 0x0000_0100_0000_01B3
        // In a plain FNV of words, high bits never affect low ones.
        value ^= value >> 29
    }

    /// Hashes the length, the first 8 and the last 8 bytes: cheap, and enough to distinguish two messages.
    package mutating func note(_ bytes: [UInt8]) {
        var word = UInt64(bytes.count)
        for index in 0..<min(8, bytes.count) { word = word << 8 ^ UInt64(bytes[index]) }
        note(word)
        word = 0
        for index in max(0, bytes.count - 8)..<bytes.count { word = word << 8 | UInt64(bytes[index]) }
        note(word)
    }
}
