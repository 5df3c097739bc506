import Environment

extension Environment.Clock {
    /// Returns when a task that visits all devices or series may do so again. It then takes a twentieth of the time,
    /// however many there are, and one scan serves all that have appeared meanwhile. A small site hardly waits.
    ///
    /// - Parameter began: The start of the scan that has just ended.
    func nextScan(after began: MonotonicInstant) -> MonotonicInstant {
        now.advanced(by: min(began.duration(to: now) * 20, .seconds(10)))
    }
}
