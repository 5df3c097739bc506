// Pure.
package import Environment

/// The acknowledgements of delivered batches that wait for other gateways.
///
/// libmosquitto sends all queued acknowledgements or none. With a steady flow, some message that was read is always
/// still open. So the link pauses after a batch until the others have stored it too. The messages of that pause join
/// the next commit at its usual time.
package struct OwedAcknowledgements: Sendable {
    package private(set) var count = 0
    private var pause: Range<MonotonicInstant>?
    private var nextLongPause = MonotonicInstant(nanoseconds: 0)
    private var nextPing = MonotonicInstant(nanoseconds: 0)

    private let window: Duration
    private let pingInterval: Duration

    /// The commits of two gateways may follow each other so closely that one window is never enough. Then the link
    /// waits for two.
    private static let longPauseInterval = Duration.seconds(10)
    private static let commitTime = Duration.milliseconds(250)

    /// - Parameter window: The commit window; at most a quarter of `keepAlive`.
    package init(window: Duration, keepAlive: Duration) {
        self.window = window
        pingInterval = keepAlive / 4
    }

    /// Records a delivered batch that cannot be acknowledged yet.
    ///
    /// - Parameter mayPause: `false` under load. The broker then stops by itself, at its limit of unacknowledged
    ///   messages.
    package mutating func add(_ messages: Int, mayPause: Bool, now: MonotonicInstant) {
        if count == 0 { nextLongPause = now.advanced(by: Self.longPauseInterval) }
        count += messages
        guard mayPause, count > 0 else { return }
        let isLong = now >= nextLongPause
        if isLong { nextLongPause = now.advanced(by: Self.longPauseInterval) }
        pause = now..<now.advanced(by: isLong ? window * 2 + Self.commitTime : window)
    }

    /// All have been sent.
    package mutating func paid() { count = 0 }

    /// The connection has ended.
    package mutating func reset() {
        count = 0
        pause = nil
    }

    /// Until when the link does not read; `nil` if it does.
    package func pauseEnd(now: MonotonicInstant) -> MonotonicInstant? {
        pause.flatMap { count > 0 && now < $0.upperBound ? $0.upperBound : nil }
    }

    /// Ends a pause that is over, and returns the time since which messages may have waited in the socket.
    package mutating func resume() -> MonotonicInstant? { pause.take()?.lowerBound }

    /// Returns `true` if the link must send a keep-alive packet of its own now.
    package mutating func mustPing(now: MonotonicInstant) -> Bool {
        guard count > 0, now >= nextPing else { return false }
        nextPing = now.advanced(by: pingInterval)
        return true
    }
}
