import Environment

/// Makes the most of each request to a sink that has asked for a pause, as with status 429 or 503. Pure.
///
/// Such a sink usually counts requests. So for a while it gets one request at a time, and a partial one waits longer
/// for more readings.
///
/// A few sinks count readings instead, and would refuse a full request for ever. So a size must prove itself: the
/// request after a pause is as large as the largest accepted one, or twice that, but not twice in a row. The choice is
/// random, because any fixed pattern can fall in step with the sink's limit.
struct RateLimit: Sendable {
    /// The time from the end of a pause until the upload returns to its usual pace.
    static let duration: Duration = .seconds(30)
    /// How long a partial request waits meanwhile. Alarms do not wait.
    static let linger: Duration = .seconds(10)

    /// The most readings in the next request.
    private(set) var readings: Int = .max
    private var largestAccepted: Int
    /// `true` if the last pause has chosen the larger size, and nothing was accepted since.
    private var hasDoubled: Bool = false
    private var end: MonotonicInstant?

    init(_ settings: UploadSettings) { largestAccepted = settings.smallestWindow }

    func applies(at now: MonotonicInstant) -> Bool { end.map { now < $0 } ?? false }

    mutating func accepted(_ count: Int) {
        largestAccepted = max(largestAccepted, count)
        readings = max(readings, 2 * count)
        hasDoubled = false
    }

    mutating func paused(until retry: MonotonicInstant, using rng: inout some RandomNumberGenerator) {
        end = retry.advanced(by: Self.duration)
        hasDoubled = !hasDoubled && Bool.random(using: &rng)
        readings = hasDoubled ? 2 * largestAccepted : largestAccepted
    }
}
