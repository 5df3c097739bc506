package import ConnectorKit
package import Model
package import Settings
import Sinks
package import Statistics

/// One `[[upload]]`.
package struct UploadConfiguration: Hashable, Sendable {
    package var name: String
    @ByValue package var target: any SinkConnector
    /// `true` if readings must be uploaded here before their space may be reused.
    package var required: Bool
    /// How long a partial chunk waits for more readings.
    package var linger: Duration
    /// Maximum rate of readings; `nil` for no limit.
    package var maximumRate: Rate?
    package var chunksInFlight: Int
    package var filter: SeriesFilter
    /// `nil` if it sends readings.
    package var windows: Windows?
    package var isMetered: Bool
    /// The most chunks in one request.
    package var chunksPerRequest: Int
    /// `true` if the oldest readings are sent first.
    package var isOrdered: Bool
    /// See ``GatewayConfiguration/tags(of:)``.
    var tags: UploadTags
    /// Older readings are left out; `nil` sends all.
    package var since: UnixTime?
    package var monthlyBudget: ByteCount?

    /// What it sends in place of readings.
    package struct Windows: Hashable, Sendable {
        package let length: Duration
        /// `nil` for the one that fits each series.
        package let aggregates: [Aggregate]?

        /// Those of which one fits each series.
        package static let automatic: [Aggregate] = [.average, .increase, .timeOn, .last]

        /// - Parameter aggregateNames: Empty for the one that fits each series.
        package init(length: Duration, aggregateNames: [String]) {
            self.length = length
            aggregates = aggregateNames.isEmpty ? nil : aggregateNames.compactMap(Aggregate.init)
        }

        package var aggregateNames: [String] { aggregates?.map(\.rawValue) ?? [] }

        /// Follows the name of the metric: `@15min.average`.
        package func ending(_ aggregate: Aggregate) -> String { "@\(length.shortened).\(aggregate.rawValue)" }
    }

    /// As many as one receipt may cover.
    private static let meteredChunks = 16

    /// `nil` if the name or a key that the sink needs is missing or invalid.
    init?(_ table: TableReader) {
        let name = table.required(
            "name", .name, example: #""cloud""#, inSite: true, field: FormField(.name, "Name"),
            "The upload's name in `covey status` and in metrics.")
        let sinks = sinkConnectors.map { sink in
            Variant<any SinkConnector>(
                name: sink.name, summary: sink.summary, example: sink.example, inSite: sink.isAllowedInSite
            ) { sink.init($0) }
        }
        let target = table.select("sink", among: sinks, "The type of system that gets the readings.")
        table.checkForSite(target)
        let defaults = sinkConnectors.first { $0.name == table.peek("sink") }?.defaults ?? UploadDefaults()
        func exceptions(_ isException: (UploadDefaults) -> Bool) -> String {
            sinkConnectors.filter { isException($0.defaults) }.map { "`\($0.name)`" }.joined(separator: ", ")
        }
        let only = table.optional(
            "only", .list(of: .identifier), unset: "all series", inSite: true,
            "The series to send, as `DEVICE` or `DEVICE/METRIC` patterns such as `soil-*`.")
        let except = table.optional(
            "except", .list(of: .identifier), inSite: true, "The series to leave out, even if they match `only`.")
        table.noteForeignSyntax(in: only ?? [], key: "only")
        table.noteForeignSyntax(in: except ?? [], key: "except")
        filter = SeriesFilter(only: (only ?? []).map(Glob.init), except: (except ?? []).map(Glob.init))
        windows = Windows(table)
        if let windows {
            filter.windows = (windows.aggregates ?? Windows.automatic).map(windows.ending)
            if target?.sessionBroker != nil {
                table.addError("every", "cannot be used with a sink that shows current values")
            }
        }
        tags =
            table.optional(
                "tags", Self.tagTable, inSite: true,
                "Tags to add to each reading, such as `{ customer = \"miller\" }`. Not for `homeassistant`, `sparkplug` or `thingsboard`."
            )
            ?? UploadTags()
        if !tags.isEmpty, target?.takesTags == false {
            table.addError("tags", "cannot be used with this sink, whose format has no place for them")
        }
        since = table.optional(
            "since", Self.time, unset: "all stored readings", inSite: true,
            "Readings before this date or time are not sent. It is in UTC unless it has an offset.")
        monthlyBudget = table.optional(
            "monthly_budget", .size(.kibibytes(1) ... .mebibytes(1 << 20)), unset: "no warning", inSite: true,
            "The data allowance per calendar month. Each gateway warns when it has used 80 % of it. Not for `file`, `kafka`, `homeassistant` or `sparkplug`."
        )
        if monthlyBudget != nil, let target, target.cost == nil {
            table.addError("monthly_budget", "cannot be used with this sink, whose bytes are not counted")
        }
        required = table.value(
            "required", .flag, default: defaults.isRequired,
            shown: "`true`, except for \(exceptions { !$0.isRequired })", inSite: true,
            "Readings are kept until this sink has them.")
        isMetered = table.value(
            "metered", .flag, default: false, inSite: true,
            "Saves data by sending a few large, compressed requests over a persistent connection. Alarms are still sent immediately."
        )
        linger = table.value(
            "linger", .duration(.zero ... .seconds(86_400)), default: .seconds(isMetered ? 900 : 1),
            shown: "1 s, but 15 min with `metered`", inSite: true,
            "How long to collect readings before sending them. They are sent sooner if a request is full or an alarm changes."
        )
        maximumRate = table.optional(
            "max_rate", .rate, unset: "no limit", inSite: true,
            "The maximum rate at which readings are sent, for slow links.")
        chunksInFlight = table.value(
            "chunks_in_flight", .integer(1...Int64(Limits.chunksInFlight)),
            default: defaults.isSerial ? 1 : Limits.chunksInFlight,
            shown: "\(Limits.chunksInFlight), but 1 for \(exceptions(\.isSerial))", inSite: true,
            "How many requests are sent at a time.")
        chunksPerRequest = isMetered ? Self.meteredChunks : defaults.chunksPerRequest
        isOrdered = defaults.isOrdered && chunksInFlight == 1
        table.suggest([
            "token": "write the token to a file, and its path to token_file",
            "password": "write the password to a file, and its path to password_file",
        ])
        guard let name, let target else { return nil }
        self.name = name
        self.target = target
    }
}

extension UploadConfiguration {
    private static let tagLimit = 8
    /// Names that readings have in some database already.
    private static let reservedTags = ["device", "gateway", "metric", "quality", "time", "unit"]

    fileprivate static var tagTable: ValueType<UploadTags> {
        ValueType(ValueForm("table of up to \(tagLimit) strings", .table(.text), disclosure: .harmless)) { item in
            guard case .table(let table) = item.value, table.entries.count <= tagLimit else {
                throw InvalidValue(
                    "must be a table of up to \(tagLimit) strings", suggestion: #"tags = { customer = "miller" }"#)
            }
            var tags: [String: String] = [:]
            for entry in table.entries {
                guard Names.isName(entry.key, of: "_", limit: 32), entry.key.first?.isLetter == true,
                    !reservedTags.contains(entry.key)
                else {
                    throw InvalidValue(
                        "cannot have the name \(quoted(entry.key))",
                        suggestion: "begin with a letter, use letters, digits and _, and none of "
                            + reservedTags.joined(separator: ", "))
                }
                guard case .string(let text) = entry.item.value, (1...64).contains(text.utf8.count),
                    text.utf8.allSatisfy({ $0 >= 0x20 })
                else {
                    throw InvalidValue(
                        "must have a string of 1 to 64 bytes for \(entry.key), not \(entry.item.description)")
                }
                tags[entry.key] = text
            }
            return UploadTags(tags)
        }
    }

    fileprivate static var time: ValueType<UnixTime> {
        ValueType(ValueForm(#"such as `"2026-03-01"` or `"2026-03-01T08:00+01:00"`"#, disclosure: .harmless)) { item in
            guard case .string(let text) = item.value, let time = UnixTime(iso8601: text) else {
                throw InvalidValue(
                    #"must be a date in quotes, such as "2026-03-01" or "2026-03-01T08:00+01:00", not \#(item.description)"#
                )
            }
            return time
        }
    }
}

extension UploadConfiguration.Windows {
    fileprivate init?(_ table: TableReader) {
        let length = table.optional(
            "every", .duration(.seconds(1) ... .seconds(7 * 86_400)), unset: "each reading is sent", inSite: true,
            "Sends aggregates over windows of this length instead of readings, with names such as `METRIC@15min.average`. Not for `homeassistant` or `sparkplug`."
        )
        let choices = Aggregate.allCases.filter { $0 != .timeAbove && $0 != .timeBelow }.map(\.rawValue)
        let names = ValueType.list(of: .identifier, limit: choices.count).checked(
            "one or more aggregates of `covey query`"
        ) { names in
            guard !names.isEmpty, names.allSatisfy(choices.contains) else {
                throw InvalidValue(
                    "must be some of \(choices.joined(separator: ", "))", suggestion: #"aggregates = ["average"]"#)
            }
        }
        let aggregates = table.optional(
            "aggregates", names,
            unset: "`average`, but `increase` for counters, `time_on` for booleans and `last` for strings",
            inSite: true,
            "The aggregates to send for each window of `every`. `time_above` and `time_below` are not available.")
        table.require("every", with: "aggregates")
        guard let length else { return nil }
        if length.nanoseconds % 1_000_000_000 != 0 { table.addError("every", "must be whole seconds") }
        self.init(length: length, aggregateNames: aggregates ?? [])
    }
}
