/// `account` is `nil` if the dial has not changed.
package typealias WindowUse = (amount: Double, account: MeterAccount?, doubts: [Doubt])

/// The use that a ``CounterFilter`` has credited to windows. It is divided into numbered sections, so that parts of
/// it can be taken back.
struct UseCredits: Sendable {
    private struct Entry {
        let window: Int64
        let section: Int
        var amount = 0.0
        /// The size of the values, which limits the digits of their differences.
        var size = 0.0
        var account: MeterAccount?
        var doubt: Doubt?
    }

    /// Of each kind in one window. Leaps have no limit, as their sum is reported.
    private static let doubtLimit = 4

    /// Ascending by window and by section.
    private var entries: ArraySlice<Entry> = []
    private var section = 0
    /// The last section of which a part was reported.
    private(set) var reportedSection = -1
    /// They count as nothing.
    var voidSections: Set<Int> = []

    mutating func beginSection() -> Int {
        section += 1
        return section
    }

    /// - Parameter window: `nil` outside of the query's range.
    mutating func credit(_ amount: Double, from origin: Double, to value: Double, in window: Int64?) {
        guard let window else { return }
        if entries.last?.window != window || entries.last?.section != section {
            entries.append(Entry(window: window, section: section))
        }
        let last = entries.endIndex - 1
        entries[last].amount += amount
        entries[last].size = max(entries[last].size, value.magnitude, amount.magnitude)
        let step = MeterAccount(from: origin, to: value, use: amount)
        entries[last].account = entries[last].account?.followed(by: step) ?? step
    }

    mutating func note(_ doubt: Doubt, in window: Int64?) {
        guard let window else { return }
        entries.append(Entry(window: window, section: section, doubt: doubt))
    }

    /// Takes back a part of an excursion. Each window that loses something gets the doubt.
    ///
    /// - Parameter dial: What the meter would have shown at the end of the excursion.
    mutating func takeBack(from first: Int, where isWrong: (_ section: Int) -> Bool, as doubt: Doubt, dial: Double) {
        var dial = dial
        for index in entries.indices.reversed() {
            let entry = entries[index]
            guard entry.section >= first else { return }
            if isWrong(entry.section) {
                entries[index] = Entry(window: entry.window, section: entry.section, doubt: doubt)
            }
            let origin = dial - entries[index].amount
            entries[index].account = MeterAccount(from: origin, to: dial, use: dial - origin)
            dial = origin
        }
    }

    /// Removes a window, and all before it.
    mutating func report(_ window: Int64) -> WindowUse {
        var amount = 0.0
        var account: MeterAccount?
        var size = 0.0
        var doubts: [Doubt] = []
        while let entry = entries.first, entry.window <= window {
            entries.removeFirst()
            reportedSection = entry.section
            guard entry.window == window else { continue }
            let isVoid = voidSections.contains(entry.section)
            if var part = entry.account {
                if isVoid { part = MeterAccount(from: part.first, to: part.last, use: 0) }
                account = account?.followed(by: part) ?? part
            }
            guard !isVoid else { continue }
            amount += entry.amount
            size = max(size, entry.size)
            guard let doubt = entry.doubt, !doubts.suffix(Self.doubtLimit).contains(doubt) else { continue }
            if doubt.kind == .leap || doubts.count(where: { $0.kind == doubt.kind }) < Self.doubtLimit {
                doubts.append(doubt)
            }
        }
        // A slice keeps the elements that were removed from it.
        if entries.startIndex > entries.count { entries = Array(entries)[...] }
        return (amount.rounded(digits: 14, of: size), account, doubts)
    }
}
