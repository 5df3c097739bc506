import Model

/// Numbers that sensors send in place of a temperature or a humidity when they have failed. Libraries and codecs pass them on in
/// any format, so they are found here and not in the decoders.
enum ErrorMarkers {
    /// The ends of 16 bits in tenths and hundredths, and the marker of weather stations.
    private static let common: Set<Double> = [
        327.67, 327.7, -327.68, -327.7, 655.35, 3276.7, -3276.8, 6553.5, -999, -999.9, -9999,
    ]
    /// Those of Arduino's DallasTemperature in °C and °F, of a MAX31865 without its probe, 0 K, and all ones read without a sign.
    private static let temperature: Set<Double> = common.union([
        -127, -196.6, -254, -253, -252, -242, -242.02, -273.15, 4095.9375, 4095.94,
    ])
    private static let humidity: Set<Double> = common.union([-1, 655.4, 999, 999.9])

    /// Turns them into rejections, and gives values the quality that their sender states beside them.
    static func remove(from decoded: inout Decoded) {
        applyQualities(&decoded.measurements)
        guard decoded.measurements.contains(where: isMarker) else { return }
        for found in decoded.measurements where isMarker(found) {
            decoded.rejections.append(.marker(found))
        }
        decoded.measurements.removeAll(where: isMarker)
    }

    /// For `{"value":0,"quality":"bad"}`, Kepware's `"q":false`, and the `StatusCode` of OPC UA.
    private static func applyQualities(_ all: inout [Measurement]) {
        for index in all.indices {
            let word: String
            switch all[index].value {
            case .flag(false): word = "bad"
            case .text(let text): word = text.prefix(9).lowercased()
            default: continue
            }
            guard ["bad", "uncertain", "stale"].contains(where: word.hasPrefix) else { continue }
            let stated = all[index]
            let name = stated.metric.lowercased()
            guard
                let key = ["q", "quality", "statuscode.symbol", "is_valid"].first(where: {
                    name == $0 || name.hasSuffix("." + $0)
                })
            else { continue }
            let names = ["v", "value"].map { name.dropLast(key.count) + $0 }
            // Its value is a member of the same object.
            for other in all.indices.clamped(to: index - 8..<index + 8)
            where names.contains(all[other].metric.lowercased()[...]) && all[other].deviceTime == stated.deviceTime
                && all[other].timing == stated.timing
            {
                all[other].quality = word.hasPrefix("stale") ? .stale : .bad
            }
        }
    }

    private static func isMarker(_ measurement: Measurement) -> Bool {
        guard case .number(let number) = measurement.value, number <= -127 || number > 327 || number == -1,
            temperature.contains(number) || humidity.contains(number)
        else { return false }
        let words = lowercasedWords(of: measurement.metric.split(separator: ".").suffix(2).joined(separator: "."))
        let isHumidity = (number == -1 ? words.suffix(1) : words[...]).contains {
            $0 == "hum" || $0 == "rh" || $0.hasPrefix("humid")
        }
        switch measurement.unit {
        case "°C", "°F": return temperature.contains(number)
        case "%": return isHumidity && humidity.contains(number)
        case nil:

            return words.contains { $0.hasPrefix("temp") } && temperature.contains(number)
                || isHumidity && humidity.contains(number)
        default: return false
        }
    }
}

extension Rejection {
    /// For a number that stands for a failure of the sensor.
    package static func marker(_ measurement: Measurement) -> Rejection {
        let value = String(decoding: measurement.value.plainText, as: UTF8.self)
        return Rejection(
            .readFailed,
            "\(excerpt(measurement.metric.utf8)): \(value) is the sensor's sign of a failure: check its wiring",
            failedMetric: measurement.metric)
    }
}
