/// Words for people in place of the names that devices give to their metrics.
package enum PlainWords {
    /// By the metric without its component or its sensor's model.
    private static let metrics = table(
        """
        co2=CO₂;ph=pH;ec=EC;rssi=RSSI;uv=UV;linkquality=Signal;contact=Door;open=State;occupancy=Motion;\
        local_temperature=Temperature;current_heating_setpoint=Setpoint;occupied_heating_setpoint=Setpoint;\
        apower=Power;act_power=Power;aprt_power=Apparent power;pf=Power factor;freq=Frequency;output=State;\
        aenergy.total=Energy;ret_aenergy.total=Energy returned;total_act_power=Total power;\
        total_aprt_power=Total apparent power;total_act=Total energy;total_act_ret=Total energy returned;\
        total_act_energy=Energy;total_act_ret_energy=Energy returned;tC=Temperature;tF=Temperature in °F;\
        temperature_f=Temperature in °F;rh=Humidity;battery.percent=Battery;battery.V=Battery voltage;\
        temperature.tC=Circuit temperature;temperature.tF=Circuit temperature in °F;current_pos=Position;\
        ENERGY.Total=Energy;ENERGY.Today=Energy today;ENERGY.Yesterday=Energy yesterday;ENERGY.Factor=Power factor;\
        POWER=State
        """)

    /// wmbusmeters ends its names with their units.
    private static let unitEndings = table("c=°C;m3=m³;m3h=m³/h;kwh=kWh;kw=kW;v=V;dbm=dBm;rh=%;bar=bar;gj=GJ")

    private static func table(_ text: String) -> [Substring: String] {
        let pairs = text.split(separator: ";").map { $0.split(separator: "=") }
        return Dictionary(uniqueKeysWithValues: pairs.map { ($0[0], String($0[1])) })
    }

    /// `em:0.a_act_power` of a Shelly is "Power A", and `DS18B20-2.Temperature` of Tasmota is "Temperature 2".
    package static func label(of metric: String, unit: String?) -> String {
        if let known = metrics[metric[...]] { return known }
        let parts = metric.split(separator: ".")
        if parts.count > 1, let label = shellyLabel(of: parts, unit: unit) ?? tasmotaLabel(of: parts) { return label }
        let words = metric.split(separator: "_")
        let endsWithUnit = words.count > 1 && unit != nil && unitEndings[words[words.count - 1]] == unit
        return spaced(endsWithUnit ? words.dropLast().joined(separator: "_") : metric)
    }

    /// `true` for one phase of a three-phase meter.
    static func isPhase(_ metric: String) -> Bool {
        let last = metric.split(separator: ".").last ?? ""
        return metric.contains(":") && ["a_", "b_", "c_", "n_"].contains(last.prefix(2))
            || lowercasedWords(of: metric, keepingDigits: true).contains(where: ["l1", "l2", "l3"].contains)
    }

    /// The whole metric with spaces.
    static func spaced(_ metric: String) -> String {
        let letters = Array(metric)
        let text = letters.indices.map { index -> Character in
            let endsWord = letters[index] == "." && letters[(index + 1)...].first?.isLetter == true
            return letters[index] == "_" || endsWord ? " " : letters[index]
        }
        return String(text.prefix(1)).uppercased() + String(text.dropFirst())
    }

    /// For `switch:0.apower`, and for `relay.0.power` of the first generation.
    private static func shellyLabel(of parts: [Substring], unit: String?) -> String? {
        let isFirstGeneration = ["relay", "relays", "meters", "emeter", "emeters"].contains(parts[0])
        let number = isFirstGeneration ? parts[1] : parts[0].drop { $0 != ":" }.dropFirst()
        guard let channel = UInt16(number) else { return nil }
        var rest = parts.dropFirst(isFirstGeneration ? 2 : 1).joined(separator: ".")
        var endings: [String] = []
        if ["a_", "b_", "c_", "n_"].contains(rest.prefix(2)) {
            endings.append(rest.prefix(1).uppercased())
            rest.removeFirst(2)
        }
        // Shelly counts its channels from 0, and those of an add-on from 100.
        if channel > 0 { endings.append("\(channel % 100 + 1)") }
        return ([rest.isEmpty ? "State" : label(of: rest, unit: unit)] + endings).joined(separator: " ")
    }

    private static func tasmotaLabel(of parts: [Substring]) -> String? {
        guard parts.count == 2, !parts[0].contains(where: \.isLowercase), parts[1].first?.isUppercase == true,
            parts[1].dropFirst().first?.isLowercase == true, parts[1].allSatisfy(\.isLetter)
        else { return nil }
        let probe = parts[0].split(separator: "-").dropFirst().filter { $0.count == 1 }.map(String.init)
        return spaced((lowercasedWords(of: parts[1]) + probe).joined(separator: " "))
    }
}
