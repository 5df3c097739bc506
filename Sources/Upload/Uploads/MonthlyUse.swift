package import Model

/// The bytes that an upload has used in the present calendar month, in UTC. Pure.
package struct MonthlyUse: Hashable, Sendable {
    /// `2026-03`
    private var month = ""
    package private(set) var bytes: UInt64 = 0
    /// The count of this process's meter that ``bytes`` includes.
    private var counted: UInt64 = 0

    /// - Parameter saved: The ``text`` of an earlier process.
    package init(saved: String?) {
        let words = saved?.split(separator: " ") ?? []
        guard words.count == 2, let count = UInt64(words[1]) else { return }
        month = String(words[0])
        bytes = count
    }

    package var text: String { "\(month) \(bytes)" }

    /// - Parameter time: `nil` without a trusted clock. The bytes then count for the last known month.
    package mutating func update(meter total: UInt64, at time: UnixTime?) {
        if let present = time.map({ String($0.iso8601.prefix(7)) }), present != month {
            if !month.isEmpty { bytes = 0 }
            month = present
        }
        bytes += total - exchange(&counted, with: total)
    }

    package func isLow(budget: ByteCount) -> Bool { bytes >= UInt64(budget.rawValue) / 5 * 4 }
}
