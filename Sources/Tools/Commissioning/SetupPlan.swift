import Devices
import Drivers
package import GPIOLines
import Model
package import Settings
import TOMLConfiguration

/// The parts of a new configuration, as found or chosen.
package struct SetupPlan: Sendable {
    package struct Broker: Sendable {
        /// Letters, digits, `-`, `_` and `.`.
        package var name: String
        /// `mqtt://HOST:PORT` or `mqtts://HOST:PORT`.
        package var url: String
        package var username: String?
        package var passwordFile: String?
        package var devices: [ProposedDevice]
        /// It is `true` if Home Assistant's announcements describe the values of these devices.
        package var usesAnnouncements: Bool = false

        /// `true` for a broker on this machine.
        package var isLocal: Bool { name == "local" || name.hasPrefix("local-") }

        package init(
            name: String, url: String, username: String? = nil, passwordFile: String? = nil,
            devices: [ProposedDevice] = []
        ) {
            self.name = name
            self.url = url
            self.username = username
            self.passwordFile = passwordFile
            self.devices = devices
        }
    }

    package struct Line: Hashable, Sendable {
        package var device: String
        package var chip: String
        package var line: GPIOSettings.Line

        package init(device: String, chip: String, line: GPIOSettings.Line) {
            self.device = device
            self.chip = chip
            self.line = line
        }
    }

    package struct Cluster: Sendable {
        package var keyFile: String
        /// `HOST:PORT` of other gateways. Without them, gateways find each other by mDNS.
        package var seeds: [String]

        package init(keyFile: String, seeds: [String]) {
            self.keyFile = keyFile
            self.seeds = seeds
        }
    }

    /// `nil` for the host name.
    package var gateway: String?
    package var brokers: [Broker] = []
    package var lines: [Line] = []
    /// URL of an HTTP receiver.
    package var upload: String?
    package var cluster: Cluster?
    /// The configuration that gets these parts; `nil` for a new one. ``brokers`` may name those that it has.
    package var existing: ExistingSetup?

    /// It is `true` if the board gets a `system` device.
    private var recordsHealth: Bool = false

    package init() {}

    /// Completes the plan of a new file. It records the name, as cloud-init may change the host name at any boot. A
    /// Raspberry Pi also records its health, as its journal does not outlast the reboot that undervoltage has caused.
    package mutating func describeNewBoard(detectsUndervoltage: Bool = boardDetectsUndervoltage()) {
        gateway = gateway ?? Paths.hostName
        recordsHealth = detectsUndervoltage
    }

    /// Names each broker after its host, and the one on this machine `local`.
    ///
    /// - Parameter addresses: The addresses of the brokers, in their order.
    package mutating func nameBrokers(after addresses: [HostPort]) {
        var names: Set<String> = []
        for (index, address) in addresses.enumerated() where index < brokers.count {
            let host = address.isLoopback ? "local" : String(address.host.map { $0 == ":" || $0 == "%" ? "-" : $0 })
            let name = names.contains(host) ? "\(host)-\(address.port)" : host
            brokers[index].name = names.contains(name) ? "broker-\(index + 1)" : name
            names.insert(brokers[index].name)
        }
    }

    /// Those that ``existing`` does not have.
    package var newBrokers: [Broker] {
        let known = existing?.merged.brokers.map(\.name) ?? []
        return brokers.filter { !known.contains($0.name) }
    }

    /// `true` if the configuration would read something.
    package var hasDevices: Bool { !lines.isEmpty || brokers.contains { !$0.devices.isEmpty } }
}

extension SetupPlan {
    /// The default of `chip`, which is not written.
    private static let usualChip = "gpiochip0"

    /// The configuration as TOML, without settings that equal their default.
    package var text: String {
        var text = "# Written by covey init. `covey check --show FILE` prints all settings with their defaults.\n"
        if let gateway { text += Self.section("[gateway]", [("name", gateway)]) }
        if let existing { text = existing.text(changedFor: self) }
        for broker in newBrokers {
            text += Self.section(
                "[[broker]]",
                [
                    ("name", broker.name), ("url", broker.url), ("username", broker.username),
                    ("password_file", broker.passwordFile),
                ])
        }
        // Each device names its broker, so that the file stays valid when the user adds a second one.
        for broker in brokers {
            var previous: String?
            for device in broker.devices {
                // The patterns for the firmwares share the id `{device}`, and form one paragraph.
                text += Self.section(device, of: broker.name).dropFirst(device.id == previous ? 1 : 0)
                previous = device.id
            }
            if broker.usesAnnouncements { text += Self.describingDevice(at: broker.name) }
        }
        for line in lines { text += Self.section(line) }
        if recordsHealth { text += healthDevice }
        if let upload {
            let taken = existing?.merged.uploads.map(\.name) ?? []
            let name = (["cloud"] + (2...taken.count + 2).map { "cloud-\($0)" }).first { !taken.contains($0) }
            text += Self.section("[[upload]]", [("name", name), ("sink", "http"), ("url", upload)])
        }
        if let cluster {
            text += "\n[cluster]\n"
            text +=
                cluster.seeds.isEmpty
                ? "mdns = true\n" : "seeds = [\(cluster.seeds.map(TOMLText.quoted).joined(separator: ", "))]\n"
            text += "key_file = \(TOMLText.quoted(cluster.keyFile))\n"
        }
        return text
    }

    /// The device is named after its gateway, so that it clashes with no sensor and no entry of a site file.
    private var healthDevice: String {
        Self.section("[[device]]", [("id", "board-\(gateway ?? Paths.hostName)"), ("driver", "system")])
            + "rules.temperature = { rename = \"cpu\" }   # Alarms on */temperature are not meant for the processor.\n"
    }

    private static func describingDevice(at broker: String) -> String {
        section(
            "[[device]]", [("id", "{device}"), ("driver", "mqtt"), ("broker", broker), ("discover", "homeassistant")])
            + "describe = true   # Announcements give units and kinds to the values above, and add no devices.\n"
    }

    private static func section(_ header: String, _ members: [(key: String, value: String?)]) -> String {
        members.reduce("\n\(header)\n") { text, member in
            text + (member.value.map { "\(member.key) = \(TOMLText.quoted($0))\n" } ?? "")
        }
    }

    private static func section(_ device: ProposedDevice, of broker: String) -> String {
        func list(_ texts: [String]) -> String {
            texts.count == 1
                ? TOMLText.quoted(texts[0]) : "[" + texts.map(TOMLText.quoted).joined(separator: ", ") + "]"
        }
        var text = section("[[device]]", [("id", device.id), ("driver", "mqtt"), ("broker", broker)])
        text += "topic = \(list(device.topics))\n"
        text += "decoder = \(TOMLText.quoted(device.decoder.name))\n"
        if !device.devicePath.isEmpty { text += "device_path = \(list(device.devicePath))\n" }
        if let metric = device.metric { text += "metric = \(TOMLText.quoted(metric))\n" }
        if let base = device.baseTopic { text += "base_topic = \(TOMLText.quoted(base))\n" }
        return text
    }

    private static func section(_ line: Line) -> String {
        var text = section(
            "[[device]]",
            [("id", line.device), ("driver", "gpio"), ("chip", line.chip == usualChip ? nil : line.chip)])
        switch line.line {
        case .number(let number): text += "line = \(number)\n"
        case .name(let name): text += "line = \(TOMLText.quoted(name))\n"
        }
        return text + "bias = \"pull-up\"\n"
    }
}
