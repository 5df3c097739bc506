/// All that Covey knows about units: their spelling, the units that formats imply, and the quantities that they measure.
package enum Units {
    /// The usual spelling of a unit that follows a number in a text; `nil` if no sensor uses such a unit.
    static func known(_ word: String) -> String? { spellings[word] ?? (symbols.contains(word) ? word : nil) }

    /// The usual spelling of a unit that a device announces; `nil` for an empty one.
    static func announced(_ unit: String?) -> String? { unit.flatMap { $0.isEmpty ? nil : spellings[$0] ?? $0 } }

    /// The quantity as a device class of Home Assistant; `nil` if unit and name do not tell.
    package static func quantity(unit: String, metric: String) -> String? {
        guard unit == "%" else { return quantities[unit] }
        return ["humidity", "moisture", "battery"].first { metric.lowercased().contains($0) }
    }

    private static let symbols = Set(
        """
        °C °F K % V mV A mA W kW Wh kWh MWh VA kVA var Hz hPa Pa kPa mbar bar psi lx ppm ppb µg/m³ dB dBm mm cm m km m/s \
        km/h mph ° l L ml m³ l/min L/min m³/h g kg s ms min h pH µS/cm mS/cm rpm W/m² mm/h
        """.split(separator: " ").map(String.init))

    private static let spellings = table(
        "°C C ℃; °F F ℉; % %RH; lx lux; µg/m³ ug/m3 ug/m³ µg/m3; m³ m3; m³/h m3/h; W/m² W/m2; µS/cm uS/cm")

    private static let quantities = table(
        """
        temperature °C °F; voltage V mV; current A mA; power W kW; energy Wh kWh MWh; apparent_power VA; \
        reactive_power var; frequency Hz; pressure hPa Pa kPa mbar bar psi; illuminance lx; signal_strength dBm; \
        speed m/s km/h mph; weight g kg; irradiance W/m²
        """)

    // MARK: Units by the names of a format

    /// RFC 8428, section 12.1. `C` and `F` are coulomb and farad there.
    static let senml = table("°C Cel; % %RH %EL; m² m2; m³ m3; m/s² m/s2; m³/s m3/s; W/m² W/m2; µg/m³ ug/m3")

    static let tasmota = table(
        """
        % Humidity Wifi.RSSI; lx Illuminance; s UptimeSec; kWh ENERGY.Total ENERGY.Yesterday ENERGY.Today; \
        W ENERGY.Power; VA ENERGY.ApparentPower; var ENERGY.ReactivePower; V ENERGY.Voltage; A ENERGY.Current; \
        dBm Wifi.Signal
        """)

    /// `voltage` (mV or V), `illuminance` (raw or lx) and `voc` differ between devices.
    static let zigbee2mqtt = table(
        """
        °C temperature device_temperature local_temperature occupied_heating_setpoint; % humidity soil_moisture battery; \
        lqi linkquality; lx illuminance_lux; ppm co2; µg/m³ pm25; W power; A current; kWh energy
        """)

    /// By the last level that is no number. `sensor/temperature` is °C or °F, as set in the device.
    static let shellyGen1 = table(
        """
        W power; var reactive_power; V voltage adc; A current; Wmin energy returned_energy; Wh total total_returned; \
        °C temperature ext_temperature; °F temperature_f ext_temperature_f; % humidity ext_humidity battery pos; lx lux
        """)

    /// By the end of the path, without the phase.
    static let shelly = table(
        """
        W apower act_power; VA aprt_power; V voltage V; A current; Hz freq; °C tC; °F tF; % rh percent current_pos; \
        lx lux; dBm rssi; s uptime; Wh aenergy.total act_energy act_ret_energy total_act total_act_ret
        """)

    /// By the end of the name.
    static let rtl433 = table(
        """
        °C C; °F F; % humidity moisture; hPa hPa; kPa kPa; psi PSI; mm mm; in in; mm/h mm_h; in/h in_h; m/s m_s; \
        km/h km_h; mph mi_h; ° deg; V V; mV mV; A A; W W; kWh kWh; lx lux; ppm ppm; µg/m³ ug_m3; km km; cm cm; dB rssi snr
        """)

    /// By the end of the path.
    static let victron = table(
        """
        V Voltage V; A Current I; W Power P; VA S; Hz Frequency F; % Soc Soh Level Humidity; °C Temperature; \
        Ah ConsumedAmphours; s TimeToGo; kWh Energy.Forward Energy.Reverse Yield.User Yield.System; m³ Remaining
        """)

    /// The channel types of the kernel's interfaces, with the factor from their files to the unit.
    static let hwmon: [String: (unit: String, factor: Double)] = [
        "temp": ("°C", 1e-3), "humidity": ("%", 1e-3), "in": ("V", 1e-3), "curr": ("A", 1e-3), "power": ("W", 1e-6),
        "energy": ("J", 1e-6), "fan": ("rpm", 1),
    ]
    static let iio: [String: (unit: String, factor: Double)] = [
        "temp": ("°C", 1e-3), "humidityrelative": ("%", 1e-3), "voltage": ("V", 1e-3), "current": ("A", 1e-3),
        "power": ("W", 1e-3), "pressure": ("hPa", 10), "illuminance": ("lx", 1), "distance": ("m", 1),
        "resistance": ("Ω", 1), "accel": ("m/s²", 1), "concentration": ("ppm", 1e4), "massconcentration": ("µg/m³", 1),
    ]

    /// The unit of the longest ending of `name` that the table has. Endings begin after `.` or `_`.
    static func unit(ending name: String, in table: [String: String]) -> String? {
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
    private static func table(_ rows: String) -> [String: String] {
        var table: [String: String] = [:]
        for row in rows.split(separator: ";") {
            let words = row.split(separator: " ").map(String.init)
            for key in words.dropFirst() { table[key] = words[0] }
        }
        return table
    }
}
