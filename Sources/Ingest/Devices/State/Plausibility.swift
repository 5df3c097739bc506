import Catalogue
import Model

/// Finds the numbers that a sensor cannot have measured. Libraries and codecs pass them on in any format, so they are
/// found here and not in drivers and decoders. Pure.
///
/// | number | example |
/// |---|---|
/// | a sensor's sign of a failure | -127 °C, a humidity of 6553.5 |
/// | a temperature that does not exist, or is beyond the range of its sensor | -26240, 6548.6 °C |
/// | a leap to exactly 85 °C, which a DS18B20 has after a loss of power | 11.5, 85 |
struct Plausibility: Sendable {
    /// The number before another of the same metric, as the device has sent it.
    typealias Earlier = (number: Double, age: Duration)

    private static let resetValue = 85.0
    /// If the kind of a sensor is unknown, it is believed after so many rejections in a row.
    private static let resetsRejected = 2
    /// The furnaces of a plant stay below this, in °C.
    private static let hottest = 3000.0
    /// A whole number without a unit may count hundredths of a degree.
    private static let lowestWholeNumber = -10_000.0

    /// Words that may follow `temp` in the name of a temperature.
    private static let placeWords = Set(
        "in out inside outside indoor outdoor int ext air water soil room flow return c value current sensor probe"
            .split(separator: " "))
    /// The ends of 16 bits in tenths and hundredths, and the marker of weather stations.
    private static let common: Set<Double> = [
        327.67, 327.7, -327.68, -327.7, 655.35, 3276.7, -3276.8, 6553.5, -999, -999.9, -9999,
    ]
    /// Those of Arduino's DallasTemperature in °C and °F, of a MAX31865 without its probe, 0 K, and all ones read
    /// without a sign.
    private static let temperature: Set<Double> = common.union([
        -127, -196.6, -254, -253, -252, -242, -242.02, -273.15, 4095.9375, 4095.94,
    ])
    private static let humidity: Set<Double> = common.union([-1, 655.4, 999, 999.9])

    /// The rejections of 85 °C in a row, by metric.
    private var resets: [String: Int] = [:]

    /// Turns such numbers into rejections, and gives values the quality that their sender states beside them.
    ///
    /// - Parameter earlier: Returns the last stored value of a metric.
    mutating func check(_ decoded: inout Decoded, rules: [ValueRule], earlier: (String) -> Earlier?) {
        Self.applyQualities(&decoded.measurements)
        guard !resets.isEmpty || decoded.measurements.contains(where: { Self.needsCheck($0, rules) }) else { return }
        var inMessage: [String: Earlier] = [:]
        for found in exchange(&decoded.measurements, with: []) {
            let count = resets.removeValue(forKey: found.metric) ?? 0
            if Self.needsCheck(found, rules), let number = found.value.asNumber {
                let before = inMessage[found.metric] ?? earlier(found.metric)
                if let fault = fault(
                    of: found, number, rule: rules.rule(for: found.metric), after: before, resets: count)
                {
                    decoded.rejections.append(fault)
                    continue
                }
            }
            // The records of a batch are minutes apart.
            inMessage[found.metric] = found.value.asNumber.map { ($0, .seconds(300)) }
            decoded.measurements.append(found)
        }
    }

    /// It is called for each value, and passes nearly all.
    private static func needsCheck(_ measurement: Measurement, _ rules: [ValueRule]) -> Bool {
        guard case .number(let number) = measurement.value,
            number < -55 || number > 125 || number == -1 || number == resetValue
        else { return false }
        if measurement.sensor != nil { return true }
        if let unit = measurement.unit { return unit == "°C" || unit == "°F" || unit == "%" }
        return humidity.contains(number) || mentionsTemperature(measurement.metric)
            || rules.contains { $0.unit == "°C" || $0.unit == "°F" }
    }

    /// Looks for `temp` in either case, which is faster than dividing the name into words.
    private static func mentionsTemperature(_ metric: String) -> Bool {
        var last: UInt32 = 0
        return metric.utf8.contains { byte in
            last = last << 8 | UInt32(byte | 0x20)
            return last == 0x7465_6D70
        }
    }

    private mutating func fault(
        of found: Measurement, _ number: Double, rule: ValueRule?, after earlier: Earlier?, resets count: Int
    ) -> Rejection? {
        // A kiln does pass 327.7 °C.
        let isApproached = number > 300 && earlier.map { ($0.number - number).magnitude < 5 } == true
        if Self.isMarker(found, number), !isApproached { return .marker(found) }
        var converted = found
        converted.sensor = nil
        // A rule's `min` and `max` say what is possible, and the rule rejects the rest.
        do { try rule?.convert(&converted) } catch { return nil }
        let sensor = found.sensor ?? (found.metric.lowercased().contains("ds18") ? .ds18b20 : nil)
        if let celsius = Self.celsius(of: found), Self.isLeapToResetValue(celsius, found, of: sensor, after: earlier) {
            resets[found.metric] = count + 1
            guard sensor != nil || count < Self.resetsRejected else { return nil }
            let advice = sensor == nil ? "it is stored if it stays" : "check its power"
            return .failure(of: found, "is also what a DS18B20 sends after a reset: \(advice)")
        }
        if let sensor, found.unit != nil, let celsius = Self.celsius(of: found),
            !(sensor == .ds18b20 ? -55...125 : -270...1800).contains(celsius)
        {
            return .failure(of: found, "is beyond the sensor's range: check its power and wiring")
        }
        guard let celsius = Self.celsius(of: converted), converted.quality != .bad else { return nil }
        var lowest = rule?.minimum == nil ? -273.15 : -Double.infinity
        var highest = rule?.maximum == nil ? Self.hottest : Double.infinity
        if converted.unit == nil, celsius == celsius.rounded(),
            earlier.map({ $0.number == $0.number.rounded() }) != false
        {
            lowest = min(lowest, Self.lowestWholeNumber)
            highest = .infinity
        }
        guard !(lowest...highest).contains(celsius) else { return nil }
        let remedy = #"check the sensor, its `scale` and its `unit`; a Modbus register may need type = "i16""#
        return .failure(of: converted, "is no possible temperature: \(remedy)", metric: found.metric)
    }

    /// `nil` unless it is a temperature. One without a unit counts as °C.
    private static func celsius(of measurement: Measurement) -> Double? {
        guard let number = measurement.value.asNumber else { return nil }
        // The key `unit` of a file only labels the number.
        if measurement.sensor != nil { return number }
        guard let unit = measurement.unit else { return isCelsius(words(of: measurement)) ? number : nil }
        return unit == "K" ? nil : UnitConversion(from: unit, to: "°C")?(number)
    }

    private static func isLeapToResetValue(
        _ celsius: Double, _ found: Measurement, of sensor: Measurement.Sensor?, after earlier: Earlier?
    ) -> Bool {
        guard celsius == resetValue else { return false }
        guard let earlier else { return sensor != nil }
        var before = found
        before.value = .number(earlier.number)
        let leap = resetValue - (Self.celsius(of: before) ?? earlier.number)
        // A boiler does reach this temperature, by up to a degree in ten seconds.
        if sensor != nil { return leap.magnitude >= min(5 + earlier.age.inSeconds / 10, 25) }
        let isSetting = words(of: found).contains { word in
            ["set", "target", "max", "min", "limit"].contains { word.hasPrefix($0) }
        }
        return leap > 35 && !isSetting
    }

    private static func words(of measurement: Measurement) -> [Substring] {
        lowercasedWords(of: measurement.metric.split(separator: ".").suffix(2).joined(separator: "."))
    }

    private static func isTemperature(_ words: [Substring]) -> Bool { words.contains { $0.hasPrefix("temp") } }

    /// `temp_hours` and `tempf` are not.
    private static func isCelsius(_ words: [Substring]) -> Bool {
        ["temp", "tempc", "temperature"].contains(words.last { !placeWords.contains($0) })
            && !words.contains { $0.hasPrefix("colo") }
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

    private static func isMarker(_ measurement: Measurement, _ number: Double) -> Bool {
        guard temperature.contains(number) || humidity.contains(number) else { return false }
        let words = words(of: measurement)
        let isHumidity = (number == -1 ? words.suffix(1) : words[...]).contains {
            $0 == "hum" || $0 == "rh" || $0.hasPrefix("humid")
        }
        switch measurement.unit {
        case "°C", "°F": return temperature.contains(number)
        case "%": return isHumidity && humidity.contains(number)
        case nil: return isTemperature(words) && temperature.contains(number) || isHumidity && humidity.contains(number)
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

    /// - Parameter metric: The name that the decoder has given, if a rule has changed it.
    fileprivate static func failure(of measurement: Measurement, _ text: String, metric: String? = nil) -> Rejection {
        let value =
            String(decoding: measurement.value.plainText, as: UTF8.self) + (measurement.unit.map { " " + $0 } ?? "")
        return Rejection(
            .readFailed, "\(excerpt(measurement.metric.utf8)): \(value) \(text)",
            failedMetric: metric ?? measurement.metric)
    }
}
