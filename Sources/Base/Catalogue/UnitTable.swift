/// The units that sensors use: their spellings, and their sizes if they can be converted.
package enum UnitTable {
    struct Scale {
        let quantity: String
        /// One of this unit, in the first unit of its quantity.
        let size: Double
        /// The zero of this unit, likewise.
        let zero: Double
    }

    private struct Entry {
        let symbol: String
        let scale: Scale?
    }

    /// The usual spelling of a unit; `nil` if it is unknown.
    package static func symbol(of spelling: String) -> String? { entries[spelling]?.symbol }

    static func scale(of spelling: String) -> Scale? { entries[spelling]?.scale }

    /// Each row is a quantity and its units, as `SYMBOL|OTHER-SPELLING=SIZE`. The size is 1 unless it is given. The
    /// units of the quantity `-` have no conversion. Gallons are those of the United States.
    private static let rows = """
        temperature °C|C|℃|Cel|degC °F|F|℉|degF=5/9 K; power W mW=1e-3 kW=1e3 MW=1e6 J/h=1/3600 MJ/h=1000/3.6; \
        energy Wh mWh=1e-3 kWh=1e3 MWh=1e6 GWh=1e9 Wmin=1/60 J=1/3600 kJ=1/3.6 MJ=1000/3.6 GJ=1e6/3.6; \
        apparent_power VA kVA=1e3; reactive_power var kvar=1e3; reactive_energy varh kvarh=1e3; \
        voltage V mV=1e-3 kV=1e3; current A mA=1e-3 µA|uA=1e-6; frequency Hz kHz=1e3; \
        pressure Pa hPa=100 kPa=1e3 mbar=100 cbar=1e3 bar=1e5 psi=6894.757293168 inHg=3386.38864034 mmHg=133.322387415; \
        volume L l mL=1e-3 ml=1e-3 m³|m3=1e3 gal=3.785411784 ft³=28.316846592; \
        volume_flow_rate L/min l/min L/h=1/60 l/h=1/60 L/s=60 m³/h|m3/h=1000/60 m³/s|m3/s=6e4 gal/min=3.785411784; \
        distance m mm=1e-3 cm=1e-2 km=1e3 in=0.0254 ft=0.3048; speed m/s km/h=1/3.6 mph=0.44704 kn|knots=1852/3600; \
        precipitation_intensity mm/h|mm/Hr|mm/hr in/h|in/Hr|in/hr=25.4; weight g kg=1e3 lb=453.59237; \
        duration s ms=1e-3 min=60 h=3600 d=86400; conductivity µS/cm|uS/cm mS/cm=1e3; illuminance lx|lux klx|Klux=1e3; \
        irradiance W/m²|W/m2; signal_strength dBm; \
        - %|%RH|%EL ppm ppb µg/m³|ug/m3|ug/m³|µg/m3 dB ° pH rpm m²|m2 m/s²|m/s2 Ω Ah kVAh
        """

    private static let zeros = ["°F": -160.0 / 9, "K": -273.15]

    private static let entries: [String: Entry] = {
        var entries: [String: Entry] = [:]
        for row in rows.split(separator: ";") {
            let words = row.split(separator: " ")
            for word in words.dropFirst() {
                let parts = word.split(separator: "=")
                let spellings = parts[0].split(separator: "|").map(String.init)
                let fraction = parts.dropFirst().flatMap { $0.split(separator: "/") }.compactMap { Double($0) }
                let scale = Scale(
                    quantity: String(words[0]), size: fraction.dropFirst().reduce(fraction.first ?? 1, /),
                    zero: zeros[spellings[0]] ?? 0)
                for spelling in spellings {
                    entries[spelling] = Entry(symbol: spellings[0], scale: words[0] == "-" ? nil : scale)
                }
            }
        }
        return entries
    }()
}
