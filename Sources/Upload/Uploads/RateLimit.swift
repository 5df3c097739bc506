import Environment

/// Makes the most of each request to a sink that has asked for a pause, as with status 429 or 503. Pure.
///
/// Such a sink usually counts requests. So for a while it gets one request at a time, and a partial one waits longer
/// for more readings.
///
/// A few sinks count readings instead, and would refuse a full request for ever. So the request after a pause has a
/// size that the sink has accepted, which halves with each failure from the fifth in a row. Or it tries a larger size,
/// but not twice in a row. The choice is random, because any fixed pattern can fall in step with the sink's limit.
struct RateLimit: Sendable {
    /// The time from the end of a pause until the upload returns to its usual pace.
    static let duration: Duration = .seconds(30)
    /// How long a partial request waits meanwhile. Alarms do not wait.
    static let linger: Duration = .seconds(10)

    /// The most readings in the next request.
    private(set) var readings: Int = .max
    private let smallest: Int
    /// The largest accepted size since the requests last had to shrink.
    private var proven: Int
    private var largestAccepted: Int = 0
    /// `true` if the last pause has chosen the larger size, and nothing was accepted since.
    private var isTryingMore: Bool = false
    private var end: MonotonicInstant?

    init(_ settings: UploadSettings) {
        smallest = settings.smallestWindow
        proven = smallest
    }

    func applies(at now: MonotonicInstant) -> Bool { end.map { now < $0 } ?? false }

    mutating func accepted(_ count: Int) {
        largestAccepted = max(largestAccepted, count)
        proven = max(min(proven, readings), count)
        readings = max(readings, 2 * count)
        isTryingMore = false
    }

    /// - Parameter failures: Those in a row, with this one.
    mutating func paused(until retry: MonotonicInstant, failures: Int, using rng: inout some RandomNumberGenerator) {
        end = retry.advanced(by: Self.duration)
        isTryingMore = !isTryingMore && Bool.random(using: &rng)
        readings = isTryingMore ? 2 * max(proven, largestAccepted) : max(proven >> max(failures - 4, 0), smallest)
    }
}
