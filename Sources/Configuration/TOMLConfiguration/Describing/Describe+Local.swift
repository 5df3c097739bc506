import Devices
import Model

extension LocalSource {
    func write(to writer: inout TOMLWriter) {
        switch self {
        case .exec(let exec):
            writer.list("command", exec.command)
            exec.format.write(to: &writer)
            if let interval = exec.interval { writer.duration("interval", interval) }
            if let timeout = exec.timeout { writer.duration("timeout", timeout) }
            writer.list("devices", exec.devices)
        case .file(let file):
            writer.text("path", file.path)
            writer.text("metric", file.metric)
            writer.text("unit", file.unit)
            writer.duration("interval", file.interval)
        case .system(let interval): writer.duration("interval", interval)
        case .modbus(let modbus): modbus.write(to: &writer)
        case .http(let http):
            writer.text("listen", HostPort(host: http.host, port: http.port).description)
            writer.text("token_file", http.tokenFile)
            http.format.write(to: &writer)
        case .bluetooth(let bluetooth):
            writer.text("adapter", bluetooth.adapter)
            writer.list("address", bluetooth.addresses)
            writer.duration("interval", bluetooth.interval)
        }
    }
}

extension ModbusSettings {
    fileprivate func write(to writer: inout TOMLWriter) {
        switch bus {
        case .tcp(let host, let port): writer.text("host", HostPort(host: host, port: port).description)
        case .serial(let path, let baud, let parity, let stopBits):
            writer.text("serial", path)
            writer.raw("baud", "\(baud)")
            writer.text("parity", parity.rawValue)
            writer.raw("stop_bits", "\(stopBits)")
        }
        writer.raw("unit_id", "\(unitID)")
        writer.raw("registers", TOMLWriter.table(registers.map { ($0.metric, $0.inlineTable) }))
        writer.duration("interval", interval)
        writer.duration("timeout", timeout)
    }
}

extension ModbusRegister {
    fileprivate var inlineTable: String {
        TOMLWriter.inline { writer in
            writer.raw("address", "\(address)")
            writer.text("table", table.rawValue)
            guard !table.hasBits else { return }
            writer.text("type", layout.rawValue)
            writer.text("order", order.rawValue)
            writer.raw("scale", "\(scale)")
            writer.text("unit", unit)
        }
    }
}

extension ValueRule {
    var inlineTable: String {
        TOMLWriter.inline { writer in
            if !map.isEmpty { writer.raw("map", TOMLWriter.table(map.sorted(by: <).map { ($0.key, "\($0.value)") })) }
            let numbers = [
                ("scale", scale), ("offset", offset), ("min", minimum), ("max", maximum), ("deadband", deadband),
            ]
            for case (let key, let number?) in numbers { writer.raw(key, "\(number)") }
            writer.text("rename", rename)
            writer.text("unit", unit)
            if let minimumInterval { writer.duration("min_interval", minimumInterval) }
        }
    }
}
