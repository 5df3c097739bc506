import ArgumentParser
import Console
import ControlClient
import Model

struct RelaysCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "relays", abstract: "List the relays of all gateways, and what switches them.")

    @OptionGroup var names: ListNames
    @OptionGroup var options: ListOptions

    func run() throws {
        try options.print("/v1/relays", member: "relays") {
            try names.existing(in: $0, by: "device")
        } text: { relays, _ in
            Self.lines(relays, .current)
        }
    }

    static func lines(_ relays: [JSONValue], _ terminal: Terminal) -> [String] {
        var table = Table([
            .left("RELAY", least: 8), .left("GATEWAY", least: 8), .left("IS"), .left("WANTED"), .left("FOR", least: 16),
        ])
        for relay in relays {
            let protection = relay["protection"]?.string
            let preposition = protection == nil ? ", until " : "; an override lasts until "
            let until = relay["override_until_t"]?.integer.map { preposition + LocalTime(UnixTime($0)).full } ?? ""
            let cells = ["device", "gateway", "reported", "wanted"].map { relay[$0]?.string ?? "–" }
            table.rows.append(
                (cells + [(protection == nil ? relay.text("reason") : "a protection") + until]).map { Cell($0) })
            table.note(protection)
            table.note(relay["obstacle"]?.string)
            for input in relay["inputs"]?.elements ?? [] { table.note(text(ofInput: input), .dim) }
        }
        return relays.isEmpty ? ["No living gateway has a relay."] : table.lines(terminal)
    }

    /// `control heating: air/temperature is 15.2 °C (12 s ago)`.
    private static func text(ofInput input: JSONValue) -> String {
        let unit = input["unit"]?.string.map { " " + $0 } ?? ""
        let value = input["value"].flatMap { $0.double == nil ? nil : "is " + ReadingRow.text(of: $0) + unit }
        let age = LocalTime.ago(UnixTime(input["t"]?.integer ?? 0), now: .now)
        return "\(input.text("rule")): \(input.text("series")) \(value ?? "has no usable value") (\(age))"
    }
}

struct OverrideCommand: ParsableCommand {
    enum Verb: String, ExpressibleByArgument, CaseIterable {
        case on, off, end, reset
    }

    static let configuration = CommandConfiguration(
        commandName: "override", abstract: "Hold a relay on or off for a time, against its rules.",
        discussion: """
            It needs no majority, but waits for minimum times and interlocks, and `requires` and `proof` outrank it. Afterwards the \
            rules decide again, and without any the relay gets its safe state. reset ends the lockout after a failed proof. \
            Exits with 1 if the relay has not confirmed it yet; the gateways go on trying.
            """)

    @Argument(help: "The device's id.")
    var device: String

    @Argument(help: "on, off, end, or reset.")
    var verb: Verb

    @Option(name: .customLong("for"), help: ArgumentHelp("Such as 2h; at most 31d.", valueName: "duration"))
    var length: String?

    @OptionGroup var options: RuleOptions

    func validate() throws {
        guard (verb == .on || verb == .off) == (length != nil) else {
            throw ValidationError("on and off need --for, such as --for 2h; end and reset have none")
        }
    }

    func run() throws {
        func own(_ answer: JSONValue) -> [JSONValue] {
            (answer["relays"]?.elements ?? []).filter { $0.text("device") == device }
        }
        let parameters = [("device", device), ("verb", verb.rawValue), ("for", length ?? "")]
        let answer = try options.show("POST", target("/v1/override", globs: [], parameters)) {
            own($0).isEmpty ? [] : RelaysCommand.lines(own($0), $1)
        }
        guard verb != .reset else { return }
        let isConfirmed = own(answer).contains { relay in
            relay["obstacle"]?.string == nil
                && (verb == .end || relay.text("wanted") == verb.rawValue && relay["override_until_t"]?.integer != nil)
        }
        guard isConfirmed || verb == .end && own(answer).isEmpty else {
            throw Failure(.unhealthy, "the relay has not confirmed it yet, and is tried again: covey relays")
        }
    }
}
