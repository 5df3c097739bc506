import Console

/// The meaning of a cell, shown by colour if the terminal has colours.
enum CellStyle {
    case plain, good, warning, bad, dim

    init(state: String) {
        switch state {
        case "ok", "good", "running", "connected", "idle", "alive", "uploading", "up": self = .good
        case "failed", "quarantined", "dead", "down", "bad", "refused": self = .bad
        case "–", "stopped", "left", "disabled": self = .dim
        default: self = .warning
        }
    }

    private var code: String {
        switch self {
        case .plain: ""
        case .good: "32"
        case .warning: "33"
        case .bad: "31"
        case .dim: "2"
        }
    }

    func styled(_ text: String, _ terminal: Terminal) -> String {
        terminal.hasColour && self != .plain && !text.isEmpty ? "\u{1B}[\(code)m\(text)\u{1B}[0m" : text
    }
}

struct Cell {
    let text: String
    /// Replaces `text` if the table has no room for it.
    let short: String?
    let style: CellStyle
    /// `true` if cutting removes the beginning: the last values of a trend matter most.
    let keepsEnd: Bool

    init(_ text: String, _ tone: CellStyle = .plain, short: String? = nil, keepsEnd: Bool = false) {
        self.text = printable(text)
        self.short = short
        self.style = tone
        self.keepsEnd = keepsEnd
    }

    /// A state, coloured by its meaning and cut to a width for which a table has room.
    init(state: String) { self.init(cut(printable(state), to: Self.stateColumns), CellStyle(state: state)) }

    /// `backing-off` and `quarantined` have eleven columns.
    private static let stateColumns = 12

    /// A count: exact if there is room, else short (`1.25M`); `–` if it is unknown.
    init(count: Int?, isLoss: Bool = false) {
        let isBad = isLoss && (count ?? 0) != 0
        self.init(count.map(String.init) ?? "–", isBad ? .warning : .plain, short: count.map(Self.short))
    }

    /// At most four digits, rounded down, so that a loss never looks larger than the total.
    static func short(_ count: Int) -> String {
        guard count.magnitude >= 10_000 else { return String(count) }
        var value = Double(count.magnitude) / 1000
        var suffixes = ["k", "M", "G", "T", "P", "E"][...]
        while value >= 1000, suffixes.count > 1 {
            value /= 1000
            suffixes.removeFirst()
        }
        let scale = value < 10 ? 100.0 : value < 100 ? 10 : 1
        let rounded = (value * scale).rounded(.down) / scale
        let text = rounded == rounded.rounded() ? String(Int(rounded)) : String(rounded)
        return (count < 0 ? "-" : "") + text + suffixes[suffixes.startIndex]
    }
}
