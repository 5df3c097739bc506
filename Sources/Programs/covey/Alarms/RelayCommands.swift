import APIDocuments
import ArgumentParser
import Console
import APIClient
import Model

struct RelaysCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "relays", abstract: "List the relays of all gateways, and what switches them.")

    @OptionGroup var names: ListNames
    @OptionGroup var options: ListOptions

    func run() throws {
        try options.print("/v1/relays", as: RelaysDocument.self, filter: names.existing(\.device)) { relays, _ in
            Self.lines(relays, .current)
        }
    }

    static func lines(_ relays: [RelaysDocument.Relay], _ terminal: Terminal) -> [String] {
        var table = Table([
            .names("RELAY", least: 8), .left("GATEWAY", least: 8), .left("IS"), .left("WANTED"), .left("TIMER"),
            .left("FOR", least: 16),
        ])
        // The reason is the purpose of this table, so it goes below its row where it would be cut.
        var others = table
        others.rows = relays.map { cells(of: $0) + [Cell("")] }
        let widths: [Int] = others.naturalWidths().full.dropLast()
        let room = terminal.width - widths.reduce(0) { $0 + $1 + Table.gap }
        for relay in relays {
            let protection = relay.protection
            let preposition = protection == nil ? ", until " : "; an override lasts until "
            let until = relay.overrideEnd.map { preposition + LocalTime($0).full } ?? ""
            let reason = (protection == nil ? relay.reason ?? "" : "a protection") + until
            let fits = columns(reason) <= room
            table.rows.append(cells(of: relay) + [Cell(fits ? reason : "")])
            if !fits { table.note(reason, .plain) }
            table.note(protection)
            table.note(relay.obstacle)
            if relay.timer == .unsupported {
                table.note("it stays on if all gateways fail: update it to Tasmota 13.4 or later")
            }
            for input in relay.inputs { table.note(text(ofInput: input), .dim) }
        }
        return relays.isEmpty ? ["No live gateway has a relay."] : table.lines(terminal)
    }

    private static func cells(of relay: RelaysDocument.Relay) -> [Cell] {
        let timer = relay.timer == .own ? "its own" : ListText.duration(relay.timerLength)
        return [relay.device, relay.gateway, relay.reported?.rawValue ?? "–", relay.wanted?.rawValue ?? "–", timer]
            .map { Cell($0) }
    }

    /// `control heating: air/temperature is 15.2 °C (12 s ago)`.
    private static func text(ofInput input: RelaysDocument.Input) -> String {
        let unit = input.unit.map { " " + $0 } ?? ""
        let value =
            input.state ?? input.value.map { ReadingRow.text(of: .number(Value.number($0).plain)) + unit }
        let age = LocalTime.ago(input.time, now: .now)
        return "\(input.rule): \(input.series) \(value.map { "is " + $0 } ?? "has no usable value") (\(age))"
    }
}

struct OverrideCommand: ParsableCommand {
    enum Verb: String, ExpressibleByArgument {
        case on, off, reset
        /// An alias of `--undo`.
        case end

        static let allValueStrings: [String] = ["on", "off", "reset"]
    }

    static let configuration = CommandConfiguration(
        commandName: "override", abstract: "Switch a relay on or off manually for a time, overriding its rules.",
        discussion: """
            The relay's protections still apply: minimum times, interlocks, `requires` and `proof`. When the override \
            ends, the rules decide again, and a relay without rules returns to its safe state. Use reset to end the \
            lockout after a failed proof or a trip. Exits with 1 if the relay has not confirmed the state yet; the \
            gateways keep trying.
            """)

    @Argument(help: "The device's id.")
    var device: String

    @Argument(help: "The state to hold, or reset.", completion: .list(Verb.allValueStrings))
    var verb: Verb?

    @Flag(help: "End the override.")
    var undo: Bool = false

    @Option(
        name: .customLong("for"),
        help: ArgumentHelp("How long the override lasts, such as 2h. The maximum is 31d.", valueName: "duration"))
    var length: String?

    @OptionGroup var options: RuleOptions

    func validate() throws {
        guard undo == (verb == nil) else { throw ValidationError("use one of on, off, reset and --undo") }
        guard (verb == .on || verb == .off) == (length != nil) else {
            throw ValidationError("on and off need --for, such as --for 2h; reset and --undo take no duration")
        }
    }

    func run() throws {
        let verb = verb ?? .end
        func own(_ answer: RelaysDocument) -> [RelaysDocument.Relay] {
            answer.relays.filter { $0.device == device }
        }
        let parameters = [("device", device), ("verb", verb.rawValue), ("for", length ?? "")]
        let answer = try options.show("POST", target("/v1/override", globs: [], parameters)) {
            own($0).isEmpty ? [] : RelaysCommand.lines(own($0), $1)
        }
        guard verb != .reset else { return }
        let isConfirmed = own(answer).contains { relay in
            relay.obstacle == nil
                && (verb == .end || relay.wanted?.rawValue == verb.rawValue && relay.overrideEnd != nil)
        }
        guard isConfirmed || verb == .end && own(answer).isEmpty else {
            throw Failure(.unhealthy, "the relay has not confirmed it yet, and is tried again: covey relays")
        }
    }
}
