// Pure.
package import Devices
import Drivers
package import Model
package import TOMLConfiguration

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
