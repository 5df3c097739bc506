import ConnectorKit
import MQTTLink
import Model
import Synchronization
import Uploads

/// Publishes each batch as one message of ThingsBoard's gateway API.
///
/// ThingsBoard answers "quota exceeded" for its limit of devices, and for a rate limit. After the latter it closes the
/// connection.
final class ThingsBoardSink: Sink {
    /// The pace after a rate limit was hit.
    private struct Throttle {
        var next: ContinuousClock.Instant
        let until: ContinuousClock.Instant
    }

    private let link: CloudLink
    private let finder = RefusalFinder()
    private let throttle = Mutex<Throttle?>(nil)

    private static let topic = "v1/gateway/telemetry"
    /// ThingsBoard Cloud allows 100 values in a second, and 2,000 in a minute.
    private static let throttledValues = 64
    private static let timePerValue = Duration.milliseconds(33)
    private static let throttleTime = Duration.seconds(6 * 3600)
    /// The end of a connection follows the refusal within this time.
    private static let closingTime = Duration.milliseconds(500)

    init(link: CloudLink) { self.link = link }

    var mustBeRemade: Bool { link.isLoginRefused }

    func send(_ batch: NativeBatch) async -> SendOutcome { await finder.send(batch, by: answer) }

    private func answer(to batch: NativeBatch) async -> ReceiverAnswer {
        if throttle.withLock({ $0.map { .now < $0.until } ?? false }) {
            guard batch.count <= Self.throttledValues else {
                return .outcome(.tooLarge(reason: "a rate limit of the server"))
            }
            let turn = throttle.withLock { throttle in
                let turn = max(throttle?.next ?? .now, .now)
                throttle?.next = turn + Self.timePerValue * batch.count
                return turn
            }
            try? await Task.sleep(until: turn)
        }
        // The server closes the connection for a message without a device.
        switch await link.publish(batch.count == 0 ? nil : Self.payload(of: batch), to: Self.topic) {
        case .overQuota: return await overQuota()
        case .timedOut:
            let reason = "no acknowledgement came in time: set \"Is gateway\" for the token's device"
            return .outcome(.unavailable(reason: reason, retryAfter: nil))
        case .disconnected where link.isClosedRepeatedly:
            let reason =
                "ThingsBoard closes the connection, as it allows one for each token: "
                + "write a line `GATEWAY TOKEN` for each gateway to `token_file`"
            return .outcome(.unavailable(reason: reason, retryAfter: nil))
        case let outcome: return .outcome(outcome.outcome(of: Self.topic, needsSubscriber: false))
        }
    }

    private func overQuota() async -> ReceiverAnswer {
        let connection = link.connection
        try? await Task.sleep(for: Self.closingTime)
        if connection != nil, link.connection == connection {
            return .refusal(Refusal(.series, "ThingsBoard's limit of devices is reached"))
        }
        throttle.withLock { $0 = Throttle(next: .now, until: .now + Self.throttleTime) }
        return .outcome(
            .unavailable(reason: "ThingsBoard's rate limit is exceeded; see `max_rate`", retryAfter: .seconds(5)))
    }

    private static func payload(of batch: NativeBatch) -> [UInt8] {
        // Names are unique in a tenant, which may have several sites.
        let devices = Dictionary(grouping: batch.items) {
            "\(batch.siteName(of: $0.series) ?? qualifiedName(of: batch.sourceName(of: $0), site: batch.tags.site)) \($0.series.device)"
        }
        var json = JSONWriter(reserving: batch.count * 64)
        json.object { json in
            for (device, items) in devices.sorted(by: { $0.key < $1.key }) {
                json.key(device)
                json.array { json in
                    for (time, items) in Dictionary(grouping: items, by: \.time).sorted(by: { $0.key < $1.key }) {
                        json.object { json in
                            json.key("ts")
                            json.integer(time.rawValue)
                            json.key("values")
                            json.object { write(items, to: &$0) }
                        }
                    }
                }
            }
        }
        return json.bytes
    }

    private static func write(_ items: [NativeBatch.Item], to json: inout JSONWriter) {
        let newest = Dictionary(items.map { ($0.series.metric, $0) }) { $1 }
        for (metric, item) in newest.sorted(by: { $0.key < $1.key }) {
            if item.quality != .good {
                json.key(metric + "_quality")
                json.string(item.quality.jsonName)
            }
            guard item.quality != .bad else { continue }
            json.key(metric)
            // The server stores a number with more than 16 decimal places as a text.
            if case .number(let number) = item.value, abs(number) < 1 {
                json.number((number * 1e15).rounded() / 1e15)
            } else {
                json.value(item.value)
            }
        }
    }
}
