package import ConnectorKit
import Devices
package import GPIOLines
import Model
import Outputs
package import Settings

/// One line of a GPIO chip, as an input or an output.
package struct GPIOSource: DriverConnector {
    private enum Mode: String, CaseIterable {
        case level, count, frequency, output
    }

    package static let name = "gpio"
    package static let summary =
        "Reads or switches one GPIO line. It requires libgpiod, and the service's user must be in the group `gpio`."
    package static let example = """
        chip = "/dev/gpiochip0"
        line = 17
        """

    package let line: GPIOSettings
    /// The level of an output without a running gateway; `nil` for an input.
    package let safeLevel: Bool?

    package init?(_ table: TableReader) {
        let chip = table.value(
            "chip", ValueType.identifier.checked("name, label or path", Self.checkChip), default: "gpiochip0",
            "The GPIO chip. A label such as `pinctrl-bcm2835` stays the same if the kernel renumbers the chips. On a Raspberry Pi, `gpiochip0` always stands for the header."
        )
        let number = table.required(
            "line", Self.lineName, example: #"3, or its name: line = "DOOR""#,
            "The line's number on the chip, or its name in the board's device tree.")
        let mode = table.value(
            "mode", .choice, default: Mode.level,
            "`level` reports changes, `count` counts edges, and `frequency` measures hertz. An `output` accepts the verbs on, off and pulse."
        )
        let activeLow = table.value("active_low", .flag, default: false, "Treats a low level as on.")
        let place = GPIOSettings(chip: chip, line: number ?? .number(0), activeLow: activeLow)
        let input = table.when(mode != .output, "for an input") {
            Self.input(table, at: place, mode: GPIOSettings.Mode(rawValue: mode.rawValue) ?? .level)
        }
        safeLevel = table.when(mode == .output, #"with mode = "output""#) { Self.safeLevel(table) }
        guard number != nil else { return nil }
        line = input ?? place
    }

    /// Levels are reported at their edges or sampled, and counts and frequencies need edges.
    private static func input(_ table: TableReader, at place: GPIOSettings, mode: GPIOSettings.Mode) -> GPIOSettings {
        let edge = table.value(
            "edge", .choice, default: mode == .level ? GPIOSettings.Edge.both : .rising,
            shown: "`\"both\"` for a level, otherwise `\"rising\"`",
            "The edges to detect. With `none`, the level is sampled instead.")
        let bias = table.value(
            "bias", .choice, default: GPIOSettings.Bias.asIs,
            "The chip's internal pull resistor. Many port expanders have none, and silently ignore this key.")
        let isSampled = edge == .none && mode == .level
        let debounce = table.when(!isSampled, "with edge detection") {
            table.value(
                "debounce", .duration(GPIOSettings.debounceRange), default: .zero,
                "How long a level must be stable before it is accepted.")
        }
        let interval = table.when(mode != .level || isSampled, "for counts, frequencies and sampled levels") {
            table.interval()
        }
        if edge == .none, mode != .level {
            table.addError(
                "edge", "= \"none\" gives nothing for mode = \"\(mode.rawValue)\"",
                suggestion: "rising, falling or both")
        } else if isSampled {
            table.reject(
                "debounce", because: "has no meaning with edge = \"none\"", suggestion: "a sampled level has no edges")
        } else if mode == .level {
            table.reject(
                "interval", because: "has no meaning here: level changes are reported at once",
                suggestion: "mode = \"count\" or \"frequency\", or edge = \"none\" to sample")
        }
        if mode == .level, edge == .rising || edge == .falling {
            table.findings.note(
                at: table.valuePosition("edge"),
                "`edge` = \"\(edge.rawValue)\" with mode = \"level\" reports only half of the changes",
                suggestion: "use \"both\" to report all changes")
        }
        return GPIOSettings(
            chip: place.chip, line: place.line, mode: mode, edge: edge, bias: bias, activeLow: place.activeLow,
            debounce: debounce ?? .zero, interval: interval ?? .seconds(10))
    }

    private static func safeLevel(_ table: TableReader) -> Bool {
        table.reject("edge", "bias", "debounce", "interval", because: "has no meaning with mode = \"output\"")
        return table.value(
            "safe", .choice, default: SwitchState.off,
            "The output's state at startup, and whenever the gateway stops, crashes or hangs.") == .on
    }

    private static func checkChip(_ chip: String) throws {
        guard !chip.contains(" "), chip.hasPrefix("/") || !chip.contains("/") else {
            throw InvalidValue("must be a chip such as gpiochip0 or a path below /dev, not \(quoted(chip))")
        }
    }

    private static var lineName: ValueType<GPIOSettings.Line> {
        ValueType(ValueForm("0 to 1023, or a name", .anyOf([.integer(0...1023), .text]), disclosure: .harmless)) {
            item in
            switch item.value {
            case .integer: return .number(UInt32(try Read.integer(item, in: 0...1023)))
            case .string:
                let name = try Read.text(item)
                // The kernel's names of lines have 32 bytes, including the final zero.
                guard name.utf8.count <= 31 else {
                    throw InvalidValue("must be a name of at most 31 bytes, not \(quoted(name))")
                }
                return .name(name)
            default: throw InvalidValue("must be a number or a name, not \(item.description)")
            }
        }
    }

    package var isOutput: Bool { safeLevel != nil }
    package var countsPulses: Bool { line.mode == .count }
    package var input: DeviceInput { isOutput ? .provided : .sampled(GPIODriver(line)) }
    /// Tells the line from all others of its board.
    package var lineIdentity: String { "\(line.chip) \(line.line)" }

    package var claims: [ResourceClaim] {
        [ResourceClaim(conflict: "two devices read line \(line.line) of \(line.chip)")]
    }
}
