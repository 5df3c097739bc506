import APIDocuments
import Console
import Model

/// The text of `covey ring info`: totals, segments by use, and logs with their gaps.
struct RingText {
    private let info: RingDocument
    private let terminal: Terminal
    private let now: UnixTime

    /// Limit for the gaps that are listed per log. `--json` has all.
    private static let gapsShown = 4

    static func lines(_ info: RingDocument, _ terminal: Terminal, now: UnixTime) -> [String] {
        let text = RingText(info: info, terminal: terminal, now: now)
        var lines = text.heading() + [""] + text.segments().lines(terminal)
        if !info.logs.isEmpty { lines += [""] + text.logs().lines(terminal) }
        if !info.recovery.isEmpty { lines += ["", "Found when it was opened"] }
        for sentence in info.recovery { lines += hanging("  ", sentence, to: terminal.width) }
        return lines
    }

    private func heading() -> [String] {
        var parts = ["\(ByteCount(Int64(info.bytes)))", "\(info.readings) reading\(info.readings == 1 ? "" : "s")"]
        if info.copies > 0 { parts.append("\(info.copies) of them copies") }
        if info.readings > 0 {
            parts.append("from \(ListText.time(info.oldest, now)) to \(ListText.time(info.newest, now))")
            let bytes = info.bytesPerReading ?? 0
            parts.append("\(ReadingRow.text(of: .number(String((bytes * 10).rounded() / 10)))) bytes each")
        }
        let name = info.gateway.isEmpty ? "" : printable(info.gateway) + ": "
        return wrapped(name + parts.joined(separator: ", "), to: terminal.width)
    }

    private func segments() -> Table {
        var table = Table([.left("SEGMENTS"), .left("KIND"), .right("COUNT"), .right("READINGS")])
        table.rows = info.segments.map {
            [Cell($0.state), Cell($0.kind ?? "–"), Cell(count: $0.count), Cell(count: $0.readings)]
        }
        return table
    }

    private func logs() -> Table {
        var table = Table([
            .left("LOG"), .left("GATEWAY", least: 6), .right("READINGS"), .right("END"),
            .right("OLDEST", isOptional: true), .right("NEWEST", isOptional: true), .right("LOST"),
            .right("SENT", isOptional: true),
        ])
        for log in info.logs {
            let name = log.gateway.isEmpty ? String(log.node.prefix(8)) : log.gateway
            let lost = log.gaps.filter { $0.reason != .uploaded }.reduce(0) { $0 &+ $1.count }
            let sent = log.gaps.filter { $0.reason == .uploaded }.reduce(0) { $0 &+ $1.count }
            table.rows.append([
                Cell(log.log), Cell(name.isEmpty ? "–" : name), Cell(count: log.readings), Cell(count: log.end),
                Cell(ListText.time(log.oldest, now)), Cell(ListText.time(log.newest, now)),
                Cell(count: lost, isLoss: true), Cell(count: sent),
            ])
            for gap in log.gaps.prefix(Self.gapsShown) {
                table.note("\(gap.reason.rawValue): \(gap.first) up to \(gap.end)", .dim)
            }
            let hidden = log.gaps.count - Self.gapsShown
            if hidden > 0 { table.note("and \(hidden) gaps more: --json", .dim) }
        }
        return table
    }
}
