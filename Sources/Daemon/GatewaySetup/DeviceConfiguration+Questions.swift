// Pure.
package import Devices
import Drivers
package import Model
package import TOMLConfiguration

extension DeviceConfiguration {
    /// Returns the message that makes a device of this entry send the series; `nil` if it cannot be asked.
    package func question(for series: Series) -> Message? {
        guard let mqtt, let question: DecoderKind.Question = mqtt.decoder.question else { return nil }
        let device: String = series.device.rawValue
        let name: String =
            DevicePattern(id).map { String(device.dropFirst($0.prefix.count).dropLast($0.suffix.count)) } ?? device
        let metric: String = rules.first { $0.rename == series.metric }?.pattern.pattern ?? series.metric
        return mqtt.topics.lazy.compactMap { topic in
            let levels: [String] = TopicFilter.split(topic).map { $0 == DevicePattern.placeholder ? name : String($0) }
            return question(levels, name, metric)
        }.first { !$0.topic.contains(where: "+#{*".contains) }
    }
}
