import Console
import ControlClient
import Model

/// The text of `covey status`: the health and its reason on the first line, then what to do about it, then the figures.
/// Missing members show as `–`, and unknown ones are ignored, so that it works with newer and older daemons.
struct StatusText {
    let status: JSONValue
    let terminal: Terminal
    let now: UnixTime
    private(set) var lines: [String] = []

    /// Limit for the reasons, and for the warnings, that are listed. The others are counted.
    private static let reasonsShown = 8

    static func lines(_ status: JSONValue, _ terminal: Terminal, now: UnixTime, isBrief: Bool = false) -> [String] {
        var text = StatusText(status: status, terminal: terminal, now: now)
        text.heading()
        for step in text.nextSteps { text.remark("next", step) }
        text.life()
        if isBrief {
            text.overview()
            return text.lines
        }
        text.ledger()
        text.sinks()
        text.uploads()
        text.links()
        text.ring()
        text.advice()
        text.tree()
        return text.lines
    }

    private init(status: JSONValue, terminal: Terminal, now: UnixTime) {
        self.status = status
        self.terminal = terminal
        self.now = now
    }

    // MARK: Head

    private mutating func heading() {
        let conditions = status.conditions
        let health = cut(printable(status["health"]?.string ?? "–"), to: 12)
        let gateway = cut(printable(plain(status["gateway"])), to: terminal.width / 2)
        let reasons = conditions.filter { $0.severity > .warning }
        let warnings = conditions.filter { $0.severity == .warning }
        let count = cut(conditions.warningCount, to: max(1, terminal.width - columns(gateway) - columns(health) - 4))
        let begun = columns(gateway) + 2 + columns(health) + columns(count)
        let text =
            (reasons.first?.text ?? summary).map {
                wrapped($0, to: terminal.width - 4, first: terminal.width - begun - 2)
            } ?? []
        let first = text.first.map { ": " + $0 } ?? ""
        lines.append(gateway + "  " + CellStyle(state: health).styled(health, terminal) + count + first)
        lines += text.dropFirst().map { "    " + $0 }
        if let first = reasons.first { remedy(of: first) }
        list(reasons.dropFirst(), as: "also")
        // Many alarms must not hide the other warnings.
        let isAlarm = { (condition: Condition) in condition.code == ConditionKind.alarmActive.code }
        list(alarms: warnings.filter(isAlarm))
        list(warnings.filter { !isAlarm($0) }[...], as: "warning")
    }

    private mutating func list(_ conditions: ArraySlice<Condition>, as word: String) {
        for condition in conditions.prefix(Self.reasonsShown) {
            remark(word, condition.text)
            remedy(of: condition)
        }
        let hidden = conditions.count - Self.reasonsShown
        if hidden > 0 { remark(word, "\(hidden) more; covey doctor lists all") }
    }

    private mutating func list(alarms: [Condition]) {
        for alarm in alarms.prefix(Self.reasonsShown) { remark("alarm", String(alarm.text.trimmingPrefix("alarm "))) }
        if alarms.count > Self.reasonsShown { remark("alarm", "more are active: covey latest '(alarms)' lists all") }
    }

    private mutating func remedy(of condition: Condition) {
        guard !condition.remedy.isEmpty else { return }
        let since = condition.since.map { " (began \(LocalTime.ago($0, now: now)))" } ?? ""
        lines += hanging("    fix: ", condition.remedy + since, to: terminal.width).map {
            CellStyle.dim.styled($0, terminal)
        }
    }

    private mutating func life() {
        let uptime = status["uptime_s"]?.double.flatMap { abs($0) < 1e9 ? Duration.seconds($0).text : nil } ?? "–"
        let life = "up \(uptime), covey \(plain(status["version"])), node \(plain(status["node"]))"
        for line in wrapped(life, to: terminal.width) { lines.append(CellStyle.dim.styled(line, terminal)) }
    }

    /// The first line of a healthy gateway; `nil` if the status lacks the figures for it.
    private var summary: String? {
        guard let stored = total(status["ledger"]?["stored"]) else { return nil }
        let uploads = status["uploads"]?.elements ?? []
        let pending = uploads.reduce(0) { $0 &+ (total($1["pending"]) ?? 0) }
        let text = "\(stored) reading\(stored == 1 ? "" : "s") stored"
        if uploads.isEmpty { return text }
        var lost: Int64 = 0
        for upload in uploads {
            for cause in ["evicted", "refused", "damaged"] { lost &+= total(upload[cause]) ?? 0 }
            // Readings from before the upload was configured were never meant for it.
            lost &-= total(upload["evicted"]?["before-sink"]) ?? 0
            lost &-= min(total(upload["resent"]) ?? 0, total(upload["refused"]) ?? 0)
        }
        let parts =
            (pending == 0 ? [] : ["\(pending) not yet uploaded"])
            + (lost == 0 ? [] : ["\(lost) refused or lost earlier"])
        return ([text] + (parts.isEmpty ? ["all of them uploaded"] : parts)).joined(separator: ", ")
    }

    /// Parts that an empty gateway lacks, with the way to add them.
    private var nextSteps: [String] {
        guard let ledger = status["ledger"], case .array(let brokers)? = status["brokers"] else { return [] }
        var steps: [String] = []
        let devices = status["tree"]?["children"]?.elements.first { $0["id"]?.string == "devices" }
        let isIdle = brokers.isEmpty && (devices?["children"]?.elements ?? []).isEmpty
        if isIdle, (ledger["streams"]?.elements ?? []).isEmpty {
            steps.append(
                "no device is configured: add a [[device]] to /etc/covey/covey.toml (its comments show how), "
                    + "covey check --config it, and systemctl reload covey")
        } else if total(ledger["received"]) == 0 {
            steps.append("no readings yet: covey devices shows which devices are silent")
        }
        if case .array(let uploads)? = status["uploads"], uploads.isEmpty {
            steps.append("no upload is configured: readings stay on this disk; add an [[upload]] to send them on")
        }
        return steps
    }

    // MARK: Parts

    /// Adds a labelled line of the brief form.
    mutating func fact(_ label: String, _ text: String) {
        guard !text.isEmpty else { return }
        lines += hanging(label + String(repeating: " ", count: 10 - label.count), text, to: terminal.width)
    }

    private mutating func remark(_ word: String, _ text: String) {
        lines += hanging("  \(word): ", text, to: terminal.width)
    }

    mutating func section(_ title: String?) {
        lines.append("")
        if let title { lines.append(title) }
    }

    mutating func add(_ table: Table) { lines += table.lines(terminal) }

    /// Adds wrapped text, with its continuation lines indented.
    mutating func paragraph(_ text: String) {
        for (index, line) in wrapped(text, to: terminal.width - 4).enumerated() {
            lines.append((index == 0 ? "  " : "    ") + line)
        }
    }

    func plain(_ value: JSONValue?) -> String { value?.plain ?? "–" }

    func count(_ value: JSONValue?) -> String { total(value).map(String.init) ?? "–" }
}

/// A count, or the sum of counts by reason.
func total(_ value: JSONValue?) -> Int64? {
    guard case .object(let members)? = value else { return value?.integer }
    return members.reduce(0) { $0 &+ ($1.value.integer ?? 0) }
}
