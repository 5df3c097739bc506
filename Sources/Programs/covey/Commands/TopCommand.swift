import APIDocuments
import ArgumentParser
import Console
import APIClient
import Glibc
import Model

struct TopCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "top", abstract: "Watch values, devices, peers and uploads live.",
        discussion:
            "Keys: 1 to 5 or Tab select the view; arrows, j, k, Page Up and Page Down scroll; p pauses; q quits.")

    @OptionGroup var daemon: DaemonOptions

    private enum View: String, CaseIterable {
        case values, devices, peers, uploads, status
    }

    func run() throws {
        guard isatty(STDIN_FILENO) == 1, isatty(STDOUT_FILENO) == 1 else {
            throw Failure(.usage, "covey top needs a terminal; scripts use covey status and covey latest")
        }
        _ = try daemon.client.get("/v1/version")
        FullScreen.enter()
        defer { FullScreen.leave() }
        var selected = 0
        var top = 0
        var isPaused = false
        var lines = [String]()
        var loaded: (view: Int, at: ContinuousClock.Instant)?
        while true {
            let (terminal, rows) = FullScreen.size
            if loaded.map({ $0.view != selected || !isPaused && .now - $0.at >= .milliseconds(900) }) ?? true {
                // It waits for a daemon that restarts.
                do { lines = try content(View.allCases[selected], terminal) } catch let failure as Failure {
                    lines = wrapped(printable(failure.message), to: terminal.width)
                }
                loaded = (selected, .now)
            }
            let page = max(1, rows - 4)
            top = max(0, min(top, lines.count - 3 - page))
            let tabs = View.allCases.enumerated().map {
                $0 == selected ? "[\($0 + 1) \($1.rawValue)]" : " \($0 + 1) \($1.rawValue) "
            }
            try FullScreen.draw(
                [tabs.joined() + (isPaused ? "  PAUSED" : "  p pause") + "  q quit"] + lines.prefix(3)
                    + lines.dropFirst(3 + top).prefix(page))
            guard let keys = FullScreen.keys() else { return }
            for key in keys {
                switch key {
                case "q": return
                case "1", "2", "3", "4", "5": (selected, top) = ((Int(key) ?? 1) - 1, 0)
                case "\t": (selected, top) = ((selected + 1) % View.allCases.count, 0)
                case "j", "[B": top += 1
                case "k", "[A": top -= 1
                case " ", "[6~": top += page
                case "[5~": top -= page
                case "p": isPaused.toggle()
                default: break
                }
            }
        }
    }

    /// The first three lines do not scroll.
    private func content(_ view: View, _ terminal: Terminal) throws -> [String] {
        let status = try daemon.client.status()
        let text = StatusText.lines(status, terminal, now: .now)
        let table: Table
        switch view {
        case .status: return text
        case .values:
            table = ListText.latest(
                try daemon.client.json("/v1/latest?history=\(Limits.historyValues)").elements, now: .now,
                labels: StateLabels(asking: daemon.client))
        case .devices: table = ListText.devices(try daemon.client.devices(), now: .now)
        case .peers: table = ListText.peers(status.peers)
        case .uploads: table = ListText.uploads(status.uploads)
        }
        let alarms = status.alarms.map { "ALARM " + printable($0.name) }
        return text.prefix(1) + [cut(alarms.joined(separator: "; "), to: terminal.width)] + table.lines(terminal)
    }
}
