/// The spelling of units.
package enum Units {
    /// The usual spelling of a unit that follows a number in a text; `nil` if no sensor uses such a unit.
    static func known(_ word: String) -> String? { spellings[word] ?? (symbols.contains(word) ? word : nil) }

    /// The usual spelling of a unit that a device announces; `nil` for an empty or blank one.
    package static func announced(_ unit: String?) -> String? {
        unit.flatMap { $0.allSatisfy(\.isWhitespace) ? nil : spellings[$0] ?? $0 }
    }

    private static let symbols = Set(
        """
        °C °F K % V mV A mA W kW Wh kWh MWh VA kVA var Hz hPa Pa kPa mbar bar psi lx ppm ppb µg/m³ dB dBm mm cm m km m/s \
        km/h mph ° l L ml m³ l/min L/min m³/h g kg s ms min h pH µS/cm mS/cm rpm W/m² mm/h
        """.split(separator: " ").map(String.init))

    private static let spellings = table(
        "°C C ℃; °F F ℉; % %RH; lx lux; µg/m³ ug/m3 ug/m³ µg/m3; m³ m3; m³/h m3/h; W/m² W/m2; µS/cm uS/cm")

    // MARK: Units by the names of a format

    /// The unit of the longest ending of `name` that the table has. Endings begin after `.` or `_`.
    package static func unit(ending name: String, in table: [String: String]) -> String? {
        var rest = name[...].utf8
        while true {
            if let unit = table[String(Substring(rest))] { return unit }
            guard let mark = rest.firstIndex(where: { $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: "_") }) else {
                return nil
            }
            rest = rest[mark...].dropFirst()
        }
    }

    /// Reads rows of a value and its keys: `VALUE KEY KEY; VALUE KEY`.
    package static func table(_ rows: String) -> [String: String] {
        var table: [String: String] = [:]
        for row in rows.split(separator: ";") {
            let words = row.split(separator: " ").map(String.init)
            for key in words.dropFirst() { table[key] = words[0] }
        }
        return table
    }
}
