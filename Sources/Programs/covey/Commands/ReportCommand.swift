import APIDocuments
import ArgumentParser
import Console
import ControlClient
import Model

struct ReportCommand: ParsableCommand {
    enum Format: String, CaseIterable, ExpressibleByArgument {
        case html, csv, json
    }

    static let configuration = CommandConfiguration(
        commandName: "report", abstract: "Write a month's daily extremes, gaps, consumption and alarms.",
        discussion: "For example: covey report cold-store --month 2026-03 >march.html")

    @Argument(help: "Patterns of DEVICE or DEVICE/METRIC (default: the main values, and all that alarms watch).")
    var patterns: [String] = []

    @Option(help: ArgumentHelp("The month, such as 2026-03 (default: the last whole month).", valueName: "month"))
    var month: String?

    @Option(
        help: ArgumentHelp(
            "The time zone of the days, such as Europe/Berlin (default: the gateway's).", valueName: "zone"))
    var timeZone: String?

    @Option(help: "html is a document to print.")
    var format = Format.html

    @OptionGroup var daemon: DaemonOptions

    func run() throws {
        let options = [("month", month), ("time_zone", timeZone)].compactMap { name, value in value.map { (name, $0) } }
        let client = DaemonClient(path: daemon.client.path, timeout: .seconds(180))
        let answer = try client.exchange("GET", target("/v1/report", globs: patterns, options))
        let report = try answer.document(as: ReportDocument.self)
        let output = Output()
        let lines =
            switch format {
            case .html: Self.html(report)
            case .csv: Self.csv(report)
            case .json: [String(decoding: answer.bytes, as: UTF8.self)]
            }
        for line in lines { try output.write(line + "\n") }
        try output.flush()
    }

    /// The titles of the columns, the rows, and the total.
    private static func rows(of table: ReportDocument.Table) -> [[Value?]] {
        ([table.columns.map(Value.text)] + table.rows + [table.total]).filter { !$0.isEmpty }
    }

    private static func csv(_ report: ReportDocument) -> [String] {
        func field(_ cell: Value?) -> String {
            guard case .text(let text) = cell else { return cell?.plain ?? "" }
            return Escaped.csv(Escaped.formula(printable(text)))
        }
        let head = ([report.title] + report.notes).map { field(.text($0)) }
        return head
            + report.tables.flatMap { table in
                ["", field(.text(table.title))] + rows(of: table).map { $0.map(field).joined(separator: ",") }
            }
    }

    private static func html(_ report: ReportDocument) -> [String] {
        func element(_ name: String, _ cell: Value?) -> String {
            let text = printable(cell?.plain ?? "–")
            let escaped = text.unicodeScalars.map { "&<>".unicodeScalars.contains($0) ? "&#\($0.value);" : String($0) }
            return "<\(name)>\(escaped.joined())</\(name)>"
        }
        var lines = [
            #"<!doctype html><html lang="en"><meta charset="utf-8">"#, element("title", .text(report.title)),
            "<style>body { font: 10pt sans-serif; max-width: 50em; margin: 1em auto } section { break-inside: avoid }",
            "table { width: 100%; border-collapse: collapse } th, td { padding: .1em .5em; border-bottom: 1px solid #bbb }",
            "th, td { text-align: right } :is(th, td):first-child { text-align: left }</style>",
            element("h1", .text(report.title)),
        ]
        lines += report.notes.map { element("p", .text($0)) }
        for table in report.tables {
            let all = rows(of: table)
            let hasTotal = !table.total.isEmpty
            let markup = all.enumerated().map { place, row in
                let name = place == 0 || hasTotal && place == all.count - 1 ? "th" : "td"
                return "<tr>\(row.map { element(name, $0) }.joined())</tr>"
            }
            lines += ["<section>", element("h2", .text(table.title))]
            lines += all.count > 1 ? ["<table>"] + markup + ["</table>"] : ["<p>None.</p>"]
            lines.append("</section>")
        }
        return lines
    }
}
