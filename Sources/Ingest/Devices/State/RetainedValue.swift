package import Model

/// Keeps the last retained value of each series that no reading equals, also through a restart.
package protocol RetainedMemory: Sendable {
    func value(of series: Series) -> Reading?
    /// - Parameter reading: `nil` forgets the value.
    func setValue(_ reading: Reading?, of series: Series)
}

/// Compares a value that a broker retains with the site's newest reading, or else with the last retained value. Pure.
///
/// A sensor may have sent the value while no gateway listened, or a broker may have returned to an old state. The
/// value therefore never becomes a reading.
struct RetainedValue {
    enum Outcome {
        /// It equals the newest reading, or is within its `deadband`.
        case stored
        /// The series has no reading, and has had no other retained value.
        case onlyValue
        /// It is older by its stamp, by its own time, or by the time of its first arrival.
        case outdated
        case changed
    }

    /// A repeated value has the time of its first arrival.
    let reading: Reading
    let outcome: Outcome

    /// - Parameters:
    ///   - hasStamp: `true` if the reading has the time at which the broker got it, and not that of its arrival here.
    ///   - earlier: The value that ``RetainedMemory`` has.
    init(_ arrived: Reading, hasStamp: Bool, earlier: Reading?, newest: Reading?, rule: ValueRule?) {
        var isDated = hasStamp
        if let earlier, !hasStamp, earlier.value == arrived.value, earlier.deviceTime == arrived.deviceTime {
            let age = max(0, arrived.timestamp.wall.rawValue - earlier.timestamp.wall.rawValue)
            reading = Reading(
                series: arrived.series, timestamp: arrived.timestamp.earlier(by: Microseconds(age * 1000)),
                value: arrived.value, quality: arrived.quality, deviceTime: arrived.deviceTime)
            isDated = true
        } else {
            reading = arrived
        }
        guard let last = newest ?? earlier, Self.differ(reading.value, last.value, by: rule) else {
            outcome = newest == nil ? .onlyValue : .stored
            return
        }
        outcome = Self.isOlder(reading, isDated: isDated, than: last) ? .outdated : .changed
    }

    private static func differ(_ retained: Value, _ last: Value, by rule: ValueRule?) -> Bool {
        if rule?.isWithinDeadband(retained, of: last) == true { return false }
        switch (retained.asNumber, last.asNumber) {
        case (let one?, let other?): return one != other
        case (nil, nil): return retained != last
        // A word in place of a number, such as `unavailable`, is no other value.
        default: return false
        }
    }

    private static func isOlder(_ retained: Reading, isDated: Bool, than last: Reading) -> Bool {
        if isDated, retained.timestamp.wall <= last.timestamp.wall { return true }
        guard let ownTime = retained.deviceTime else { return false }
        // A device's clock may be in another zone, so it is compared with itself where that is possible.
        return ownTime < last.deviceTime ?? last.timestamp.wall
    }
}
