/// The arithmetic of a total: it is ``last`` − ``first`` + ``added`` − ``leftOut``.
package struct MeterAccount: Hashable, Sendable {
    /// The dial at the beginning of the period, and at its end. Misreadings are neither.
    package private(set) var first: Double
    package private(set) var last: Double
    /// What the dial has lost through resets, rollovers and falls.
    package private(set) var added: Double
    /// The rises of the dial that are not consumption.
    package private(set) var leftOut: Double

    package init(from first: Double, to last: Double, use: Double) {
        self.first = first
        self.last = last
        added = max(use - (last - first), 0)
        leftOut = max(last - first - use, 0)
    }

    /// Continues with a later period. A step between the two, as to a successor's dial, is not consumption.
    package func followed(by next: MeterAccount) -> MeterAccount {
        var whole = self
        whole.last = next.last
        whole.added += next.added + max(last - next.first, 0)
        whole.leftOut += next.leftOut + max(next.first - last, 0)
        return whole
    }

    package func converted(_ conversion: (Double) -> Double) -> MeterAccount {
        var result = self
        for figure in [\MeterAccount.first, \.last, \.added, \.leftOut] {
            result[keyPath: figure] = conversion(self[keyPath: figure])
        }
        return result
    }
}
