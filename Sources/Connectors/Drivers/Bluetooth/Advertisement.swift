package import Devices
import Model

/// A part of a Bluetooth advertisement.
package struct Advertisement: Hashable, Sendable {
    package enum Origin: Hashable, Sendable {
        case service(UInt16)
        case manufacturer(UInt16)
    }

    package let origin: Origin
    let bytes: [UInt8]

    package init(_ origin: Origin, _ bytes: [UInt8]) {
        self.origin = origin
        self.bytes = bytes
    }

    /// The values of BTHome 2, Ruuvi's formats 3, 5 and 6, and the ATC and pvvx firmware; `nil` for other formats.
    package var decoded: Decoded? {
        switch (origin, bytes.count) {
        case (.service(0xFCD2), 1...) where bytes[0] >> 5 == 2: btHome
        case (.service(0x181A), 13):
            Decoded(measurements: [
                value("temperature", integer(6..<8, isSigned: true, isBigEndian: true), 0.1, "°C"),
                value("humidity", integer(8..<9), 1, "%"), value("battery", integer(9..<10), 1, "%"),
                value("voltage", integer(10..<12, isBigEndian: true), 0.001, "V"),
            ])
        case (.service(0x181A), 15):
            Decoded(measurements: [
                value("temperature", integer(6..<8, isSigned: true), 0.01, "°C"),
                value("humidity", integer(8..<10), 0.01, "%"), value("battery", integer(12..<13), 1, "%"),
                value("voltage", integer(10..<12), 0.001, "V"),
            ])
        case (.manufacturer(0x0499), 18...) where bytes[0] == 5: ruuvi
        case (.manufacturer(0x0499), 14...) where bytes[0] == 3: earlyRuuvi
        case (.manufacturer(0x0499), 17...) where bytes[0] == 6: ruuviAir
        default: nil
        }
    }

    /// `true` for a press of a button without a packet id, which looks like the press before it.
    var isUnnumberedEvent: Bool {
        guard origin == .service(0xFCD2), bytes.dropFirst((bytes.first ?? 0) & 2 == 0 ? 1 : 7).first != 0 else {
            return false
        }
        return decoded?.measurements.contains { found in
            ["button", "dimmer", "command"].contains(where: found.metric.hasPrefix) && found.value != .number(0)
        } ?? false
    }

    private var earlyRuuvi: Decoded {
        let hundredths = (integer(2..<3) & 0x7F) * 100 + integer(3..<4)
        return Decoded(
            measurements: [
                value("temperature", bytes[2] < 0x80 ? hundredths : -hundredths, 0.01, "°C"),
                value("pressure", integer(4..<6, isBigEndian: true) + 50_000, 0.01, "hPa"),
                value("voltage", integer(12..<14, isBigEndian: true), 0.001, "V"),
            ].filter { $0.value != .number(500) || $0.metric != "pressure" }
                + ((1...200).contains(bytes[1]) ? [value("humidity", integer(1..<2), 0.5, "%")] : []))
    }

    private var ruuviAir: Decoded {
        var values = ruuviClimate
        for (metric, start, factor, unit) in [("pm25", 7, 0.1, "µg/m³"), ("co2", 9, 1, "ppm")] {
            let raw = integer(start..<start + 2, isBigEndian: true)
            if raw != 0xFFFF { values.append(value(metric, raw, factor, unit)) }
        }
        // The lowest bit of each index is among the flags.
        for (metric, byte, bit) in [("voc_index", 11, 6), ("nox_index", 12, 7)] {
            let raw = Int64(bytes[byte]) << 1 | Int64(bytes[16] >> bit & 1)
            if raw != 511 { values.append(value(metric, raw, 1, nil)) }
        }
        return Decoded(measurements: values)
    }

    private func integer(_ range: Range<Int>, isSigned: Bool = false, isBigEndian: Bool = false) -> Int64 {
        let bits = (isBigEndian ? Array(bytes[range]) : bytes[range].reversed()).reduce(Int64(0)) {
            $0 << 8 | Int64($1)
        }
        let unused = 64 - 8 * range.count
        return isSigned ? (bits << unused) >> unused : bits
    }

    private func value(_ metric: String, _ raw: Int64, _ factor: Double, _ unit: String?) -> Measurement {
        Measurement(metric: metric, unit: unit, value: .number(Double(raw).scaled(by: factor)))
    }

    /// The extreme of each field means that the tag has no such sensor.
    private var ruuviClimate: [Measurement] {
        let temperature = integer(1..<3, isSigned: true, isBigEndian: true)
        let humidity = integer(3..<5, isBigEndian: true)
        let pressure = integer(5..<7, isBigEndian: true)

        var values: [Measurement] = []
        if temperature != -0x8000 { values.append(value("temperature", temperature, 0.005, "°C")) }
        if humidity != 0xFFFF { values.append(value("humidity", humidity, 0.0025, "%")) }
        if pressure != 0xFFFF { values.append(value("pressure", pressure + 50_000, 0.01, "hPa")) }
        return values
    }

    private var ruuvi: Decoded {
        var values = ruuviClimate
        let voltage = integer(13..<15, isBigEndian: true) >> 5
        if voltage != 0x7FF { values.append(value("voltage", voltage + 1600, 0.001, "V")) }
        if bytes[15] != 0xFF { values.append(value("movements", integer(15..<16), 1, nil)) }
        return Decoded(measurements: values)
    }

    private var btHome: Decoded {
        guard bytes[0] & 1 == 0 else {
            return Decoded(rejections: [Rejection(.malformed, "the advertisement is encrypted: turn that off")])
        }
        var decoded = Decoded()
        var position = bytes[0] & 2 == 0 ? 1 : 7
        var counts: [String: Int] = [:]
        func numbered(_ name: String) -> String {
            let count = counts[name, default: 0] + 1
            counts[name] = count
            return count == 1 ? name : "\(name)_\(count)"
        }
        while position < bytes.count {
            let id = bytes[position]
            if let (name, value, end) = irregularObject(at: position) {
                decoded.add { Measurement(metric: numbered(name), value: value) }
                position = end
                continue
            }
            guard let object = BTHomeObject.all[id], position + object.size < bytes.count else {
                let fault = "BTHome object 0x\(String(id, radix: 16)) is unknown or incomplete"
                decoded.rejections.append(Rejection(.malformed, fault))
                break
            }
            let raw = integer(position + 1..<position + 1 + object.size, isSigned: object.isSigned)
            position += 1 + object.size
            guard let name = object.metric else { continue }
            let metric = numbered(name)
            decoded.measurements.append(
                object.factor.map { value(metric, raw, $0, object.unit) }
                    ?? Measurement(metric: metric, value: .flag(raw != 0)))
        }
        return decoded
    }

    /// The objects of BTHome that are more than one number.
    private func irregularObject(at position: Int) -> (name: String, value: Value, end: Int)? {
        guard position + 1 < bytes.count else { return nil }
        let id = bytes[position]
        let first = Int(bytes[position + 1])
        let end = position + 2 + (id == 0x3B ? 1 + first & 0x1F : id == 0x3C ? 1 : first)
        guard end <= bytes.count else { return nil }
        let rest = Array(bytes[position + 2..<end])
        switch id {
        case 0x3B:
            let word = ["off", "on", "toggle", "up", "down"].dropFirst(Int(rest[0])).first ?? "\(rest[0])"
            return ("command", .text(([word] + rest.dropFirst().map { "\($0)" }).joined(separator: " ")), end)
        // Steps to the left are negative.
        case 0x3C: return ("dimmer", .number(Double(first == 1 ? -Int(rest[0]) : first == 2 ? Int(rest[0]) : 0)), end)
        case 0x53: return ("text", .text(String(decoding: rest, as: UTF8.self)), end)
        case 0x54: return ("raw", .text(rest.hexText), end)
        default: return nil
        }
    }
}

/// The layout of one kind of value, from bthome.io/format.
private struct BTHomeObject {
    /// `nil` if it is no reading.
    let metric: String?
    let size: Int
    let isSigned: Bool
    /// `nil` for a flag.
    let factor: Double?
    let unit: String?

    static let all: [UInt8: BTHomeObject] = {
        var all: [UInt8: BTHomeObject] = [:]
        for row in rows.split(whereSeparator: { $0 == ";" || $0 == "\n" }) {
            var words = row.split(separator: " ").map(String.init)[...]
            guard let id = UInt8(words.removeFirst(), radix: 16), let name = words.popFirst() else { continue }
            let size = words.popFirst().flatMap { Int($0) } ?? 1
            all[id] = BTHomeObject(
                metric: name == "-" ? nil : name, size: abs(size), isSigned: size < 0,
                factor: words.popFirst().flatMap(Double.init), unit: words.first)
        }
        return all
    }()

    /// Id, metric, bytes (negative if signed), factor, unit.
    private static let rows = """
        00 -; 01 battery 1 1 %; 02 temperature -2 0.01 °C; 03 humidity 2 0.01 %; 04 pressure 3 0.01 hPa
        05 illuminance 3 0.01 lx; 06 mass 2 0.01 kg; 07 mass 2 0.01 lb; 08 dew_point -2 0.01 °C; 09 count 1 1
        0A energy 3 0.001 kWh; 0B power 3 0.01 W; 0C voltage 2 0.001 V; 0D pm25 2 1 µg/m³; 0E pm10 2 1 µg/m³; 0F state
        10 powered; 11 opening; 12 co2 2 1 ppm; 13 tvoc 2 1 µg/m³; 14 moisture 2 0.01 %; 15 battery_low; 16 charging
        17 carbon_monoxide; 18 cold; 19 connected; 1A door; 1B garage_door; 1C gas_detected; 1D heat; 1E light
        1F unlocked; 20 wet; 21 motion; 22 moving; 23 occupancy; 24 plug; 25 presence; 26 problem; 27 running; 28 safety
        29 smoke; 2A sound; 2B tamper; 2C vibration; 2D window; 2E humidity 1 1 %; 2F moisture 1 1 %; 3A button 1 1
        3D count 2 1; 3E count 4 1; 3F rotation -2 0.1 °; 40 distance 2 1 mm; 41 distance 2 0.1 m
        42 duration 3 0.001 s; 43 current 2 0.001 A; 44 speed 2 0.01 m/s; 45 temperature -2 0.1 °C; 46 uv_index 1 0.1
        47 volume 2 0.1 L; 48 volume 2 1 ml; 49 flow 2 0.001 m³/h; 4A voltage 2 0.1 V; 4B gas 3 0.001 m³
        4C gas 4 0.001 m³; 4D energy 4 0.001 kWh; 4E volume 4 0.001 L; 4F water 4 0.001 L; 50 - 4
        51 acceleration 2 0.001 m/s²; 52 gyroscope 2 0.001 °/s; 55 stored_volume 4 0.001 L; 56 conductivity 2 1 µS/cm
        57 temperature -1 1 °C; 58 temperature -1 0.35 °C; 59 count -1 1; 5A count -2 1; 5B count -4 1
        5C power -4 0.01 W; 5D current -2 0.001 A; 5E direction 2 0.01 °; 5F precipitation 2 0.1 mm; 60 channel 1 1
        61 rotational_speed 2 1 rpm; 62 speed -4 0.000001 m/s; 63 acceleration -4 0.000001 m/s²; 64 light_level 1 1
        65 -; F0 - 2; F1 - 4; F2 - 3
        """
}
