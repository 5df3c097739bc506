package import Model

/// What an owner has stated about the past of one series. It is applied when readings are read.
package struct Correction: Hashable, Sendable {
    package enum Action: Hashable, Sendable {
        /// The readings of the period are wrong.
        case leaveOut
        /// The meter was exchanged, so the largest step of the period is not consumption.
        case exchange
        /// The leaps of the period are use.
        case count
        /// The readings of the period are in this unit, whichever they were stored with.
        case unit(String)

        /// Its name in the API, and in the shared form.
        package var word: String {
            switch self {
            case .leaveOut: "leave-out"
            case .exchange: "exchange"
            case .count: "count"
            case .unit: "unit"
            }
        }

        package var unit: String? { if case .unit(let unit) = self { unit } else { nil } }

        package init?(word: String, unit: String?) {
            let choices: [Action] = unit.map { [.unit($0)] } ?? [.leaveOut, .exchange, .count]
            guard let action = choices.first(where: { $0.word == word }) else { return nil }
            self = action
        }
    }

    /// The same order gets the same id on each gateway.
    package let id: String
    /// Without a unit.
    package fileprivate(set) var series: Series
    /// The gateway whose hardware it is; `nil` for the series of this name on all gateways.
    package let board: String?
    package let action: Action
    /// In Unix milliseconds, and not empty.
    package internal(set) var times: Range<Int64>
    package var reason: String?
    /// Set for an exchange that an edit of the configuration has caused. Its step is then known exactly.
    package var edit: DialEdit?
    /// The name of the phone that has ordered it.
    package var author: String?
    /// When it was made or undone.
    package var changedAt: UnixTime
    /// It is kept, so that a gateway that was away sends its windows again.
    package var isUndone = false

    package init(_ action: Action, of series: Series, on board: String? = nil, in times: Range<Int64>, at now: UnixTime)
    {
        self.series = Series(device: series.device, metric: series.metric)
        self.board = board
        self.action = action
        self.times = times
        changedAt = now
        let words = [
            series.description, board ?? "", action.word, action.unit ?? "", "\(times.lowerBound) \(times.upperBound)",
        ]
        id = String(String(words.joined(separator: "\n").stableHash | 1 << 63, radix: 16).suffix(8))
    }

    /// - Parameter gateway: The one whose hardware the series is; `nil` if it is the same series on all.
    package func isInForce(on gateway: String?) -> Bool {
        !isUndone && (board == nil || gateway == nil || board == gateway)
    }

    /// What it does, such as `the readings from 2026-03-01 14:00 to 2026-03-01 15:00 are left out`.
    package func text(in zone: TimeZoneRules) -> String {
        let end = zone.minuteText(of: UnixTime(times.upperBound))
        let period =
            times.lowerBound > 0 ? "from \(zone.minuteText(of: UnixTime(times.lowerBound))) to \(end)" : "before \(end)"
        let effect =
            switch action {
            case .leaveOut: "the readings \(period) are left out"
            case .exchange where edit != nil: "the dial was changed in the time \(period), which is not consumption"
            case .exchange: "the meter was exchanged in the time \(period)"
            case .count: "the leap in the time \(period) counts as use"
            case .unit(let unit): "the readings \(period) are in \(unit)"
            }
        return effect + (reason.map { " (\($0))" } ?? "")
    }

    /// The form in which gateways share it.
    package var json: String {
        var json = JSONWriter()
        json.object { json in
            json.member("device", series.device.rawValue)
            json.member("metric", series.metric)
            json.member("action", action.word)
            json.member("since", times.lowerBound)
            json.member("until", times.upperBound)
            json.member("t", changedAt.rawValue)
            for case (let name, let text?) in [
                ("gateway", board), ("unit", action.unit), ("reason", reason), ("by", author),
            ] {
                json.member(name, text)
            }
            json.member("undone", isUndone)
            guard let edit else { return }
            json.member("factor", number: edit.factor)
            json.member("addend", number: edit.addend)
            if let unit = edit.unit { json.member("addend_unit", unit) }
            if let origin = edit.origin { json.member("origin", number: origin) }
        }
        return String(decoding: json.bytes, as: UTF8.self)
    }

    package init?(json text: String) {
        guard let json = JSONValue(Array(text.utf8)), let device = DeviceID(validating: json.text("device")),
            let action = Action(word: json.text("action"), unit: json["unit"]?.string),
            let since = json["since"]?.integer, let until = json["until"]?.integer, let time = json["t"]?.integer,
            since < until, [since, until, time].allSatisfy({ $0 >= 0 && $0 < 1 << 53 })
        else { return nil }
        self.init(
            action, of: Series(device: device, metric: json.text("metric")), on: json["gateway"]?.string,
            in: since..<until, at: UnixTime(time))
        reason = json["reason"]?.string
        author = json["by"]?.string
        isUndone = json["undone"] == .flag(true)
        if let factor = json["factor"]?.double, let addend = json["addend"]?.double {
            edit = DialEdit(factor: factor, addend: addend, unit: json["addend_unit"]?.string)
            edit?.origin = json["origin"]?.double
        }
    }
}

extension Catalogue {
    /// Returns to the devices as they were before this time. Each keeps the corrections that name its successors.
    package mutating func forgetRetirements(from time: UnixTime) {
        let earlier = Retirements(retirements.all.filter { $0.value.time < time })
        corrections = corrections.map { correction in
            var moved = correction
            moved.series =
                retirements.predecessors(of: correction.series).last {
                    retirements[$0.device].map { $0.handover >= time } ?? false
                } ?? correction.series
            return moved
        }
        retirements = earlier
    }

    /// The corrections that apply to the readings of a series, the oldest first. The owner may have named a successor,
    /// under whose name answers show these readings.
    package func corrections(of series: Series, on board: String?) -> [Correction] {
        guard !corrections.isEmpty else { return [] }
        let name = Series(device: series.device, metric: series.metric)
        let successors = retirements.successors(of: name)
        let inherited = Int64.min..<(retirements[series.device]?.handover.rawValue ?? .min)
        return corrections.compactMap { correction in
            guard correction.isInForce(on: board) else { return nil }
            if correction.series == name { return correction }
            guard successors.contains(correction.series), correction.times.overlaps(inherited) else { return nil }
            var part = correction
            part.times = correction.times.clamped(to: inherited)
            return part
        }
    }
}
