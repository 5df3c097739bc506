package import Model

/// `/v1/chart`. All its numbers are in display units.
package struct ChartDocument: Document {
    package struct Extreme: Document {
        package var value = 0.0
        package var time = UnixTime(0)

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("value", &value)
            member("t", &time)
        }
    }

    package struct Step: Document {
        package var start = UnixTime(0)
        package var end = UnixTime(0)
        package var value = 0.0
        package var lowest: Double?
        package var highest: Double?
        package var reading: Double?
        package var isHeld: Bool?
        package var isAfterGap: Bool?

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("t", &start)
            member("end_t", &end)
            member("value", &value, "The use of a counter, or else the average")
            member.ifPresent("lowest", &lowest)
            member.ifPresent("highest", &highest)
            member.ifPresent("reading", &reading, "The value of its only reading")
            member.ifPresent("is_held", &isHeld, "It has no reading, and shows the value of an earlier one")
            member.ifPresent("after_gap", &isAfterGap, "It includes the use of a gap before it")
        }
    }

    /// The total of a counter is `last` − `first` + `added` − `left_out`.
    package struct Account: Document {
        package var first: Double = 0
        package var last: Double = 0
        package var added: Double = 0
        package var leftOut: Double = 0

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("first", &first, "The meter's reading at the beginning of the range")
            member("last", &last)
            member("added", &added, "For resets, rollovers and falls")
            member("left_out", &leftOut, "Rises that are not consumption")
        }
    }

    package struct Trace: Document {
        package var device = ""
        package var metric = ""
        package var unit: String?
        package var kind = ""
        package var total: Double?
        package var account: Account?
        package var isAfterGap: Bool?
        package var lowest: Extreme?
        package var highest: Extreme?
        package var steps: [Step] = []
        package var notes: [String] = []
        package var summaryOfNotes: String?

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("device", &device)
            member("metric", &metric)
            member("unit", &unit)
            member("kind", &kind, "counter, flag or number")
            member("total", &total, "The use of a counter, or the seconds for which a boolean was true")
            member.ifPresent("account", &account, "The total of a counter is last - first + added - left_out")
            member.ifPresent(
                "after_gap", &isAfterGap, "The total includes the use of a gap that began before the range")
            member("lowest", &lowest)
            member("highest", &highest)
            member("steps", &steps, "Nothing is known of the time between two that do not touch")
            member("notes", &notes, "What was left out, doubted or corrected")
            member.ifPresent("notes_summary", &summaryOfNotes, "What the notes on a counter are about, in a few words")
        }
    }

    package var since = UnixTime(0)
    package var until = UnixTime(0)
    package var every: String?
    package var stepLength = 0
    package var traces: [Trace] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("since", &since)
        member("until", &until, "Exclusive. That of a calendar period may be in the future")
        member("every", &every, "The length of bars: 5 minutes, hour, day, month or year")
        member("step_ms", &stepLength, "For months, that of the shortest")
        member("traces", &traces, "In the order of the request")
    }
}
