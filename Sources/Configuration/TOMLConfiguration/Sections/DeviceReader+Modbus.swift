import Devices

/// The keys of `driver = "modbus"`.
extension DeviceReader {
    /// libmodbus uses 9600 in place of a rate that it does not know.
    private static let baudRates = [300, 600, 1200, 2400, 4800, 9600, 19200, 38400, 57600, 115_200, 230_400]

    func modbus() -> LocalSource? {
        let bus = reader.has("host") ? tcpBus() : serialBus()
        let unit = reader.integer("unit_id", in: reader.has("host") ? 0...255 : 1...247, default: 1)
        if (248...254).contains(unit) { reader.fault("unit_id", "must not be one of the reserved 248 to 254") }
        let example = #"registers.voltage = { address = 0, table = "input", type = "f32" }"#
        if !reader.has("registers") { reader.reportMissing("registers", example: example) }
        let registers = reader.tables("registers", example: example, Self.register)
        let (interval, timeout) = (pollInterval(), reader.duration("timeout", in: Bounds.modbusTimeout) ?? .seconds(1))
        return bus.map {
            .modbus(ModbusSettings(bus: $0, unitID: unit, registers: registers, interval: interval, timeout: timeout))
        }
    }

    private func tcpBus() -> ModbusSettings.Bus? {
        for key in ["serial", "baud", "parity", "stop_bits"] where reader.has(key) {
            reader.fault(key, "has no meaning with `host`")
        }
        return reader.value("host") { (item) throws(InvalidValue) in
            let text = try Read.text(item)
            guard let (host, port) = Address.split(text) else {
                throw InvalidValue("must be HOST[:PORT], not \(quoted(text))")
            }
            return ModbusSettings.Bus.tcp(host: host, port: port ?? 502)
        }?.value
    }

    private func serialBus() -> ModbusSettings.Bus? {
        let path = reader.required(
            "serial", example: #"serial = "/dev/ttyUSB0", or host = "10.0.0.7""#, Self.deviceFile)
        let baud = reader.integer("baud", in: 300...230_400, default: 9600)
        if !Self.baudRates.contains(baud) { reader.fault("baud", "must be one of \(Self.baudRates)") }
        let parity = reader.choice("parity", default: ModbusSettings.Parity.none)
        let stopBits = reader.integer("stop_bits", in: 1...2, default: 1)
        return path.map { .serial(path: $0.value, baud: baud, parity: parity, stopBits: stopBits) }
    }

    private static func register(_ metric: String, _ reader: TableReader) -> ModbusRegister? {
        do throws(InvalidValue) { try checkMetric(metric) } catch {
            reader.findings.fault(at: reader.position, "a key of `registers` \(error.message)")
        }
        var register = ModbusRegister(metric: metric, address: 0)
        register.table = reader.choice("table", default: .holding)
        if !register.table.hasBits {
            register.layout = reader.choice("type", default: .u16)
            register.order = reader.choice("order", default: .abcd)
            register.scale = reader.number("scale", in: Bounds.amount, default: 1)
            register.unit = reader.unit()
        }
        if !reader.has("address") { reader.reportMissing("address", example: "address = 0") }
        register.address = reader.integer("address", in: 0...Int64(65_536 - register.layout.words), default: 0)
        return register
    }
}
