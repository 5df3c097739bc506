/// The numbers that were received from one sender. Datagrams may arrive out of order, and none may be accepted twice.
struct ReplayWindow: Hashable, Sendable {
    /// Numbers behind the greatest one that are still accepted: more than a burst of the cluster. Later datagrams may
    /// be lost.
    static let width: UInt64 = 1024

    private var next: UInt64 = 0
    private var seen = [UInt64](repeating: 0, count: Int(width / 64))

    /// `true` if `number` was not received yet and is not too old.
    func admits(_ number: UInt64) -> Bool {
        // The greatest number has no successor. No sender comes near it.
        if number >= next { return number < .max }
        guard next - number <= Self.width else { return false }
        return seen[word(number)] & bit(number) == 0
    }

    /// Records `number`, which ``admits(_:)`` must have accepted.
    mutating func note(_ number: UInt64) {
        if number >= next {
            let steps = number - next + 1
            if steps >= Self.width {
                for index in seen.indices { seen[index] = 0 }
            } else {
                for passed in next...number { seen[word(passed)] &= ~bit(passed) }
            }
            next = number + 1
        }
        seen[word(number)] |= bit(number)
    }

    private func word(_ number: UInt64) -> Int { Int(number % Self.width / 64) }
    private func bit(_ number: UInt64) -> UInt64 { 1 << (number % 64) }
}
