import APIDocuments
import Console
import Model

/// The text of `covey status`: the health and its reason on the first line, then what to do about it, then the figures.
struct StatusText {
    let status: StatusDocument
    let terminal: Terminal
    let now: UnixTime
    private let isBrief: Bool
    private(set) var lines: [String] = []
    /// The places in ``lines`` at which the text may be cut.
    private var remarkStarts: [Int] = []

    /// Limit for the reasons, and for the warnings, that are listed. The others are counted.
    private static let reasonsShown = 8
    /// With fewer columns left after the health, its reason begins on the next line.
    private static let leastRoom = 12
    /// The brief form fits a screen of 24 lines, with the prompt.
    private static let briefLength = 23
    private static let consequencesShown = 3

    static func lines(_ status: StatusDocument, _ terminal: Terminal, now: UnixTime, isBrief: Bool = false) -> [String]
    {
        var text = StatusText(status: status, terminal: terminal, now: now, isBrief: isBrief)
        if isBrief { return text.brief }
        text.heading()
        text.life()
        text.ledger()
        text.sinks()
        text.uploads()
        text.brokers()
        text.cluster()
        text.ring()
        text.advice()
        text.tree()
        return text.lines
    }

    private init(status: StatusDocument, terminal: Terminal, now: UnixTime, isBrief: Bool) {
        self.isBrief = isBrief
        self.status = status
        self.terminal = terminal
        self.now = now
    }

    /// The figures give way to the conditions, and the last conditions to the first.
    private var brief: [String] {
        var text = self
        text.heading()
        let head = text.lines
        text.life()
        text.overview()
        guard text.lines.count > Self.briefLength else { return text.lines }
        let room = Self.briefLength - 1
        let end = head.count <= room ? head.count : text.remarkStarts.last { $0 <= room } ?? room
        return head.prefix(end) + [
            cut("covey status --all shows more\(end < head.count ? " conditions" : "").", to: terminal.width)
        ]
    }

    // MARK: Head

    private mutating func heading() {
        let conditions = status.conditions
        let health = status.health.rawValue
        let gateway = cut(printable(status.gateway), to: terminal.width / 2)
        let groups = conditions.groups
        let reasons = groups.filter { $0.cause.severity > .warning }
        let warnings = groups.filter { $0.cause.severity == .warning }
        let count = cut(conditions.warningCount, to: max(1, terminal.width - columns(gateway) - columns(health) - 4))
        let begun = columns(gateway) + 2 + columns(health) + columns(count)
        let reason = reasons.first?.cause.text ?? summary
        let room = terminal.width - begun - 2
        let text =
            room < Self.leastRoom
            ? [""] + wrapped(reason, to: terminal.width - 4) : wrapped(reason, to: terminal.width - 4, first: room)
        let first = text.first.map { $0.isEmpty ? ":" : ": " + $0 } ?? ""
        lines.append(gateway + "  " + CellStyle(state: health).styled(health, terminal) + count + first)
        lines += text.dropFirst().map { "    " + $0 }
        if let first = reasons.first { details(of: first) }
        list(reasons.dropFirst(), as: "also")
        // Many alarms must not hide the other warnings.
        let isAlarm = { (group: ConditionGroup) in group.cause.code == ConditionKind.alarmActive.code }
        list(alarms: warnings.filter(isAlarm).map(\.cause))
        list(warnings.filter { !isAlarm($0) }[...], as: "warning")
    }

    private mutating func list(_ groups: ArraySlice<ConditionGroup>, as word: String) {
        for group in groups.prefix(Self.reasonsShown) {
            remark(word, group.cause.text)
            details(of: group)
        }
        let hidden = groups.count - Self.reasonsShown
        if hidden > 0 { remark(word, "\(hidden) more; covey doctor lists all") }
    }

    private mutating func list(alarms: [Condition]) {
        for alarm in alarms.prefix(Self.reasonsShown) { remark("alarm", String(alarm.text.trimmingPrefix("alarm "))) }
        if alarms.count > Self.reasonsShown { remark("alarm", "more are active: covey latest '(alarms)' lists all") }
    }

    private mutating func details(of group: ConditionGroup) {
        remedy(of: group.cause)
        let shown = group.consequences.prefix(isBrief ? Self.consequencesShown : Self.reasonsShown)
        let hidden = group.consequences.count - shown.count
        for condition in shown {
            if isBrief {
                lines.append(cut("    so: " + printable(condition.text), to: terminal.width))
            } else {
                remark(condition.severity == .warning ? "warning" : "also", condition.text)
                if condition.remedy != group.cause.remedy { remedy(of: condition) }
            }
        }
        if hidden > 0 {
            lines += hanging("    ", "and \(hidden) more consequences; covey doctor lists all", to: terminal.width)
        }
    }

    private mutating func remedy(of condition: Condition) {
        guard !condition.remedy.isEmpty else { return }
        let since = condition.since.map { " (began \(LocalTime.ago($0, now: now)))" } ?? ""
        lines += hanging("    fix: ", condition.remedy + since, to: terminal.width).map {
            CellStyle.dim.styled($0, terminal)
        }
    }

    private mutating func life() {
        for step in nextSteps { remark("next", step) }
        let life = "up \(ListText.duration(Double(status.uptime))), covey \(status.version), node \(status.node)"
        for line in wrapped(life, to: terminal.width) { lines.append(CellStyle.dim.styled(line, terminal)) }
    }

    /// The first line of a healthy gateway.
    private var summary: String {
        let text = "\(status.ledger.stored) reading\(status.ledger.stored == 1 ? "" : "s") stored"
        if status.uploads.isEmpty { return text }
        let pending = status.uploads.reduce(0) { $0 &+ $1.pending }
        var lost = 0
        for upload in status.uploads {
            lost &+= upload.evicted.total &+ upload.refused &+ upload.damaged
            // Readings from before the upload was configured were never meant for it.
            lost &-= upload.evicted["before-sink"] ?? 0
            lost &-= min(upload.resent, upload.refused)
        }
        let parts =
            (pending == 0 ? [] : ["\(pending) not yet uploaded"])
            + (lost == 0 ? [] : ["\(lost) refused or lost earlier"])
        return ([text] + (parts.isEmpty ? ["all of them uploaded"] : parts)).joined(separator: ", ")
    }

    /// Parts that an empty gateway lacks, with the way to add them.
    private var nextSteps: [String] {
        var steps: [String] = []
        let hasDevices = status.tree["devices"]?.children?.isEmpty == false
        if status.brokers.isEmpty, !hasDevices, status.ledger.streams.isEmpty {
            steps.append(
                "no device is configured: sudo covey init finds sensors, and sudo covey edit adds others")
        } else if status.ledger.received == 0 {
            // A peer may store all readings of a shared broker.
            steps.append(
                status.cluster == nil
                    ? "no readings yet: covey devices shows which devices are silent"
                    : "no readings yet on this gateway: covey latest also shows those of its peers")
        }
        if status.uploads.isEmpty {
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
        remarkStarts.append(lines.count)
        lines += hanging("  \(word): ", text, to: terminal.width)
    }

    mutating func section(_ title: String?) {
        lines.append("")
        if let title { lines += wrapped(title, to: terminal.width) }
    }

    mutating func add(_ table: Table) { lines += table.lines(terminal) }

    /// Adds wrapped text, with its continuation lines indented.
    mutating func paragraph(_ text: String) {
        for (index, line) in wrapped(text, to: terminal.width - 4).enumerated() {
            lines.append((index == 0 ? "  " : "    ") + line)
        }
    }
}
