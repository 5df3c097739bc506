import Environment

extension GatewayContext {
    /// Returns when a task that visits all devices or series may do so again. It then takes a twentieth of the time,
    /// however many there are, and one scan serves all that have appeared meanwhile. A small site hardly waits, even if
    /// a busy board has held up its scan.
    ///
    /// - Parameter began: The start of the scan that has just ended.
    func nextScan(after began: MonotonicInstant) -> MonotonicInstant {
        let longestPause = Duration.milliseconds(2) * directory.count
        return clock.now.advanced(by: min(began.duration(to: clock.now) * 20, longestPause))
    }
}
