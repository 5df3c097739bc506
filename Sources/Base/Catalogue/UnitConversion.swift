/// Converts numbers between two units of one quantity.
package struct UnitConversion: Hashable, Sendable {
    private struct Scale {
        let quantity: String
        /// One of this unit, in the first unit of its quantity.
        let size: Double
        /// The zero of this unit, likewise.
        var zero = 0.0
    }

    package let factor: Double
    package let offset: Double

    package static let identity = UnitConversion(factor: 1, offset: 0)

    private init(factor: Double, offset: Double) {
        self.factor = factor
        self.offset = offset
    }

    /// `nil` if the units measure different things, or if one is unknown. No unit is compatible only with itself.
    package init?(from source: String?, to target: String?) {
        guard source != target else {
            self = .identity
            return
        }
        guard let source = source.flatMap({ Self.scales[$0] }), let target = target.flatMap({ Self.scales[$0] }),
            source.quantity == target.quantity
        else { return nil }
        self.init(factor: source.size / target.size, offset: (source.zero - target.zero) / target.size)
    }

    package func callAsFunction(_ number: Double) -> Double {
        guard self != .identity else { return number }
        // The factor of Fahrenheit is inexact, and 41 °F must be 5 °C.
        let size = max((number * factor).magnitude, offset.magnitude)
        return (number * factor + offset).rounded(digits: 14, of: size)
    }

    /// What a unit measures; `nil` if it is unknown.
    package static func quantity(of unit: String) -> String? { scales[unit]?.quantity }

    /// Each quantity with its units. A unit without a size has the size 1. Gallons are those of the United States.
    private static let sizes = """
        power W mW=1e-3 kW=1e3 MW=1e6; \
        energy Wh mWh=1e-3 kWh=1e3 MWh=1e6 GWh=1e9 Wmin=1/60 J=1/3600 kJ=1/3.6 MJ=1000/3.6 GJ=1e6/3.6; \
        apparent_power VA kVA=1e3; reactive_power var kvar=1e3; reactive_energy varh kvarh=1e3; \
        voltage V mV=1e-3 kV=1e3; current A mA=1e-3; frequency Hz kHz=1e3; \
        pressure Pa hPa=100 kPa=1e3 mbar=100 bar=1e5 psi=6894.757293168 inHg=3386.38864034 mmHg=133.322387415; \
        volume L l mL=1e-3 ml=1e-3 m³=1e3 gal=3.785411784 ft³=28.316846592; \
        volume_flow_rate L/min l/min L/h=1/60 l/h=1/60 L/s=60 m³/h=1000/60 gal/min=3.785411784; \
        distance m mm=1e-3 cm=1e-2 km=1e3 in=0.0254 ft=0.3048; \
        speed m/s km/h=1/3.6 mph=0.44704 kn=1852/3600; precipitation_intensity mm/h in/h=25.4; \
        weight g kg=1e3 lb=453.59237; duration s ms=1e-3 min=60 h=3600 d=86400; \
        conductivity µS/cm mS/cm=1e3; illuminance lx; irradiance W/m²; signal_strength dBm
        """

    private static let scales: [String: Scale] = {
        var scales = [
            "°C": Scale(quantity: "temperature", size: 1),
            "°F": Scale(quantity: "temperature", size: 5 / 9, zero: -160 / 9),
            "K": Scale(quantity: "temperature", size: 1, zero: -273.15),
        ]
        for row in sizes.split(separator: ";") {
            let words = row.split(separator: " ")
            for word in words.dropFirst() {
                let parts = word.split(separator: "=")
                let fraction = parts.dropFirst().flatMap { $0.split(separator: "/") }.compactMap { Double($0) }
                let size = fraction.dropFirst().reduce(fraction.first ?? 1, /)
                scales[String(parts[0])] = Scale(quantity: String(words[0]), size: size)
            }
        }
        return scales
    }()
}

extension Double {
    /// Rounds at the last of the first `digits` digits of `size`, to remove the noise of binary fractions.
    package func rounded(digits: Int, of size: Double) -> Double {
        let limit = (0..<digits - 1).reduce(1.0) { power, _ in power * 10 }
        guard (1e-7..<limit).contains(size) else { return self }
        var power = 1.0
        while size * power < limit { power *= 10 }
        return (self * power).rounded() / power + 0
    }
}
