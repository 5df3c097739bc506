package import Catalogue
import Model

/// Adds up the rows of one counter, so that an owner can check its total against the dial. Pure.
package struct MeterTotal: Sendable {
    /// In the order in which they matter.
    private static let subjects: KeyValuePairs<Doubt.Kind, String> = [
        .leap: "leaps left out", .misreading: "misreadings left out", .unusual: "unusual steps", .reset: "resets",
        .missing: "use missing", .gap: "gaps",
    ]

    private var changes: MeterAccount?
    /// The value of a dial that has stood still.
    private var restingValue: Double?
    private var kinds: Set<Doubt.Kind> = []

    package init() {}

    /// - Parameter conversion: From the unit of the row to that of the total.
    package mutating func add(_ row: WindowRow, conversion: UnitConversion) {
        kinds.formUnion(row.doubts.map(\.kind))
        if row.hasValues { restingValue = row.value(.highest)?.asNumber.map { conversion($0) } }
        guard row.increase != nil, let part = row.account?.converted({ conversion($0) }) else { return }
        changes = changes?.followed(by: part) ?? part
    }

    /// `nil` without a value.
    package var account: MeterAccount? {
        guard let whole = changes ?? restingValue.map({ MeterAccount(from: $0, to: $0, use: 0) }) else {
            return nil
        }
        let size = max(whole.first.magnitude, whole.last.magnitude, whole.added, whole.leftOut)
        return whole.converted { $0.rounded(digits: 12, of: size) }
    }

    /// What the notes on the rows are about, such as `misreadings left out, resets`; `nil` if there are none.
    package var summary: String? {
        kinds.isEmpty ? nil : Self.subjects.filter { kinds.contains($0.key) }.map(\.value).joined(separator: ", ")
    }
}
