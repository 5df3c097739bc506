import Catalogue
import Model

/// Finds the numbers that a sensor cannot have measured. Libraries and codecs pass them on in any format, so they are
/// found here and not in drivers and decoders. A number is judged after its `scale`. Pure.
///
/// | number | example | stored if |
/// |---|---|---|
/// | a usual marker of a failure | -127 °C, a humidity of 6553.5 | the `min` or `max` of its side includes it |
/// | a temperature that does not exist, or is beyond its sensor's range | 6548.6 °C | the same |
/// | the 85 °C that a DS18B20 has after a loss of power | 11.5, 85 | the temperature was near it |
struct Plausibility {
    /// The number before another of the same metric, as the device has sent it.
    typealias Earlier = (number: Double, age: Duration)

    /// No marker of a temperature is in this range.
    private static let ordinary = -55.0...125
    private static let resetValue = 85.0
    /// In °C. The furnaces of a plant stay below its end.
    private static let possible = (-273.15).nextUp...3000
    /// A whole number without a unit may count hundredths of a degree.
    private static let lowestWholeNumber = -10_000.0
    /// In the metrics of Tasmota and Dragino, and in those of Shelly's add-ons.
    private static let namesOfDS18B20 = ["ds18", "ext_temperature.", "ext_temperature_f.", "temperature:10"]

    /// The ends of 16 bits in tenths and hundredths, and the markers of weather stations.
    private static let commonMarkers: Set<Double> = [
        327.67, 327.7, -327.67, -327.68, -327.7, 655.35, 3276.7, -3276.7, -3276.8, 6553.5, -999, -999.9, -9999,
    ]
    /// Those of Arduino's DallasTemperature, of a MAX31865 without its probe, 0 K, and all ones read without a sign.
    private static let temperatureMarkers = commonMarkers.union([
        -127, -254, -253, -252, -242, -242.02, -273.15, 4095.9375, 4095.94,
    ])
    /// -127 °C. In °C, this number is liquid nitrogen.
    private static let fahrenheitMarker = -196.6
    private static let humidityMarkers = commonMarkers.union([-1, 655.4, 999, 999.9])

    private let found: Measurement
    private let rule: ValueRule?
    /// After `scale` and `offset`.
    private let value: Double
    /// After `scale`, but without a calibration, which would hide a marker.
    private let uncalibrated: Double
    /// That of ``value``.
    private let unit: String?

    /// Turns such numbers into rejections.
    ///
    /// - Parameter earlier: Returns the last stored value of a metric.
    static func check(_ decoded: inout Decoded, rules: [ValueRule], earlier: (String) -> Earlier?) {
        guard decoded.measurements.contains(where: { Plausibility(suspect: $0, rules) != nil }) else { return }
        var inMessage: [String: Earlier] = [:]
        for found in exchange(&decoded.measurements, with: []) {
            let suspect = Plausibility(suspect: found, rules)
            if let defect = suspect?.defect(after: inMessage[found.metric] ?? earlier(found.metric)) {
                decoded.rejections.append(defect)
                continue
            }
            // The records of a batch are minutes apart.
            inMessage[found.metric] = found.value.asNumber.map { ($0, .seconds(300)) }
            decoded.measurements.append(found)
        }
    }

    /// It is called for each value, and returns `nil` for nearly all.
    private init?(suspect found: Measurement, _ rules: [ValueRule]) {
        guard case .number(let sent) = found.value, sent.isFinite,
            Self.isUnusual(sent) || rules.contains(where: { $0.scale.magnitude > 1 || $0.offset != 0 })
        else { return nil }
        let rule = rules.rule(for: found.metric)
        self.found = found
        self.rule = rule
        value = sent.scaled(by: rule?.scale ?? 1, offset: rule?.offset ?? 0)
        uncalibrated = sent.scaled(by: rule?.nominalScale ?? 1)
        let sentUnit = rule == nil || rule?.nominalScale == 1 ? found.unit : nil
        unit = rule?.unit.flatMap(UnitTable.symbol) ?? sentUnit
        guard value.isFinite else { return nil }
        if found.sensor != nil { return }
        guard rule?.loop == nil, Self.isUnusual(value) || Self.isUnusual(uncalibrated) else { return nil }
        let mayBeTemperature =
            unit.map { $0 == "°C" || $0 == "°F" } ?? (rule != nil || Self.mentionsTemperature(found.metric))
        guard mayBeTemperature || Self.humidityMarkers.contains(uncalibrated) else { return nil }
    }

    private static func isUnusual(_ number: Double) -> Bool {
        !ordinary.contains(number) || number == -1 || number == resetValue
    }

    /// Looks for `temp` in either case, which is faster than splitting the name into words.
    private static func mentionsTemperature(_ metric: String) -> Bool {
        var last: UInt32 = 0
        return metric.utf8.contains { byte in
            last = last << 8 | UInt32(byte | 0x20)
            return last == 0x7465_6D70
        }
    }

    private func defect(after earlier: Earlier?) -> Rejection? {
        let names = [found.metric, rule?.rename].compactMap(\.self).map { MetricName($0) }
        let before = earlier.map { (number: $0.number.scaled(by: rule?.nominalScale ?? 1), age: $0.age) }
        if found.sensor != nil || unit == "°C" || unit == "°F" || unit == nil && names.contains(where: \.isTemperature)
        {
            if let defect = faultOfTemperature(names, after: before) { return defect }
        }
        // A `humidity_offset` may well be -1.
        let isHumidity = names.contains { $0.isHumidity && (uncalibrated != -1 || $0.endsWithQuantity) }
        guard isHumidity, unit == nil || unit == "%", Self.humidityMarkers.contains(uncalibrated) else { return nil }
        return isWithinDeclaredLimit ? nil : .marker(found)
    }

    /// `min` for a low number, and `max` for a high one.
    private var declaredLimit: Double? { uncalibrated < 0 ? rule?.minimum : rule?.maximum }

    private var isWithinDeclaredLimit: Bool {
        declaredLimit.map { uncalibrated < 0 ? value >= $0 : value <= $0 } ?? false
    }

    /// - Parameter earlier: Scaled like ``uncalibrated``.
    private func faultOfTemperature(_ names: [MetricName], after earlier: Earlier?) -> Rejection? {
        let metric = found.metric.lowercased()
        let sensor = found.sensor ?? (Self.namesOfDS18B20.contains { metric.contains($0) } ? .ds18b20 : nil)
        if sensor != nil, isReset(after: earlier) {
            return failure("is also what a DS18B20 sends after a reset: check its power")
        }
        if isWithinDeclaredLimit { return nil }
        // Beyond a declared limit too, as only a marker ends the current value.
        if isTemperatureMarker(after: earlier) { return .marker(found) }
        // The rule rejects the rest.
        guard declaredLimit == nil, found.quality != .bad else { return nil }
        // A DS18B20 measures a little beyond its 125 °C, and gives 127.9 if its power fails.
        let range = sensor == .ds18b20 ? -55...127.5 : -270...1800
        if sensor != nil, found.unit != nil, !range.contains(celsiusAtSensor(uncalibrated)) {
            return failure("is beyond the sensor's range: check its power and wiring")
        }
        guard isImpossible(names, after: earlier) else { return nil }
        let remedy = #"check the sensor, its `scale` and its `unit`; a Modbus register may need type = "i16""#
        return failure("is not a possible temperature: \(remedy)")
    }

    /// The key `unit` of a file only labels the number, which is always in °C.
    private func celsiusAtSensor(_ number: Double) -> Double {
        if found.sensor != nil { return number / (rule?.nominalScale ?? 1) }
        let isFahrenheit = found.unit == "°F" || found.metric.hasSuffix(".tF")
        return isFahrenheit ? (number - 32) * 5 / 9 : number
    }

    private func isReset(after earlier: Earlier?) -> Bool {
        guard celsiusAtSensor(uncalibrated) == Self.resetValue else { return false }
        guard let earlier else { return true }
        // A boiler does reach this temperature, by up to a degree in ten seconds.
        let leap = Self.resetValue - celsiusAtSensor(earlier.number)
        return leap.magnitude >= min(5 + earlier.age.inSeconds / 10, 25)
    }

    private func isTemperatureMarker(after earlier: Earlier?) -> Bool {
        // 327.7 K is an ordinary temperature, and a kiln does pass 327.7 °C.
        if Self.ordinary.contains(value) { return false }
        if uncalibrated > 300, let earlier, (earlier.number - uncalibrated).magnitude < 5 { return false }
        if uncalibrated == Self.fahrenheitMarker { return unit != "°C" || value.rounded() == -127 }
        return Self.temperatureMarkers.contains(uncalibrated)
    }

    private func isImpossible(_ names: [MetricName], after earlier: Earlier?) -> Bool {
        if let conversion = UnitConversion(from: unit, to: "°C"), unit != nil {
            return !Self.possible.contains(conversion(value))
        }
        // `temp_hours` may have any number, but it does not leap there.
        let isLeap = earlier.map { Self.ordinary.contains($0.number) } ?? false
        guard isLeap || names.contains(where: \.endsWithTemperature) else { return false }
        let isWhole = [value, earlier?.number ?? 0].allSatisfy { $0 == $0.rounded() }
        return isWhole ? value < Self.lowestWholeNumber : !Self.possible.contains(value)
    }

    private func failure(_ text: String) -> Rejection {
        let shown = String(decoding: Value.number(value).plainText, as: UTF8.self) + (unit.map { " " + $0 } ?? "")
        return Rejection(.readFailed, "\(excerpt(found.metric.utf8)): \(shown) \(text)", failedMetric: found.metric)
    }
}

extension ValueRule {
    /// The scale without a calibration: 1 for 1.02 and for a conversion between °C and °F, and 0.1 for 0.098.
    fileprivate var nominalScale: Double {
        if (0.55...1.8).contains(scale) { return 1 }
        return [0.1, 0.01, 0.001].first { (0.85...1.15).contains(scale / $0) } ?? scale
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
