// Pure.
import Devices
package import Environment
package import LogFormat
package import MQTTLink
import MQTTSession
package import Model
package import SharedFeeds

/// The time that the readings of a message get. See ``RoutedMessage``.
package struct MessageTime: Sendable {
    package internal(set) var timestamp: Timestamp
    var isQueued: Bool
    /// `nil` unless the message has a stamp that says when it reached the broker.
    package internal(set) var delay: Duration?
    /// See ``RoutedMessage/retainedSince``.
    var retainedSince: Timestamp?

    /// A stamped message counts as queued after this delay if it came right after the connection, and otherwise after
    /// ``lateness``.
    private static let queueTime = Duration.seconds(1)
    private static let lateness = Duration.seconds(10)

    /// The times of the messages of a batch.
    ///
    /// - Parameter anchors: Needed for messages from before the last boot of the broker's machine.
    package static func all(of batch: LinkBatch, now: MonotonicInstant, timestamp: Timestamp, anchors: [ClockAnchor])
        -> [MessageTime]
    {
        var times = batch.messages.map { inbound in
            let arrival = timestamp.earlier(by: Microseconds(inbound.arrival.duration(to: now).nanoseconds / 1000))
            guard let received = inbound.stamp else {
                let since = inbound.retainedStamp.map { time(ofRetained: $0, arrival: arrival, anchors) }
                return MessageTime(timestamp: arrival, isQueued: inbound.isQueued, retainedSince: since)
            }
            guard let time = received.time(arrival: arrival, anchors: anchors) else {
                return MessageTime(timestamp: arrival, isQueued: true)
            }
            let delay = Duration.microseconds(max(0, arrival.uptime.rawValue - time.uptime.rawValue))
            let isQueued = received.age == nil || delay > (inbound.isQueued ? queueTime : lateness)
            return MessageTime(timestamp: time, isQueued: isQueued, delay: delay)
        }
        if times.contains(where: { $0.delay != nil }), times.contains(where: { $0.delay == nil }) {
            keepOrder(&times, batch)
        }
        return times
    }

    /// A retained message gives no reading, and must not seem new because it is too old to be dated exactly.
    private static func time(ofRetained received: ReceivedStamp, arrival: Timestamp, _ anchors: [ClockAnchor])
        -> Timestamp
    {
        let age = max(0, arrival.wall.rawValue - received.stamp.time.rawValue)
        return received.time(arrival: arrival, anchors: anchors) ?? arrival.earlier(by: Microseconds(age * 1000))
    }

    /// A will has no stamp. With the time of its arrival, it would seem to be later than the `Online` that follows it
    /// in the queue.
    private static func keepOrder(_ times: inout [MessageTime], _ batch: LinkBatch) {
        // Only messages of one QoS keep their order.
        for qos: UInt8 in [0, 1] {
            let places = times.indices.filter { batch.messages[$0].qos == qos }
            // The next stamped message may be in the next batch. The last one of this batch is close to it then.
            let last = places.last { times[$0].delay != nil }.map { times[$0] }
            var next = batch.reason != .window && last?.isQueued == true ? last.map { $0.earlier(by: -2000) } : nil
            for place in places.reversed() {
                if times[place].delay != nil {
                    next = times[place]
                } else if let bound = next?.earlier(by: 1000), bound.timestamp.uptime < times[place].timestamp.uptime {
                    times[place].timestamp = bound.timestamp
                    times[place].isQueued = times[place].isQueued || bound.isQueued
                }
            }
        }
    }

    private func earlier(by microseconds: Int64) -> MessageTime {
        MessageTime(timestamp: timestamp.earlier(by: Microseconds(microseconds)), isQueued: isQueued, delay: delay)
    }
}

extension [MessageTime] {
    /// The news for the ``SharedBroker``. Send it between the sharing of a batch and its commit, which then saves the
    /// gaps that it has shown.
    package var batchEvent: SharedBrokerEvent {
        .batch(
            oldest: first.flatMap { $0.timestamp.isTrusted ? $0.timestamp.wall : nil },
            hasBacklog: contains { $0.isQueued })
    }
}

extension LinkBatch {
    /// Returns a time since which the broker has run; `nil` if no stamp has shown one. A stamp says since when its
    /// broker has counted the topic. A queued one may be of an earlier run.
    ///
    /// - Parameter known: The result for the earlier batches of the connection.
    package func runningSince(times: [MessageTime], known: Timestamp?) -> Timestamp? {
        var earliest: Timestamp?
        for (index, time) in times.enumerated() where time.delay != nil && !messages[index].isQueued {
            guard let stamp = messages[index].stamp?.stamp else { continue }
            let counted = max(0, stamp.uptime * 1000 - Int64(clamping: stamp.birth))
            let since = time.timestamp.earlier(by: Microseconds(counted))
            if earliest.map({ since.uptime < $0.uptime }) ?? true { earliest = since }
        }
        guard let earliest, let known else { return earliest ?? known }
        // The times of two messages of one topic differ by a rounding error.
        return earliest.uptime.rawValue + 1_000_000 < known.uptime.rawValue ? earliest : known
    }
}
