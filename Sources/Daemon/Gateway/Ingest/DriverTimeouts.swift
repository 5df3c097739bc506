extension Gateway {
    /// The timeouts for drivers of devices.
    package struct DriverTimeouts: Sendable {
        /// A driver without a heartbeat for this time counts as stuck, and is cancelled and started again.
        package var heartbeat = Duration.seconds(30)
        /// The pause after the first failure. It grows with each further one.
        package var firstPause = Duration.milliseconds(500)
        /// The pause after repeated failures. It is short, as another program may soon release a line or a port.
        package var quarantine: Duration = .seconds(20)

        package init() {}
    }
}
