import Model
import Rules
import Settings

extension TableReader {
    /// Reads `adjust_range`. Call it after the limits are read.
    func adjustRange(of rule: some AdjustableRule, unset: String) -> ClosedRange<Double>? {
        let type = ValueType<ClosedRange<Double>>(
            ValueForm("array of the lowest and the highest", .array(.number(nil)))
        ) {
            try Self.range($0, example: "[5, 20]") { try Read.number($0, in: Bounds.amount) }
        }
        guard
            let range = optional(
                "adjust_range", type, unset: unset, inSite: true, "The page can set its limits within this range.")
        else { return nil }
        if rule.numbers.isEmpty {
            fault("adjust_range", "needs a limit that is a number; one in a bucket is changed there, without a range")
        } else if !rule.numbers.values.allSatisfy(range.contains) {
            fault("adjust_range", "must include the limits of the rule")
        }
        return range
    }

    /// Reads `adjust_daily`.
    func adjustDaily(of schedule: Schedule?) -> ClosedRange<Duration>? {
        let type = ValueType<ClosedRange<Duration>>(
            ValueForm("array of the shortest and the longest time", .array(.text), disclosure: .harmless)
        ) {
            try Self.range($0, example: #"["5 min", "1 h"]"#) { try Read.duration($0, in: .zero ... .seconds(86_400)) }
        }
        let range = optional(
            "adjust_daily", type, unset: "the page cannot change the schedule", inSite: true,
            "The page can set a schedule whose fullest day has a time within this range.")
        require("schedule", with: "adjust_daily")
        if let range, let time = schedule?.fullestDay, !range.contains(time) {
            fault("adjust_daily", "must include the \(time.text) of the schedule")
        }
        return range
    }

    private static func range<Bound: Comparable>(_ item: TOMLItem, example: String, read: (TOMLItem) throws -> Bound)
        throws -> ClosedRange<Bound>
    {
        guard case .array(let items) = item.value, items.count == 2, case let bounds = try items.map(read),
            bounds[0] <= bounds[1]
        else { throw InvalidValue("must be two values, the lower one first, such as \(example)") }
        return bounds[0]...bounds[1]
    }
}
