// Pure.
import Environment

/// Separates messages that the broker queued while the gateway was offline from live ones, as MQTT marks neither. A
/// broker sends its queue before anything else, and as fast as it is acknowledged. So the first message after a pause
/// is live, and so are all after it.
struct BacklogWatch: Sendable {
    /// A longer pause before a message, in addition to the round trip, shows that the broker did not have it queued.
    private static let pause = Duration.milliseconds(200)
    /// Messages with a longer average distance come live from devices and not from a queue.
    private static let spacing = Duration.milliseconds(2)
    /// So many distances must be that long. A busy machine causes single ones in the midst of a queue.
    private static let sample = 7
    /// Longest time that the queue is expected to take. Used as it is if the time offline is unknown.
    private static let longest = Duration.seconds(300)

    private var end: MonotonicInstant?
    private var latestEnd = MonotonicInstant(nanoseconds: 0)
    private var last = MonotonicInstant(nanoseconds: 0)
    /// First message and number of messages since the last acknowledgement.
    private var first = MonotonicInstant(nanoseconds: 0)
    private var count = 0
    /// How many of those came more than ``spacing`` after the one before.
    private var spacedCount = 0
    /// The time of the last acknowledgement, until the next message with QoS 1 arrives.
    private var acknowledgedAt: MonotonicInstant?

    var isOpen: Bool { end != nil }

    /// `away`: time since the gateway last read messages of this broker. Reading the queue takes less time than that,
    /// or no gateway would ever catch up.
    mutating func connected(sessionPresent: Bool, away: Duration?, now: MonotonicInstant) {
        end = sessionPresent ? now.advanced(by: min(max(away ?? Self.longest, Self.pause), Self.longest)) : nil
        latestEnd = now.advanced(by: Self.longest)
        last = now
        count = 0
    }

    /// `true` if a message that arrives now was queued. `roundTrip` is called only while this is possible.
    mutating func isQueued(qos: UInt8 = 1, now: MonotonicInstant, roundTrip: () -> Duration) -> Bool {
        guard let end else { return false }
        // QoS 0 does not wait for acknowledgements, so it may be a round trip ahead of the next part of the queue.
        if qos > 0, acknowledgedAt != nil {
            acknowledgedAt = nil
            count = 0
        }
        if count == 0 {
            first = now
            spacedCount = 0
        } else if last.duration(to: now) > Self.spacing {
            spacedCount += 1
        }
        count += 1
        let isLate = last.duration(to: now) > Self.pause && last.duration(to: now) > Self.pause + roundTrip() * 2
        let isSpaced =
            spacedCount >= Self.sample && first.duration(to: now) > Self.spacing * (count - 1)
            && acknowledgedAt.map { $0.duration(to: now) > roundTrip() * 2 } ?? true
        last = now
        guard now < end, !isLate, !isSpaced else {
            self.end = nil
            return false
        }
        return true
    }

    /// The next message was in the socket already, so the time since the last one is the gateway's own delay.
    mutating func foundWaiting(now: MonotonicInstant) {
        first = first.advanced(by: last.duration(to: now))
        last = now
    }

    /// Records an acknowledgement, after which the broker may send more. It may have been waiting for this, so the time
    /// since its last message does not count.
    mutating func acknowledged(now: MonotonicInstant) {
        if count > 0 { end = end.map { min($0.advanced(by: last.duration(to: now)), latestEnd) } }
        last = now
        count = 0
        acknowledgedAt = now
    }
}
