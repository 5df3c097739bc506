package import Environment

/// The number of readings that may be under way to one sink. It follows the time that requests take, so it works alike
/// for all sinks.
///
/// What is under way waits in the queues of a slow link, and an alarm waits behind it. So the window is as large as the
/// link carries in ``queueTime``. For example, if 128 readings take 6 s, the next request has 64.
///
/// | event | window |
/// |---|---|
/// | start | ``UploadSettings/initialWindow``, or ``UploadSettings/meteredWindow`` |
/// | an answer within the time | grows in proportion, by an eighth to the double of what was under way |
/// | a later answer | shrinks in proportion, by a fifth at least |
/// | a later answer, although hardly anything was under way | stays. The receiver is slow, so its delay no longer counts |
/// | a request for a pause | stays, unless it is a later answer. The link has worked |
/// | a failure | half of what was under way. The link may return slower, so it is at most the initial one |
package struct SendWindow: Hashable, Sendable {
    /// The state at the beginning of one request.
    package struct Mark: Hashable, Sendable {
        fileprivate let sentAt: MonotonicInstant
        /// The part of the window that was in use, with this request.
        fileprivate let used: Int
        /// `true` if no more was under way than one smallest request of each lane.
        fileprivate let isSmallest: Bool
    }

    /// A notification needs three round trips through that queue, and should arrive within 10 s.
    package static let queueTime = Duration.seconds(3)

    package private(set) var readings: Int
    /// `true` unless the last request was slow, or has failed.
    private(set) var hasSpareTime = true
    /// The part of a request's time that does not depend on its size, as far as it is proved.
    private var receiverDelay = Duration.zero
    private let smallest: Int
    private let initial: Int
    private let largest: Int

    package init(_ settings: UploadSettings) {
        largest = settings.chunkReadings * settings.chunksPerRequest * settings.chunksInFlight
        smallest = min(settings.smallestWindow, largest)
        initial = min(settings.isMetered ? settings.meteredWindow : settings.initialWindow, largest)
        readings = initial
    }

    /// - Parameter load: The readings that are under way, with those of this request.
    package func mark(load: Int, now: MonotonicInstant) -> Mark {
        Mark(sentAt: now, used: min(load, readings), isSmallest: readings == smallest && load <= 2 * smallest)
    }

    package mutating func record(_ outcome: SendOutcome, of mark: Mark, now: MonotonicInstant) {
        switch outcome {
        case .accepted, .partial, .refused: answered(mark, now: now)
        case .unavailable(_, retryAfter: nil): failed(mark)
        case .unavailable, .deferred:
            if mark.sentAt.duration(to: now) - receiverDelay > Self.queueTime { answered(mark, now: now) }
        // The link has not carried these.
        case .omitted, .tooLarge: break
        }
    }

    private mutating func answered(_ mark: Mark, now: MonotonicInstant) {
        let duration = mark.sentAt.duration(to: now)
        receiverDelay = min(receiverDelay, duration)
        let ratio = Self.queueTime / max(duration - receiverDelay, .milliseconds(1))
        hasSpareTime = duration < Self.queueTime / 3
        if ratio >= 1 {
            let grown = (Double(mark.used) * min(max(ratio, 1.125), 2)).rounded(.up)
            readings = min(max(readings, Int(grown)), largest)
        } else if mark.isSmallest {
            receiverDelay = duration - Self.queueTime / 2
        } else {
            readings = max(min(readings, Int(Double(mark.used) * min(ratio, 0.8))), smallest)
        }
    }

    private mutating func failed(_ mark: Mark) {
        hasSpareTime = false
        readings = max(min(readings, mark.used / 2, initial), smallest)
    }
}
