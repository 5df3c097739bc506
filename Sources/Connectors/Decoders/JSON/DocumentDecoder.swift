package import Devices
import Model

/// `json`: every number, boolean and short text of the document, named by its dotted path, or only the configured
/// paths.
///
/// `null` and an empty text mean that there is no value, and are no fault. `NaN` and text over
/// ``Limits/textValueBytes`` are rejected without affecting the other members.
package struct DocumentDecoder: Decoder {
    private let rules: LeafRules
    private let settings: DecoderSettings

    /// Usual names of the time in the document's top level.
    private static let usualTimes = ["time", "Time", "timestamp", "ts", "datetime", "dateTime", "received_at"].map {
        Array($0.utf8)
    }

    package init(_ settings: DecoderSettings = DecoderSettings()) {
        self.settings = settings
        rules = LeafRules(
            paths: settings.paths.map(LeafRules.NamedPath.init),
            metadataPaths: settings.timePath.map { [Array($0.utf8)] } ?? [],
            times: settings.timePath == nil ? Self.usualTimes : [])
    }

    package func decode(_ message: Message) -> Decoded {
        do throws(Rejection) {
            var leaves = try LeafCollector.collect(message.payload, rules: rules)
            // A member with a usual name may count something else, such as seconds since the start, and is then not a
            // time.
            var time = leaves.times.lazy.compactMap { DeviceTime.read($0.value, zone: settings.zone) }.first {
                $0 >= Self.earliest
            }
            if let remark = leaves.metadata.last {
                time = DeviceTime.read(remark.value, zone: settings.zone)
                if time == nil { leaves.reject(Rejection(.wrongType, "\(place(remark.path)): not a time")) }
            }
            return Decoded(leaves, time: time, units: settings.units)
        } catch {
            return Decoded(rejections: [error])
        }
    }

    /// 2001-09-09, when Unix time reached ten digits.
    private static let earliest = Milliseconds(1_000_000_000_000)
}

extension DecoderKind {
    package static let json = DecoderKind(
        "json", keys: [.paths, .units, .timeZone, .timePath], make: { DocumentDecoder($0) })
}
