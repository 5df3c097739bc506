// Pure.

/// A set of message ids as a bit field of 8 KiB.
struct MessageIDs: Sendable {
    private var words = [UInt64](repeating: 0, count: 1024)

    subscript(id: UInt16) -> Bool {
        get { words[Int(id >> 6)] & 1 << UInt64(id & 63) != 0 }
        set {
            let bit: UInt64 = 1 << UInt64(id & 63)
            if newValue { words[Int(id >> 6)] |= bit } else { words[Int(id >> 6)] &= ~bit }
        }
    }
}
