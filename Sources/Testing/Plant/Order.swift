// Pure.

/// What the owner asks of a gateway.
package enum Order: Hashable, Sendable {
    case command(PlantDevice, isOn: Bool)
    case override(PlantDevice, isOn: Bool, seconds: Int)
    case endOverride(PlantDevice)
    case reset(PlantDevice)
    case acknowledge
    /// Sets ``ExampleSite/adjustment`` in the web UI, or takes it back.
    case adjust(isOn: Bool)
    case edit(Edition)
}

/// A version of the file of an ``ExampleSite``.
package enum Edition: Hashable, Sendable, CaseIterable {
    case original
    case renamedRelays
    case renamedControls
    /// It has nothing that switches a relay.
    case withoutRules
    /// It lacks the relays too.
    case withoutRelays

    var hasRules: Bool { self != .withoutRules && self != .withoutRelays }

    /// The relay's id in this version.
    package func name(of relay: PlantDevice) -> String { (self == .renamedRelays ? "new-" : "") + relay.rawValue }

    /// Makes this version from the original.
    package func text(from original: String, relays: [PlantDevice]) -> String {
        func without(_ marks: [String]) -> String {
            original.split(separator: "\n\n").filter { table in !marks.contains { table.contains($0) } }
                .joined(separator: "\n\n") + "\n"
        }
        let rules = ["[[control]]", "\ncommand "]
        switch self {
        case .original: return original
        case .renamedRelays:
            return relays.reduce(original) { text, relay in
                ["\"", "/switched"].reduce(text) {
                    $0.replacing("\"" + relay.rawValue + $1, with: "\"" + name(of: relay) + $1)
                }
            }
        case .renamedControls:
            return original.split(separator: "\n\n").map { table in
                table.contains("[[control]]") ? table.replacing("= \"", with: "= \"new-", maxReplacements: 1) : table
            }.joined(separator: "\n\n")
        case .withoutRules: return without(rules)
        case .withoutRelays: return without(rules + ["\ncommands ", "\nrelay ", "/switched"])
        }
    }
}
