import Devices
import Model

/// The keys of the drivers `exec`, `file`, `http` and `bluetooth`.
extension DeviceReader {
    func pollInterval(default fallback: Duration = Defaults.interval) -> Duration {
        reader.duration("interval", in: Bounds.interval) ?? fallback
    }

    func exec() -> LocalSource? {
        let example = #"command = ["python3", "/etc/covey/sensor.py"]"#
        let command = reader.required("command", example: example) { (item) throws(InvalidValue) in
            guard case .array(let items) = item.value, (1...Bounds.listed).contains(items.count) else {
                throw InvalidValue("must be an array of a program and its arguments", suggestion: example)
            }
            // Arguments may be empty, or scripts of several lines.
            return try items.map { (item) throws(InvalidValue) in
                if case .string(let text) = item.value, !text.utf8.contains(0) { text } else { try Read.text(item) }
            }
        }
        var settings = ExecSettings(command: command?.value ?? [], format: payloadFormat())
        settings.interval = reader.duration("interval", in: Bounds.interval)
        settings.timeout =
            reader.duration("timeout", in: Bounds.interval) ?? settings.interval.map { _ in Defaults.timeout }
        settings.devices = reader.list("devices", Self.deviceFile)
        if isPattern, settings.format.naming == .level {
            reader.fault("id", "contains {device}, but nothing names the device", suggestion: "set `device_path`")
        }
        guard let program = settings.command.first else { return nil }
        if program.contains("/") { settings.command[0] = Paths.absolute(program, in: reader.folder) }
        return .exec(settings)
    }

    func file() -> LocalSource? {
        if !reader.has("path") {
            reader.reportMissing("path", example: #"path = "/sys/bus/w1/devices/28-*/temperature""#)
        }
        let (interval, metric, unit) = (pollInterval(), reader.metric(), reader.unit())
        guard let path = reader.path("path")?.value else { return nil }
        if path.split(separator: "/").filter({ $0.contains("{") }) != (isPattern ? ["{device}"] : []) {
            reader.fault("path", "must have {device} as one whole component if `id` contains it, and otherwise not")
        }
        return .file(FileSettings(path: path, interval: interval, metric: metric, unit: unit))
    }

    func http() -> LocalSource? {
        let listen = reader.required("listen", example: #"listen = "0.0.0.0:8471""#, Read.hostPort)
        let (tokenFile, format) = (reader.file("token_file", isSecret: true), payloadFormat())
        guard let listen else { return nil }
        if tokenFile == nil, !listen.value.isLoopback {
            reader.findings.note(
                at: listen.position, "everyone who reaches \(listen.value) can add readings",
                suggestion: "set `token_file`")
        }
        return .http(
            PostSettings(host: listen.value.host, port: listen.value.port, tokenFile: tokenFile, format: format))
    }

    func bluetooth() -> LocalSource {
        let adapter = reader.value("adapter") { (item) throws(InvalidValue) in
            let name = try Read.text(item)
            guard UInt8(name.dropFirst(3)).map({ "hci\($0)" }) == name else {
                throw InvalidValue("must be a name such as \"hci0\", not \(quoted(name))")
            }
            return name
        }
        let addresses = reader.list("address") { (item) throws(InvalidValue) in
            let address = try Read.text(item).uppercased()
            let bytes = address.split(separator: ":", omittingEmptySubsequences: false)
            guard bytes.count == 6, bytes.allSatisfy({ $0.count == 2 && $0.allSatisfy(\.isHexDigit) }) else {
                throw InvalidValue("must be an address such as \"A4:C1:38:01:02:03\", not \(quoted(address))")
            }
            return address
        }
        if !isPattern, addresses.count > 1 || !reader.has("address") {
            reader.fault(
                "id", "would mix several beacons in one device",
                suggestion: "set one `address`, or id = \"ble-{device}\"")
        }
        return .bluetooth(
            BluetoothSettings(
                adapter: adapter?.value ?? "hci0", addresses: addresses,
                interval: pollInterval(default: Defaults.period)))
    }

    static func deviceFile(_ item: TOMLItem) throws(InvalidValue) -> String {
        let path = try Read.text(item)
        guard path.hasPrefix("/") else {
            throw InvalidValue("must be a path such as \"/dev/ttyUSB0\", not \(quoted(path))")
        }
        return path
    }

    private func payloadFormat() -> PayloadFormat {
        let decoder = reader.choice("decoder", default: DecoderKind.json)
        if decoder.needsTopic {
            reader.fault("decoder", "\"\(decoder.rawValue)\" needs the topics of driver = \"mqtt\"")
        }
        var format = PayloadFormat(decoder, decoding: decoding(decoder))
        if let paths = reader.value("device_path", Self.devicePath)?.value {
            format.naming = .payload(paths)
            if !isPattern { reader.fault("device_path", "names devices, but `id` does not contain {device}") }
        } else if isPattern, decoder.namesDevices {
            format.naming = .format(decoder)
        }
        return format
    }
}
