extension UInt64 {
    /// Returns the result of `_rawHashValue(seed:)` for a key that this word stands for.
    ///
    /// `Set` and `Dictionary` call that method, whose default runs SipHash for each lookup. A message passes many
    /// tables, so their keys mix one word instead. It must be a seeded hash, or a number that no sender can choose.
    package func tableHash(seed: Int) -> Int {
        let product = (self ^ UInt64(truncatingIfNeeded: seed)).multipliedFullWidth(by: 0x9E37_79B9_7F4A_7C15)
        let mixed = (product.high ^ product.low) &* 0xD6E8_FEB8_6659_FD93
        return Int(truncatingIfNeeded: mixed ^ mixed >> 32)
    }
}

/// A string that is hashed once, for keys that are looked up often.
package struct HashedText: Hashable, Sendable {
    package let text: String
    private let hash: UInt64

    package init(_ text: String) {
        self.text = text
        hash = UInt64(truncatingIfNeeded: text.hashValue)
    }

    package static func == (left: HashedText, right: HashedText) -> Bool {
        left.hash == right.hash && left.text == right.text
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(hash) }
    package func _rawHashValue(seed: Int) -> Int { hash.tableHash(seed: seed) }
}
