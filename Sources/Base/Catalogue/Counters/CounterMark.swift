import Model

/// One value of a counter, for as long as its readings repeat it.
struct CounterMark: Sendable {
    var level: Levels.Level
    let place: CounterFilter.Place
    /// Its position in the ``MeterHistory``.
    let row: Int
    var lastHour: Int64
    /// The first hour with this value, also if an earlier mark has had it.
    var changedHour: Int64
    var isRepeated = false

    var value: Double { level.value }
    var firstHour: Int64 { place.hour }
    /// It has held for more than an hour.
    var hasLasted: Bool { lastHour - firstHour >= 2 }

    /// At least 1, as the hourly statistics have no finer times.
    func hours(since earlier: CounterMark) -> Double { Double(max(1, firstHour - earlier.lastHour)) }

    func doubt(_ kind: Doubt.Kind, _ amount: Double, at time: Int64? = nil) -> Doubt {
        Doubt(kind: kind, time: UnixTime(time ?? place.time), amount: amount.rounded(digits: 9, of: amount.magnitude))
    }
}
