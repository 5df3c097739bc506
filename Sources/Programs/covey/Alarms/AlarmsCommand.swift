import ArgumentParser
import Console
import ControlClient
import Model

struct AlarmsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "alarms", abstract: "Show, acknowledge and silence the alarms of all gateways.",
        subcommands: [List.self, Acknowledge.self, Silence.self, History.self], defaultSubcommand: List.self)

    private static let patternHelp: ArgumentHelp = "The name of an alarm, or a pattern such as 'frost: soil-*'."

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Show the active alarms and the silences.")

        @OptionGroup var names: ListNames
        @OptionGroup var options: ListOptions

        func run() throws {
            try options.print("/v1/alarms", member: "alarms") {
                names.matching($0, by: "alarm")
            } text: { alarms, answer in
                AlarmsCommand.lines(of: alarms, in: answer, .current)
            }
        }
    }

    struct Acknowledge: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "ack",
            abstract: "Say that somebody attends to an alarm. It is no longer repeated or escalated.")

        @Argument(help: patternHelp)
        var alarm: String

        @OptionGroup var options: RuleOptions

        func run() throws {
            try options.show("POST", target("/v1/alarms/ack", globs: [], [("alarm", alarm)]), AlarmsCommand.lines)
        }
    }

    struct Silence: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "silence",
            abstract: "Hold back the notifications of alarms for a time. They still switch their relays.",
            discussion:
                "The code of a fault, such as peer-missing, silences that. An alarm that outlasts the silence is notified then."
        )

        @Argument(help: patternHelp)
        var alarm: String

        @Option(name: .customLong("for"), help: ArgumentHelp("Such as 2h; 0s ends the silence.", valueName: "duration"))
        var length: String

        @OptionGroup var options: RuleOptions

        func run() throws {
            try options.show(
                "POST", target("/v1/alarms/silence", globs: [], [("alarm", alarm), ("for", length)]),
                AlarmsCommand.lines)
        }
    }

    struct History: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "history", abstract: "Show the last hundred events of alarms, faults and overrides.",
            discussion: "covey query '(alarms)' has all beginnings and ends that the ring holds.")

        @OptionGroup var names: ListNames
        @OptionGroup var options: ListOptions

        @Option(help: ArgumentHelp("Only events from this time on, as for covey query.", valueName: "time"))
        var since: String?

        func run() throws {
            let start = try since.map { try UnixTime.moment($0, now: .now).rawValue } ?? .min
            let terminal = Terminal.current
            try options.print("/v1/alarms/history", member: "events") { events in
                names.matching(events, by: "alarm").filter { $0["t"]?.integer ?? 0 >= start }
            } text: { events, _ in
                let lines = events.flatMap { event in
                    let time = LocalTime(UnixTime(event["t"]?.integer ?? 0)).full
                    return hanging(time + "  ", printable(event.text("text")), to: terminal.width)
                }
                return lines.isEmpty
                    ? [since == nil && names.patterns.isEmpty ? "Nothing has happened yet." : "No event matches."]
                    : lines
            }
        }
    }

    private static func lines(_ answer: JSONValue, _ terminal: Terminal) -> [String] {
        lines(of: answer["alarms"]?.elements ?? [], in: answer, terminal)
    }

    private static func lines(of alarms: [JSONValue], in answer: JSONValue, _ terminal: Terminal) -> [String] {
        var table = Table([
            .left("ALARM", least: 8), .left("SERIES", least: 12), .left("SEVERITY"), .left("SINCE"), .left("STATE"),
        ])
        for alarm in alarms {
            let marks = [
                (alarm["acknowledged_t"]?.integer != nil, "acknowledged"),
                (alarm["silenced"] == .flag(true), "silenced"),
                (alarm["escalated"] == .flag(true), "escalated"),
            ]
            let since = LocalTime.ago(UnixTime(alarm["since_t"]?.integer ?? 0), now: .now)
            table.rows.append(
                [
                    alarm.text("alarm"), alarm.text("series"), alarm.text("severity"), since,
                    marks.first(where: \.0)?.1 ?? "open",
                ].map { Cell($0) })
            table.note("began with: " + alarm.text("text").dropFirst("ALARM \(alarm.text("alarm")): ".count), .dim)
        }
        let silences = (answer["silences"]?.elements ?? []).map { silence in
            "\(printable(silence.text("pattern"))) is silenced until \(LocalTime(UnixTime(silence["until_t"]?.integer ?? 0)).full)"
        }
        let none = answer["alarms"]?.elements.isEmpty == false ? "No active alarm matches." : "No alarm is active."
        return (table.rows.isEmpty ? [none] : table.lines(terminal)) + silences
    }
}

/// The options of the commands for alarms and relays.
struct RuleOptions: ParsableArguments {
    @Flag(help: "Print one JSON object.")
    var json = false

    @OptionGroup var daemon: DaemonOptions

    static func remarkIfUninvolved(_ answer: JSONValue) {
        guard answer["takes_part"] == .flag(false) else { return }
        printMessage("this gateway has no alarms, notifiers or relays, and does not follow those of others")
    }

    /// Prints the answer to a request, and returns it.
    @discardableResult
    func show(_ method: String, _ target: String, _ lines: (JSONValue, Terminal) -> [String]) throws -> JSONValue {
        var client = daemon.client
        // A notifier may take its `timeout`.
        if method == "POST" { client.timeout = .seconds(660) }
        let answer = try client.exchange(method, target)
        if let failure = answer.failure { throw failure }
        Self.remarkIfUninvolved(answer.json)
        let output = Output()
        for line in json ? [String(decoding: answer.bytes, as: UTF8.self)] : lines(answer.json, Terminal.current) {
            try output.line(line)
        }
        try output.flush()
        return answer.json
    }
}
