import Model

/// The keys of `driver = "gpio"`.
extension DeviceReader {
    private enum Mode: String, CaseIterable {
        case level, count, frequency, output
    }

    func gpio() -> DeviceConfiguration.Source? {
        let chip = reader.value("chip") { (item) throws(InvalidValue) in
            let chip = try Read.text(item)
            guard !chip.contains(" "), chip.hasPrefix("/") || !chip.contains("/") else {
                throw InvalidValue("must be a chip such as gpiochip0 or a path below /dev, not \(quoted(chip))")
            }
            return chip
        }
        let line = reader.required("line", example: "line = 3, or its name: line = \"DOOR\"", Self.line)
        let activeLow = reader.flag("active_low", default: false)
        guard let mode = DeviceConfiguration.Mode(rawValue: reader.choice("mode", default: Mode.level).rawValue) else {
            let rules = outputRules()
            return line.map {
                .output(.init(chip: chip?.value ?? Defaults.chip, line: $0.value, activeLow: activeLow), rules)
            }
        }
        let edge = reader.value("edge") { (item) throws(InvalidValue) in
            try Read.choice(item, DeviceConfiguration.Edge.self)
        }
        if mode == .level, let edge, edge.value != .both, edge.value != .none {
            reader.findings.note(
                at: edge.position,
                "`edge` = \"\(edge.value.rawValue)\" with mode = \"level\" reports only half of the changes",
                suggestion: "use \"both\" to report all changes")
        }
        let bias = reader.choice("bias", default: DeviceConfiguration.Bias.asIs)
        let debounce = reader.duration("debounce", in: Bounds.debounce)
        let interval = reader.duration("interval", in: Bounds.interval)
        checkSampling(mode: mode, edge: edge?.value)
        guard let line else { return nil }
        let input = DeviceConfiguration.GPIOSource(
            chip: chip?.value ?? Defaults.chip, line: line.value, mode: mode,
            edge: edge?.value ?? (mode == .level ? .both : .rising), bias: bias, activeLow: activeLow,
            debounce: debounce ?? .zero, interval: interval ?? Defaults.interval)
        return .gpio(input)
    }

    /// Reports settings that have no effect: levels are reported at their edges or sampled, and counts and frequencies
    /// need edges.
    private func checkSampling(mode: DeviceConfiguration.Mode, edge: DeviceConfiguration.Edge?) {
        let findings = reader.findings
        if edge == DeviceConfiguration.Edge.none, mode != .level {
            findings.fault(
                at: reader.keyPosition("edge"), "`edge` = \"none\" gives nothing for mode = \"\(mode.rawValue)\"",
                suggestion: "rising, falling or both")
        } else if edge == DeviceConfiguration.Edge.none, reader.has("debounce") {
            findings.fault(
                at: reader.keyPosition("debounce"), "`debounce` has no meaning with edge = \"none\"",
                suggestion: "a sampled level has no edges")
        } else if mode == .level, edge != DeviceConfiguration.Edge.none, reader.has("interval") {
            findings.fault(
                at: reader.keyPosition("interval"),
                "`interval` has no meaning here: level changes are reported at once",
                suggestion: "mode = \"count\" or \"frequency\", or edge = \"none\" to sample")
        }
    }

    private static func line(_ item: TOMLItem) throws(InvalidValue) -> DeviceConfiguration.Line {
        switch item.value {
        case .integer: return .number(try Read.integer(item, in: Bounds.line))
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
