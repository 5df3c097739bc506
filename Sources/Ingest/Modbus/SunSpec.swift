/// The chain of models in which a SunSpec device describes itself.
package struct SunSpec: Sendable {
    package struct Model: Hashable, Sendable {
        package let id: Int
        /// The address of its id. Its length follows, and then its points.
        package let address: Int
        let length: Int
        /// That of the last model 1 before it, if that can be read.
        var serial: [UInt16] = []
    }

    /// The addresses at which the chain may begin.
    package static let bases = [40_000, 0, 50_000]
    /// `SunS`
    private static let marker: [UInt16] = [0x5375, 0x6E53]
    private static let modelLimit = 64
    private static let inputLimit = 24

    package private(set) var models: [Model] = []
    /// `false` if the device has failed to answer for a place where another model may be.
    private(set) var isComplete = true

    /// Returns `nil` if the device has something else at this address.
    package init?(_ device: some ModbusDevice, base: Int) throws(ModbusFailure) {
        do {
            guard try device.exchange(.read(.holding, base..<base + 2)) == Self.marker else { return nil }
        } catch {
            if error.isRefusal { return nil }
            throw error
        }
        var address = base + 2
        var serial = [UInt16]()
        do {
            while models.count < Self.modelLimit, address < 65_534 {
                let header = try device.exchange(.read(.holding, address..<address + 2)).map(Int.init)
                guard header[0] != 0xFFFF, header[0] != 0, address + 2 + header[1] <= 65_536 else { break }
                if header[0] == 1, header[1] >= 64 { serial = try Self.serial(device, at: address + 50) }
                models.append(Model(id: header[0], address: address, length: header[1], serial: serial))
                address += 2 + header[1]
            }
        } catch {
            // Some devices have no end marker, and refuse its address.
            isComplete = error == .exception(2) || error == .exception(3)
        }
    }

    private static func serial(_ device: some ModbusDevice, at address: Int) throws(ModbusFailure) -> [UInt16] {
        do { return try device.exchange(.read(.holding, address..<address + 16)) } catch .exception(2), .exception(3) {
            return []
        }
    }

    /// The maker, the model and the serial number, if the chain begins with them.
    package var nameRegisters: [ModbusRegister] {
        guard let common = models.first, common.id == 1, common.length >= 64 else { return [] }
        return [("maker", 0), ("model", 16), ("serial", 48)].map { name, offset in
            var register = ModbusRegister(metric: name, address: common.address + 2 + offset)
            register.layout = .string
            register.length = 16
            return register
        }
    }

    /// The measured values of each known model. Those of a second meter begin with `meter2.`.
    ///
    /// - Parameter serials: For each kind, the devices that were found so far. They keep their numbers if one is
    ///   removed.
    func registers(serials: inout [String: [[UInt16]]]) -> [(name: String, model: Model, registers: [ModbusRegister])] {
        var names: Set<String> = []
        var kinds: Set<String> = []
        return models.compactMap { model in
            // Each device of the chain begins with model 1, and may have the same values in several models.
            if model.id == 1 { kinds = [] }
            guard let (kind, points) = Self.points(of: model), kinds.insert(kind).inserted else { return nil }
            func name(_ index: Int) -> String { index == 0 ? kind : "\(kind)\(index + 1)" }
            let known = serials[kind] ?? []
            let index = known.indices.first { known[$0] == model.serial && !names.contains(name($0)) } ?? known.count
            guard index < Self.modelLimit else { return nil }
            if index == known.count { serials[kind] = known + [model.serial] }
            names.insert(name(index))
            let prefix = index > 0 || kind == "meter" ? name(index) + "." : ""
            let end = model.address + 2 + model.length
            let all = points.split(separator: ";").flatMap {
                Self.registers(of: $0, prefix: prefix, at: model.address + 2)
            }
            let absent = Self.absentPhases(of: model)
            let present = all.filter { register in
                register.range.upperBound <= end && register.scaleAddress ?? 0 < end
                    && !absent.contains { register.metric == prefix + $0 }
            }
            return (name(index), model, present)
        }
    }

    /// Inverters with one or two phases fill the points of the others with anything.
    private static func absentPhases(of model: Model) -> [String] {
        let phases = [101: ["l2", "l3"], 111: ["l2", "l3"], 102: ["l3"], 112: ["l3"]][model.id] ?? []
        return phases.flatMap { ["current_" + $0, "voltage_" + $0] }
    }

    /// - Parameter row: `TYPE FACTOR UNIT NAME OFFSET NAME OFFSET …`, with `-` for no scale factor or no unit.
    private static func registers(of row: Substring, prefix: String, at start: Int) -> [ModbusRegister] {
        let words = row.split(whereSeparator: \.isWhitespace).map(String.init)
        return stride(from: 3, to: words.count, by: 2).map { index in
            var register = ModbusRegister(metric: prefix + words[index], address: start + (Int(words[index + 1]) ?? 0))
            register.layout = ModbusRegister.Layout(rawValue: words[0]) ?? .u32
            register.scaleAddress = Int(words[1]).map { start + $0 }
            register.unit = words[2] == "-" ? nil : words[2]
            // Devices count in Wh.
            if register.unit == "kWh" { register.scale = 0.001 }
            if words[0] == "u16" { register.missing = [0xFFFF] }
            // A counter of 0 is "not accumulated". Stored, it would look like a reset.
            if register.unit == "kWh" {
                register.missing = [0] + (words[0] == "acc32" ? [0x8000_0000, 0xFFFF_FFFF] : [Int128(UInt64.max)])
            }
            return register
        }
    }

    /// From the SunSpec Alliance's information models. The power factor is left out: some makers send percent, others a
    /// fraction.
    private static func points(of model: Model) -> (kind: String, rows: String)? {
        switch model.id {
        case 101...103:
            (
                "inverter",
                """
                u16 4 A current 0 current_l1 1 current_l2 2 current_l3 3; u16 11 V voltage_l1_l2 5 voltage_l1 8 voltage_l2 9 voltage_l3 10;
                i16 13 W power 12; u16 15 Hz frequency 14; i16 17 VA apparent_power 16; i16 19 var reactive_power 18;
                acc32 24 kWh energy_total 22; u16 26 A dc_current 25; u16 28 V dc_voltage 27; i16 30 W dc_power 29;
                i16 35 °C temperature 31 heat_sink_temperature 32; u16 - - status 36
                """
            )
        case 111...113:
            (
                "inverter",
                """
                f32 - A current 0 current_l1 2 current_l2 4 current_l3 6 dc_current 32; f32 - W power 20 dc_power 36;
                f32 - V voltage_l1_l2 8 voltage_l1 14 voltage_l2 16 voltage_l3 18 dc_voltage 34; f32 - Hz frequency 22;
                f32 - VA apparent_power 24; f32 - var reactive_power 26; f32 - kWh energy_total 30;
                f32 - °C temperature 38 heat_sink_temperature 40; u16 - - status 46
                """
            )
        case 701:
            (
                "inverter",
                """
                u16 - - inverter_state 2; i16 114 W power 8; i16 116 VA apparent_power 9; i16 117 var reactive_power 10;
                i16 111 A current 12 current_l1 43 current_l2 66 current_l3 89; u32 113 Hz frequency 15;
                u16 112 V voltage_l1 45 voltage_l2 68 voltage_l3 91; u64 118 kWh energy_total 17 energy_import 21;
                i16 120 °C temperature 34 heat_sink_temperature 35
                """
            )
        case 201...204:
            (
                "meter",
                """
                i16 4 A current 0 current_l1 1 current_l2 2 current_l3 3; i16 15 Hz frequency 14;
                i16 13 V voltage 5 voltage_l1 6 voltage_l2 7 voltage_l3 8;
                i16 20 W power 16 power_l1 17 power_l2 18 power_l3 19; i16 25 VA apparent_power 21;
                i16 30 var reactive_power 26; acc32 52 kWh energy_export 36 energy_import 44
                """
            )
        case 211...214:
            (
                "meter",
                """
                f32 - A current 0 current_l1 2 current_l2 4 current_l3 6; f32 - Hz frequency 24;
                f32 - V voltage 8 voltage_l1 10 voltage_l2 12 voltage_l3 14;
                f32 - W power 26 power_l1 28 power_l2 30 power_l3 32; f32 - VA apparent_power 34;
                f32 - var reactive_power 42; f32 - kWh energy_export 58 energy_import 66
                """
            )
        case 124: ("storage", "u16 20 % storage_soc 6; u16 22 V storage_voltage 8; u16 - - storage_status 9")
        case 713: ("storage", "u16 6 % storage_soc 2 storage_soh 3")
        case 802:
            (
                "battery",
                """
                u16 54 % battery_soc 9; u16 56 % battery_soh 11; u16 - - battery_status 14; u16 57 V battery_voltage 32;
                i16 59 A battery_current 42; i16 61 W battery_power 45
                """
            )
        case 160: ("inputs", (0..<min(max(model.length - 8, 0) / 20, inputLimit)).map(input).joined(separator: ";"))
        default: nil
        }
    }

    private static func input(_ index: Int) -> String {
        let number = index + 1
        let start = 8 + 20 * index
        return """
            u16 0 A dc_current_\(number) \(start + 9); u16 1 V dc_voltage_\(number) \(start + 10);
            u16 2 W dc_power_\(number) \(start + 11)
            """
    }
}
