import Catalogue
import ConnectorKit
import Model
import Rules
import Settings

// The values that alarms, controls and relays have in common.

extension ValueType<Duration> {
    static var ruleTime: ValueType { .duration(.seconds(1) ... .seconds(31 * 86_400)) }
}

extension TableReader {
    /// The key `max_age` of a rule.
    func maximumAge(_ description: String) -> Duration? {
        optional(
            "max_age", .ruleTime, unset: "12 min, or two reports of a Zigbee or sleeping sensor", inSite: true,
            description)
    }
}

extension ValueType<Threshold> {
    static var threshold: ValueType {
        ValueType(ValueForm("number, or `\"BUCKET/KEY\"`", .anyOf([.number(nil), .text]), disclosure: .harmless)) {
            item in
            if case .string(let text) = item.value {
                if let threshold = Threshold(key: text) { return threshold }
                // A number in quotes gets the advice for numbers.
                guard text.drop(while: { $0 == "-" }).first?.isNumber == true else {
                    throw InvalidValue("must be a number, or \"BUCKET/KEY\" of shared state, not \(quoted(text))")
                }
            }
            return .number(try Read.number(item, in: Bounds.amount))
        }
    }
}

extension ValueType<String> {
    /// It is read in lower case.
    static var stateName: ValueType {
        text("name of a state", disclosure: .harmless) { item in
            if case .boolean(let flag) = item.value { return "\(flag)" }
            let name = try Read.text(item)
            guard StateNames.isValid(name: name) else {
                throw InvalidValue("must be one word such as \"open\", not \(quoted(name))")
            }
            return name.lowercased()
        }
    }

    fileprivate static var period: ValueType {
        ValueType(ValueForm("`\"[DAYS] HH:MM-HH:MM\"`", disclosure: .harmless), write: TOMLText.quoted) { item in
            let text = try Read.text(item)
            guard Schedule.Period(text) != nil else {
                throw InvalidValue(
                    "must be like \"06:00-22:00\", \"Mon-Fri 06:00-08:30\" or \"Sat,Sun 22:00-02:00\", not \(quoted(text))"
                )
            }
            return text
        }
    }

    fileprivate static var comparison: ValueType {
        ValueType(ValueForm("comparison such as `\"well/level > 20\"`", disclosure: .harmless), write: TOMLText.quoted)
        { item in
            let text = try Read.text(item)
            do throws(Comparison.SyntaxError) { _ = try Comparison(text) } catch {
                // The text begins after its quotation mark.
                let position = TextPosition(line: item.position.line, column: item.position.column + 1 + error.offset)
                throw InvalidValue(
                    "has the invalid comparison \(quoted(text)): \(error.message)",
                    suggestion: #"for example ["well/level > 20", "door/contact == closed"]"#, at: position)
            }
            return text
        }
    }
}

extension TableReader {
    private static let comparisonLimit = 8

    /// Reads `schedule` and `time_zone`.
    func schedule(_ help: String) -> Schedule? {
        let periods = optional(
            "schedule", .list(of: .period, limit: 64), unset: "always", inSite: true,
            field: FormField(.text, "Times", suggestions: ["06:00-08:00, Mon-Fri 22:00-02:00"]), help)
        let zone = when(has("schedule"), "with `schedule`") {
            value(
                "time_zone", .zone(local: findings.localZone), default: findings.localZone, shown: #"`"local"`"#,
                inSite: true,
                "The time zone of the schedule.")
        }
        return periods.map { Schedule($0.compactMap(Schedule.Period.init), zone: zone ?? .utc) }
    }

    /// Reads one condition, or a list of them.
    func comparisons(_ key: String, _ help: String) -> [Comparison] {
        let texts = optional(key, .list(of: .comparison, limit: Self.comparisonLimit), inSite: true, help) ?? []
        let comparisons = texts.compactMap { try? Comparison($0) }
        for comparison in comparisons { checkBucket(of: comparison.threshold, key: key) }
        return comparisons
    }

    /// Reports a limit whose bucket does not exist. It is often meant as a second series.
    func checkBucket(of threshold: Threshold?, key: String) {
        guard let path = threshold?.key else { return }
        let isKnown = document.root["state"]?.item.tables.contains { bucket in
            if case .string(let name) = bucket["name"]?.item.value { path.hasPrefix(name + "/") } else { false }
        }
        let bucket = String(path.prefix { $0 != "/" })
        guard isKnown != true, document.otherNames?["state"]?.contains(bucket) != true else { return }
        let message = "compares with \(quoted(path)), which names no [[state]] of this gateway"
        let suggestion =
            "add that bucket; to compare two series, compare their [[derived]] difference with 0"
        if document.otherNames != nil {
            requireInOtherFile(bucket, of: "state", key: key, suggestion: suggestion)
        } else {
            findings.addError(at: valuePosition(key), "`\(key)` \(message)", suggestion: suggestion)
        }
    }
}
