import Devices
import Model

/// Reads one `[[device]]`.
struct DeviceReader {
    let reader: TableReader
    let storage: StorageConfiguration
    /// The brokers of the configuration.
    let brokers: BrokerNames

    init(
        _ table: TOMLTable, findings: Findings, folder: String, storage: StorageConfiguration, brokers: BrokerNames
    ) {
        reader = TableReader(
            table, title: RootReader.title("device", of: table, by: "id"), findings: findings, folder: folder)
        self.storage = storage
        self.brokers = brokers
    }

    private static let mqttKeys = [
        "broker", "topic", "device_path", "decoder", "paths", "units", "time_zone", "time_path", "base_topic",
        "commands", "discover",
    ]
    private static let gpioKeys = ["chip", "line", "edge", "mode", "bias", "active_low", "debounce"]
    private static let sharedKeys = ["metric", "unit", "interval"]
    private static let simulatedKeys = ["wave", "period", "amplitude", "mean", "noise", "seed"]
    private static let localKeys: [(DeviceConfiguration.DriverKind, [String])] = [
        (.exec, ["command", "devices", "timeout"]), (.file, ["path"]), (.http, ["listen", "token_file"]),
        (.modbus, ["host", "serial", "baud", "parity", "stop_bits", "unit_id", "registers"]),
        (.bluetooth, ["adapter", "address"]),
    ]

    /// `true` if the id contains `{device}`.
    var isPattern: Bool {
        if case .string(let id) = reader.table["id"]?.item.value { id.contains("{device}") } else { false }
    }

    /// `nil` if the id or a key that the driver needs is missing or invalid.
    func read() -> DeviceConfiguration? {
        let id = reader.required("id", example: "id = \"door\"", Names.deviceID)
        let driver = reader.required("driver", example: "driver = \"mqtt\"") { (item) throws(InvalidValue) in
            if case .string(let word) = item.value, ["sysfs", "iio", "hwmon", "w1"].contains(word) {
                throw InvalidValue("cannot be \(quoted(word))", suggestion: "did you mean \"file\"?")
            }
            return try Read.choice(item, DeviceConfiguration.DriverKind.self)
        }
        let window = reader.duration("commit_window", in: Bounds.commitWindow, words: [("sync", .zero)])
        let maximumRate = reader.rate("max_rate")
        let expectedInterval = reader.duration("expected_interval", in: Bounds.expectedInterval)
        let priority = reader.integer("priority", in: Bounds.priority, default: Defaults.priority)
        let rules = rules()
        guard let driver else {
            reader.finish(
                unless: "driver", is: [],
                accepting: Self.mqttKeys + Self.gpioKeys + Self.simulatedKeys + Self.sharedKeys + Self.outputKeys
                    + Self.commandKeys + Self.localKeys.flatMap(\.1))
            return nil
        }
        let source = source(driver.value)
        reader.finish(
            foreign: Self.foreign(to: driver.value),
            hints: ["name": "did you mean `id`?", "pin": "did you mean `line`?"])
        checkCapture(id, driver: driver.value)
        guard let id, let source else { return nil }
        return DeviceConfiguration(
            id: id.value, source: source, commitWindow: window ?? storage.commitWindow, maximumRate: maximumRate,
            expectedInterval: expectedInterval, priority: priority, rules: rules)
    }

    private static func foreign(to kind: DeviceConfiguration.DriverKind) -> [(keys: [String], owner: String)] {
        let owners = [
            (DeviceConfiguration.DriverKind.mqtt, mqttKeys + ["metric", "unit"]), (.gpio, gpioKeys + ["interval"]),
            (.simulated, simulatedKeys + ["metric", "unit", "interval"]),
        ]
        return (owners + localKeys).filter { $0.0 != kind }.map { (keys: $0.1, owner: "driver = \"\($0.0.rawValue)\"") }
            + [
                (outputKeys, "driver = \"gpio\" with mode = \"output\""),
                (commandKeys, "driver = \"mqtt\" with `commands`"),
            ]
    }

    private func source(_ driver: DeviceConfiguration.DriverKind) -> DeviceConfiguration.Source? {
        switch driver {
        case .mqtt: mqtt().map { .mqtt($0) }
        case .gpio: gpio()
        case .simulated: .simulated(simulated())
        case .exec: exec().map { .local($0) }
        case .file: file().map { .local($0) }
        case .system: .local(.system(interval: pollInterval(default: Defaults.period)))
        case .modbus: modbus().map { .local($0) }
        case .http: http().map { .local($0) }
        case .bluetooth: .local(bluetooth())
        }
    }

    /// Checks that `{device}` is in both the id and the topic, or in neither.
    private func checkCapture(_ id: Located<String>?, driver: DeviceConfiguration.DriverKind) {
        guard let id else { return }
        let hasPattern = id.value.contains("{device}")
        guard driver == .mqtt else {
            if hasPattern, ![.exec, .file, .http, .bluetooth].contains(driver) {
                reader.findings.fault(
                    at: id.position, "`id` must not contain {device} with driver = \"\(driver.rawValue)\"")
            }
            return
        }
        let topics: [String]
        switch reader.table["topic"]?.item.value {
        case .string(let topic): topics = [topic]
        case .array(let items):
            topics = items.compactMap { if case .string(let topic) = $0.value { topic } else { nil } }
        default: return
        }
        if reader.table["device_path"] != nil {
            if !hasPattern {
                reader.findings.fault(
                    at: id.position,
                    "`device_path` names devices, but `id` does not contain {device}: all would be one device",
                    suggestion: "id = \"{device}\"")
            }
            if let topic = topics.first(where: { $0.contains("{device}") }) {
                reader.findings.fault(
                    at: id.position, "both `device_path` and the topic \(quoted(topic)) name the device",
                    suggestion: "write + in the topic")
            }
            return
        }
        if hasPattern, case .string(let word) = reader.table["decoder"]?.item.value,
            DecoderKind(rawValue: word)?.namesDevices == true
        {
            return
        }
        guard let topic = topics.first(where: { $0.contains("{device}") != hasPattern }) else { return }
        let hasCapture = !hasPattern
        if hasPattern, !hasCapture {
            reader.findings.fault(
                at: id.position, "`id` contains {device}, but the topic \(quoted(topic)) does not",
                suggestion: "write {device} for one level of the topic, or device_path for a member of the payload")
        } else if hasCapture, !hasPattern {
            reader.findings.fault(
                at: id.position, "the topic contains {device}, but `id` does not: all would be one device",
                suggestion: "id = \"{device}\", or + in the topic")
        }
    }

    private func simulated() -> SimulatedSettings {
        SimulatedSettings(
            metric: reader.metric() ?? "value", unit: reader.unit(),
            wave: reader.choice("wave", default: SimulatedSettings.Wave.sine),
            period: reader.duration("period", in: Bounds.period) ?? Defaults.period,
            amplitude: reader.number("amplitude", in: 0...Bounds.amount.upperBound, default: 1),
            mean: reader.number("mean", in: Bounds.amount, default: 0),
            noise: reader.number("noise", in: 0...Bounds.amount.upperBound, default: 0),
            interval: reader.duration("interval", in: Bounds.simulatedInterval) ?? Defaults.simulatedInterval,
            seed: UInt64(reader.integer("seed", in: 0...Int64.max, default: 1)))
    }

    static func checkMetric(_ name: String) throws(InvalidValue) {
        guard (1...Limits.metricNameBytes).contains(name.utf8.count),
            name.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F && !"+#/".utf8.contains($0) })
        else {
            throw InvalidValue(
                "must be a name of 1 to \(Limits.metricNameBytes) bytes without spaces, '/', '+' and '#', not \(quoted(name))"
            )
        }
    }

    static func checkUnit(_ unit: String) throws(InvalidValue) {
        guard (1...Limits.unitBytes).contains(unit.utf8.count) else {
            throw InvalidValue("must have 1 to \(Limits.unitBytes) bytes, not \(unit.utf8.count)")
        }
    }
}
