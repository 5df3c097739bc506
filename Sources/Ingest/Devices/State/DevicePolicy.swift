import Environment

/// The rate at which a device may store readings: a token bucket.
package struct Quota: Hashable, Sendable {
    /// Above 0.
    package let readingsPerSecond: Double
    /// Size of the bucket: readings allowed at once after a pause; at least 1.
    package let burst: Int

    /// `burst` defaults to the readings of ten seconds.
    package init(readingsPerSecond: Double, burst: Int? = nil) {
        precondition(readingsPerSecond > 0 && readingsPerSecond.isFinite, "quota of \(readingsPerSecond) readings/s")
        self.readingsPerSecond = readingsPerSecond
        self.burst = max(1, burst ?? Int(min(readingsPerSecond * 10, 1e9).rounded(.up)))
    }
}

/// The configured limits of a device.
package struct DevicePolicy: Hashable, Sendable {
    /// A device that is silent for longer is stale. `nil` if silence is normal.
    package let expectedInterval: Duration?
    /// `nil` if only the gateway's own limits apply.
    package let quota: Quota?
    package let priority: Priority
    /// For samples. Messages bring their own, as a device may have several elements.
    package let rules: [ValueRule]

    package init(
        expectedInterval: Duration? = nil, quota: Quota? = nil, priority: Priority = .ordinary, rules: [ValueRule] = []
    ) {
        self.rules = rules
        self.expectedInterval = expectedInterval
        self.quota = quota
        self.priority = priority
    }
}

/// The tokens of a ``Quota``. A message passes whole or not at all. One larger than the burst passes when the bucket is
/// full.
struct TokenBucket: Sendable {
    private let quota: Quota
    private var tokens: Double
    private var filledAt: MonotonicInstant

    init(_ quota: Quota, now: MonotonicInstant) {
        self.quota = quota
        tokens = Double(quota.burst)
        filledAt = now
    }

    /// Takes `count` tokens; `false` if there are too few.
    mutating func spend(_ count: Int, now: MonotonicInstant) -> Bool {
        if now > filledAt {
            let seconds = Double(now.nanoseconds - filledAt.nanoseconds) / 1e9
            tokens = min(Double(quota.burst), tokens + seconds * quota.readingsPerSecond)
            filledAt = now
        }
        guard tokens >= Double(min(count, quota.burst)) else { return false }
        tokens -= Double(count)
        return true
    }
}
