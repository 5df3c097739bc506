// Pure.
package import Devices
import Drivers
package import Model
package import TOMLConfiguration

/// Finds the messages that ask sensors for their values, and leaves out those that were just sent.
package struct SensorRequests: Sendable {
    /// One answer serves all series of a device that are asked within this time.
    private static let sharedAnswerTime: Duration = .milliseconds(900)

    /// When the recent questions were sent, by their topics and payloads.
    private var sent: [[UInt8]: Duration] = [:]

    package init() {}

    /// Returns the messages to publish, each with the name of its broker.
    package mutating func messages(for series: Series, in gateway: some GatewayKnowledge, at timestamp: Timestamp)
        -> [(message: Message, broker: String)]
    {
        let configuration = gateway.configuration
        let now = Duration.microseconds(timestamp.uptime.rawValue)
        sent = sent.filter { now - $0.value < Self.sharedAnswerTime }
        // Questions of one second are equal.
        let time = UnixTime(timestamp.wall.rawValue / 1000 * 1000)
        let id = gateway.names.directory.element(of: series.device) ?? series.device.rawValue
        return configuration.questions(for: series, readAs: id, at: time).filter { question, broker in
            let key = question.topic.utf8 + question.payload
            guard sent[key] == nil, configuration.brokers.contains(where: { $0.name == broker && $0.publish }) else {
                return false
            }
            sent[key] = now
            return true
        }
    }
}

extension GatewayConfiguration {
    /// Returns the messages that make a device send the series, each with the name of its broker.
    ///
    /// - Parameter id: That of its `[[device]]`.
    package func questions(for series: Series, readAs id: String, at time: UnixTime) -> [(
        message: Message, broker: String
    )] {
        let readers = possibleReaders(of: id)
        let mayBeForeign = Set(readers.compactMap(\.mqtt?.decoder)).count > 1
        return readers.compactMap { entry in
            guard let mqtt = entry.mqtt, let question = mqtt.decoder.question else {
                return nil
            }
            let device = series.device.rawValue
            let name =
                DevicePattern(entry.id).map { String(device.dropFirst($0.prefix.count).dropLast($0.suffix.count)) }
                ?? device
            let metric = entry.rules.first { $0.rename == series.metric }?.pattern.pattern ?? series.metric
            return mqtt.topics.lazy.compactMap { topic in
                let levels = TopicFilter.split(topic).map {
                    $0 == DevicePattern.placeholder ? name : String($0)
                }
                var wanted = DecoderKind.Wanted(levels: levels, name: name, metric: metric, time: time)
                wanted.mayBeForeign = mayBeForeign
                return question(wanted)
            }.first { !$0.topic.contains(where: "+#{*".contains) }.map { ($0, mqtt.broker) }
        }
    }
}
