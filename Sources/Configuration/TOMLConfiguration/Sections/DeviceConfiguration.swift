package import ConnectorKit
package import Devices
package import Drivers
import Model
import Outputs
package import Rules
import Settings

/// One `[[device]]`. A device may have several elements, each with its own topics and decoder.
package struct DeviceConfiguration: Hashable, Sendable {
    /// The settings of a whole device, which are in its first element.
    package struct Policy: Hashable, Sendable {
        fileprivate static let keys = ["commit_window", "max_rate", "expected_interval", "sleeps", "priority"]

        /// The device's own setting, or that of `[storage]`.
        var commitWindow: Duration
        var maximumRate: Rate?
        var expectedInterval: Duration?
        var sleeps: Bool
        var priority: Int

        fileprivate init(_ table: TableReader, _ storage: StorageConfiguration) {
            commitWindow = table.value(
                "commit_window", StorageConfiguration.window, default: storage.commitWindow,
                shown: "as in `[storage]`", inSite: true,
                "The maximum time before this device's readings are synced to disk. Use `\"sync\"` for events that cannot be resent, such as GPIO edges."
            )
            maximumRate = table.optional(
                "max_rate", .rate, unset: "no limit", inSite: true,
                "Readings above this rate are acknowledged, dropped and counted.")
            expectedInterval = table.optional(
                "expected_interval", .duration(.milliseconds(10) ... .seconds(365 * 86_400)), unset: "never stale",
                inSite: true,
                "The device becomes `stale` if it sends nothing for longer than this.")
            sleeps = table.value(
                "sleeps", .flag, default: false, inSite: true,
                "Set this for a device that disconnects between readings, or is off at night. Being offline is then no fault, and its last will does not mark its readings stale."
            )
            priority = table.value(
                "priority", .integer(0...9), default: 5, inSite: true,
                "Readings of priority 0, 1, 2, 3 and 4 are dropped once pending readings fill 50, 60, 70, 80 and 90 % of the ring, respectively."
            )
        }
    }

    /// A device's id, or a pattern with one `{device}` that is replaced by a part of the topic or payload.
    package var id: String
    @ByValue package var source: any DriverConnector
    package var rules: [ValueRule]
    package var protections: Protections
    private var limits: Policy

    package var commitWindow: Duration { limits.commitWindow }

    package var policy: DevicePolicy {
        DevicePolicy(
            expectedInterval: limits.expectedInterval,
            quota: limits.maximumRate.map { Quota(readingsPerSecond: $0.perSecond) },
            priority: Priority(limits.priority), sleeps: limits.sleeps, rules: rules)
    }

    /// `nil` for other drivers.
    package var mqtt: MQTTSource? { source as? MQTTSource }
    package var gpio: GPIOSource? { source as? GPIOSource }

    package var isOutput: Bool { gpio?.isOutput == true }
    package var isGPIOInput: Bool { gpio?.isOutput == false }
    package var acceptsCommands: Bool { isOutput || source.commandTerms != nil }
}

extension DriverConnector {
    /// `nil` for GPIO outputs, and for devices without commands.
    var commandTerms: CommandTerms? {
        guard let output = (self as? MQTTSource)?.commands else { return commandTaker?.terms }
        return CommandTerms(
            timeout: output.timeout, isExclusive: output.isExclusive, safeLevel: output.isRelay ? output.safeLevel : nil
        )
    }

    /// `nil` unless the device has the verbs on and off.
    var safeRelayLevel: Bool? { (self as? GPIOSource)?.safeLevel ?? commandTerms?.safeLevel }
}

extension DeviceConfiguration {
    static func all(in document: DocumentReader, storage: StorageConfiguration) -> [Located<DeviceConfiguration>] {
        var policies: [String: Policy] = [:]
        let drivers = driverConnectors.map { driver in
            Variant<any DriverConnector>(
                name: driver.name, summary: driver.summary, example: driver.example, inSite: driver.isAllowedInSite
            ) { table in
                if table.isPattern, !driver.namesDevices {
                    table.findings.addError(
                        at: table.valuePosition("id"), "`id` must not contain {device} with driver = \"\(driver.name)\""
                    )
                }
                return driver.init(table)
            }
        }
        let corrections = Dictionary(
            driverConnectors.flatMap { driver in driver.otherNames.map { ($0, "did you mean \"\(driver.name)\"?") } }
        ) { first, _ in first }
        return document.sections(
            "device", by: "id", limit: Limits.devices, inSite: true,
            "A sensor, a meter or a relay. Several entries with `driver = \"mqtt\"` can share an `id` to read different topics. Settings for the whole device then go in the first entry.",
            mayRepeat: { first, other in areOneDevice(first, other, document.findings) }
        ) { table in
            let id = table.required(
                "id",
                .text("string of up to \(Limits.deviceNameBytes) bytes", disclosure: .harmless, read: Names.deviceID),
                example: #""door""#,
                inSite: true, field: FormField(.newRelay, "Relay"),
                "The name of the device. If it contains `{device}`, the entry is a wildcard device, and each sender becomes a separate device."
            )
            let source = table.select("driver", among: drivers, corrections: corrections, "How the device is read.")
            table.checkForSite(source)
            let rules = ValueRule.all(in: table)
            // A device with other faults may be meant as a relay.
            let protections = table.when(
                source == nil || source?.safeRelayLevel != nil, "for a relay with the verbs on and off"
            ) {
                table.shared(.relay) { Protections(table, source: source) }
            }
            let first = id.flatMap { policies[$0] }
            let own = first == nil || Policy.keys.contains(where: table.has) ? Policy(table, storage) : nil
            table.suggest(["pin": "did you mean `line`?"])
            guard let id, let source, let policy = first ?? own else { return nil }
            policies[id] = policy
            return DeviceConfiguration(
                id: id, source: source, rules: rules, protections: protections ?? Protections(), limits: policy)
        }
    }

    /// `true` if two elements with the same id describe one device, which is allowed for MQTT. Reports settings of the
    /// whole device in the second one.
    private static func areOneDevice(_ first: TOMLTable, _ other: TOMLTable, _ findings: Findings) -> Bool {
        let drivers: [String] = [first, other].compactMap { table in
            guard case .string(let name) = table["driver"]?.item.value else { return nil }
            return driverConnectors.contains { $0.name == name } ? name : nil
        }
        guard drivers.allSatisfy({ $0 == MQTTSource.name }) else { return false }
        // A missing or unknown driver has its own error, and may be meant as MQTT.
        guard drivers.count == 2 else { return true }
        for entry in other.entries where Policy.keys.contains(entry.key) {
            findings.addError(
                at: entry.keyPosition, "`\(entry.key)` applies to the whole device, which already has a [[device]]",
                suggestion: "move it there, to line \(first.position.line)")
        }
        return true
    }
}
