package import ConnectorKit
import Devices
package import Modbus
import Model
import Outputs
package import Settings

package struct ModbusSettings: DriverConnector {
    package static let name = "modbus"
    package static let isAllowedInSite = true
    package static let summary =
        "Polls and writes registers over Modbus TCP or RTU. After adding a serial port, run `sudo covey init --drivers`."
    package static let example = """
        host = "10.0.0.7:502"
        \(ModbusRegister.example)
        """

    package var address: StreamAddress
    package var framing = ModbusClient.Framing.rtu
    package var profile: ModbusProfile
    var interval: Duration
    /// `false` if each gateway of a site polls it for itself.
    private var isShared = true
    /// The coil that the verbs on and off switch.
    var relay: String?
    /// `nil` if no register is writable.
    var terms: CommandTerms?
    private var templatePath: String?

    /// Returns `nil` if no register has that metric.
    package func scale(of metric: String) -> Double? { profile.registers.first { $0.metric == metric }?.scale }

    package init?(_ table: TableReader) {
        let address = StreamAddress(table, port: 502)
        let isTCP = table.has("host")
        (framing, isShared) =
            table.when(isTCP, "with `host`") {
                let framing = table.value(
                    "framing", .choice, default: ModbusClient.Framing.tcp, inSite: true,
                    "Use `\"rtu\"` for a transparent converter, which forwards serial frames unchanged.")
                return (framing, table.isShared())
            } ?? (.rtu, true)
        let template = ModbusTemplate(table)
        templatePath = template?.path
        profile = ModbusProfile(table, template: template?.profile, needsRegisters: !table.has("template"))
        profile.sunSpecBase = table.when(table.peek("template") == "sunspec", "with template = \"sunspec\"") {
            table.optional(
                "base_address", .integer(0...65_530), unset: "40000, 0 and 50000 are tried", inSite: true,
                "The address of the marker `SunS`, counted from 0.")
        }
        if framing == .rtu, !(1...247).contains(profile.unit.id) {
            table.addError("unit_id", "must be a whole number from 1 to 247 for RTU, not \(profile.unit.id)")
        }
        interval = table.interval()
        relay = table.optional(
            "relay", .metric, inSite: true, "The coil in `registers` that the verbs on and off switch.")
        if let relay {
            if let coil = profile.registers.firstIndex(where: { $0.metric == relay && $0.table == .coil }) {
                profile.registers[coil].writable = 0...1
            } else {
                table.addError("relay", "names no coil of `registers`", suggestion: "add one with table = \"coil\"")
            }
        }
        let isWritable = table.has("relay") || profile.registers.contains { $0.writable != nil }
        terms = table.when(isWritable, "with a relay or a writable register") { Self.terms(table, isTCP: isTCP) }
        guard let address else { return nil }
        self.address = address
    }

    private static func terms(_ table: TableReader, isTCP: Bool) -> CommandTerms {
        let timeout = table.value(
            "command_timeout", .duration(Bounds.timeout), default: .seconds(15), inSite: true,
            "The time limit for a command, which includes waiting for the bus, writing and reading back.")
        let isExclusive = table.when(isTCP, "with `host`, and a relay or a writable register") {
            table.value(
                "exclusive", .flag, default: false,
                "Set this if no other gateway writes to this device. Otherwise the holder of a duty does."
            )
        }
        let safe = table.when(table.has("relay"), "with `relay`") { table.networkRelaySafeLevel() }
        return CommandTerms(timeout: timeout, isExclusive: isExclusive ?? true, safeLevel: safe)
    }

    package var input: DeviceInput { .local(ModbusDriver(settings: self)) }

    package var commandTaker: (any CommandTaker)? { terms.map { ModbusCommands(settings: self, terms: $0) } }

    /// Tells the coil of `relay` from all others. Gateways store a hash of it.
    package var relayIdentity: String? {
        let place =
            switch address {
            case .tcp(let server): server.description
            case .serial(let port): port.path
            }
        return profile.registers.first { $0.metric == relay }.map { "\(place) \(profile.unit.id) \($0.address)" }
    }

    package var claims: [ResourceClaim] { address.claims(isBus: true) }

    package var reach: DeviceReach { address.server.flatMap { isShared ? .polled($0) : nil } ?? .board }

    package var polledValues: [String] {
        guard isShared, let server = address.server, !server.isLoopback else { return [] }
        let values = profile.registers.map { "\($0.table.rawValue) register \($0.address)" }
        return (values + (profile.isSunSpec ? ["the SunSpec values"] : [])).map {
            "\($0) of unit \(profile.unit.id) at \(server)"
        }
    }

    package var sandbox: SandboxNeeds {
        SandboxNeeds(devices: address.sandbox.devices, files: templatePath.map { [$0] } ?? [])
    }
}
