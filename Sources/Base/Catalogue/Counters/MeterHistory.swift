/// The last value of a meter in each recent hour with readings.
///
/// It has the readings as they are, and no verdict on them. So all queries see the same history before a reading,
/// wherever their ranges begin.
struct MeterHistory: Sendable {
    private struct Row {
        let hour: Int64
        let value: Double
        /// The use for each hour since the previous row.
        let rate: Double
    }

    /// The rows before a reading that say what is usual.
    static let length = Int(CounterFilter.horizon)
    /// With fewer hours of use, the history says nothing.
    private static let leastActiveRows = 3

    private let kind: SeriesKind
    /// See ``Allowance/burstRate(in:)``.
    private let burstRate: Double?
    private var rows: [Row] = []
    private var open: (hour: Int64, value: Double)?
    /// The number of the open row. Hours without readings have none.
    private(set) var position = 0

    init(_ kind: SeriesKind, burstRate: Double?) {
        self.kind = kind
        self.burstRate = burstRate
    }

    mutating func add(_ value: Double, hour: Int64) {
        if let open, open.hour < hour {
            rows.append(Row(hour: open.hour, value: open.value, rate: rate(to: open.value, at: open.hour)))
            position += 1
            // A value waits for its verdict for up to one horizon.
            if rows.count == 3 * Self.length { rows.removeFirst(Self.length - 2) }
        }
        open = (hour, value)
    }

    private func rate(to value: Double, at hour: Int64) -> Double {
        // Zero is what most devices send when they have no value.
        guard let last = rows.last, kind == .resettingCounter || value != 0 && last.value != 0 else { return 0 }
        let rate = (value - last.value) / Double(hour - last.hour)
        // A huge step up from below an earlier total is the end of a dropout.
        if kind == .counter, rate > burstRate ?? .infinity,
            rows.suffix(Self.length).contains(where: {
                $0.value > last.value && Departure.isShare(value - last.value, of: $0.value)
            })
        {
            return 0
        }
        return kind == .netCounter ? rate.magnitude : max(rate, 0)
    }

    private func rows(before row: Int) -> ArraySlice<Row> { rows.dropLast(position - row).suffix(Self.length) }

    /// The use in a busy hour: the upper quartile of the hours with any. It is `nil` without enough history.
    func usualRate(before row: Int) -> Double? {
        let rates = rows(before: row).map(\.rate).filter { $0 > 0 }.sorted()
        return rates.count < Self.leastActiveRows ? nil : rates[(rates.count - 1) * 3 / 4]
    }

    /// `true` if ``usualRate(before:)`` is at least this. It needs no sorting.
    func isUsual(_ rate: Double, before row: Int) -> Bool {
        var active = 0
        var higher = 0
        for earlier in rows(before: row) {
            active += earlier.rate > 0 ? 1 : 0
            higher += earlier.rate >= rate ? 1 : 0
            if higher > Self.length / 4 { return true }
        }
        return active >= Self.leastActiveRows && active - higher <= (active - 1) * 3 / 4
    }

    /// Finds the hours of the day across which a total usually falls.
    ///
    /// - Parameter midnight: The hour of UTC at local midnight, if the name of the series says that it is daily.
    func resetTime(before row: Int, midnight: Int?) -> ResetTime {
        // A total may also rise across its reset, so a fall is the stronger evidence.
        let weightOfFall = 2
        var scores = [Int](repeating: 0, count: 24)
        if let midnight { scores[midnight] = 1 }
        let recent = rows(before: row)
        for (earlier, later) in zip(recent, recent.dropFirst()) where earlier.value > 0 {
            for hour in earlier.hour + 1...min(later.hour, earlier.hour + 24) {
                scores[ResetTime.hourOfDay(hour)] += later.value < earlier.value ? weightOfFall : -1
            }
        }
        let best = scores.max() ?? 0
        let isKnown = best > (midnight == nil ? weightOfFall : 0)
        return ResetTime(
            hours: isKnown ? scores.indices.filter { scores[$0] == best } : [], isDaily: midnight != nil,
            reportingHours: recent.reduce(0) { $0 | 1 << UInt32(ResetTime.hourOfDay($1.hour)) })
    }
}
