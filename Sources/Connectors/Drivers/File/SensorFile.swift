package import Devices
import Model

/// A file with one value. Names that the kernel defines for 1-Wire, hwmon, IIO and thermal zones imply unit and scale.
package struct SensorFile {
    private let name: String
    private(set) var metric: String
    private var unit: String?
    private var factor = 1.0
    /// `true` for a DS18B20 and its relatives.
    package private(set) var isOneWire = false
    /// For a raw value of IIO: the beginnings of the names of its scale and offset, the most specific first.
    private var channels: [String] = []
    /// For hwmon: the file that says whether the value can be trusted.
    private var faultFile: String?
    /// `true` for the 1-Wire family that includes converters for thermocouples.
    private var mayBeThermocouple = false

    package init(name: String, folder: String) {
        self.name = name
        metric = name
        let words = name.split(separator: "_")
        var kind: (unit: String, factor: Double)?
        if name == "w1_slave" || name == "temperature" && folder.utf8.count == 15 && folder.dropFirst(2).first == "-" {
            (metric, kind, isOneWire) = ("temperature", Units.hwmon["temp"], true)
            mayBeThermocouple = folder.lowercased().hasPrefix("3b-")
        } else if name == "temp", folder.hasPrefix("thermal_zone") {
            (metric, kind) = ("temperature", Units.hwmon["temp"])
        } else if words.count == 2, words[1] == "input" {
            (metric, kind) = (String(words[0]), Units.hwmon[String(words[0].prefix(while: \.isLetter))])
            faultFile = words[0] + "_fault"
        } else if words.count > 2, words[0] == "in", words.last == "input" || words.last == "raw" {
            let type = String(words[1].prefix(while: \.isLetter))
            (metric, kind) = (words.dropFirst().dropLast().joined(separator: "_"), Units.iio[type])
            // Differential channels have a scale of their own.
            let shared = words[1].contains("-") ? ["in_\(type)-\(type)"] : []
            if words.last == "raw" { channels = ["in_" + metric] + shared + ["in_" + type] }
        }
        (unit, factor) = (kind?.unit, kind?.factor ?? 1)
    }

    /// - Parameter sibling: The content of another file in the same folder: `nil` if it does not exist, and empty if
    ///   it cannot be read.
    package func measurement(of content: [UInt8], sibling: (String) -> [UInt8]?) throws(Rejection) -> Measurement {
        var text = PlainValue.trimmed(content)
        if let faultFile, sibling(faultFile)?.first == UInt8(ascii: "1") {
            throw Rejection(.readFailed, "\(faultFile) says that the sensor has failed: check the wiring")
        }
        if isOneWire, text.isEmpty { throw Rejection(.readFailed, "the sensor does not answer: check the wiring") }
        // Only `w1_slave` shows whether 0 is a temperature, or comes from a shorted bus.
        if isOneWire, name == "temperature", text == [UInt8(ascii: "0")], let bytes = sibling("w1_slave") {
            return try SensorFile(name: "w1_slave", folder: "").measurement(of: bytes, sibling: sibling)
        }
        if name == "w1_slave" {
            let lines = text.split(separator: 0x0A)
            // A bus that is shorted gives zeros, whose checksum is correct.
            guard lines.count == 2, lines[0].suffix(3).elementsEqual("YES".utf8),
                !lines[0].starts(with: "00 00 00 00 00 00 00 00".utf8),
                let value = lines[1].split(separator: UInt8(ascii: "=")).last
            else { throw Rejection(.readFailed, "the sensor's answer is damaged: check the wiring") }
            text = Array(value)
        }
        let read = try PlainValue.read(text)
        guard case .number(var number) = read.value else { return Measurement(metric: metric, value: read.value) }
        if !channels.isEmpty {
            func attribute(_ name: String) throws(Rejection) -> Double? {
                guard
                    let (file, bytes) = channels.compactMap({ channel in
                        sibling(channel + name).map { (channel + name, $0) }
                    }).first
                else { return nil }
                guard let number = try? PlainValue.number(bytes).value else {
                    throw Rejection(.readFailed, "\(file) cannot be read")
                }
                return number
            }
            guard let scale = try attribute("_scale") else { return Measurement(metric: metric, value: read.value) }
            number = (number + (try attribute("_offset") ?? 0)).scaled(by: scale)
        }
        number = number.scaled(by: factor(for: number, sibling: sibling))
        var measurement = Measurement(metric: metric, unit: unit ?? read.unit, value: .number(number))
        if isOneWire { measurement.sensor = mayBeThermocouple ? .oneWireThermocouple : .ds18b20 }
        return measurement
    }

    /// The kernel's driver of the BME680 gives percent in place of thousandths, and before Linux 6.10 hPa in place of
    /// kPa.
    private func factor(for number: Double, sibling: (String) -> [UInt8]?) -> Double {
        guard metric == "humidityrelative" && number <= 100 || metric == "pressure" && number > 200,
            sibling("name")?.starts(with: "bme68".utf8) == true
        else { return factor }
        return 1
    }
}

extension Units {
    /// The channel types of the kernel's interfaces, with the factor from their files to the unit.
    fileprivate static let hwmon: [String: (unit: String, factor: Double)] = [
        "temp": ("°C", 1e-3), "humidity": ("%", 1e-3), "in": ("V", 1e-3), "curr": ("A", 1e-3), "power": ("W", 1e-6),
        "energy": ("J", 1e-6), "fan": ("rpm", 1),
    ]
    fileprivate static let iio: [String: (unit: String, factor: Double)] = [
        "temp": ("°C", 1e-3), "humidityrelative": ("%", 1e-3), "voltage": ("V", 1e-3), "current": ("A", 1e-3),
        "power": ("W", 1e-3), "pressure": ("hPa", 10), "illuminance": ("lx", 1), "distance": ("m", 1),
        "resistance": ("Ω", 1), "accel": ("m/s²", 1), "concentration": ("ppm", 1e4), "massconcentration": ("µg/m³", 1),
    ]
}
