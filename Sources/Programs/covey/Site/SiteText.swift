import Console
import Model
import Posix

/// The text of `covey site status`.
struct SiteText {
    /// The answer of `/v1/site`.
    let site: JSONValue

    private var members: [JSONValue] { site["gateways"]?.elements ?? [] }
    private var versions: [JSONValue] { site["versions"]?.elements ?? [] }
    var newest: String? { versions.first?["version"]?.string }
    var hasPeer: Bool { members.count { $0.text("state") != "away" } > 1 }
    var holders: [String] { names(site["address_holders"]) }
    /// `true` if the board leaves the address alone until it receives a packet.
    var awaitsPacket: Bool { holders.isEmpty && site["address_awaits_packet"] == .flag(true) }

    /// The living gateways that could use the newest version, and do not.
    var lagging: [String] {
        members.filter { $0.text("state") == "alive" && $0["version"]?.string != newest }.map {
            printable($0.text("name"))
        }
    }

    /// `true` once each living gateway uses the version or refuses it, or a later one has replaced it.
    func hasAnswered(to version: String) -> Bool {
        newest != version
            || members.allSatisfy { member in
                member.text("state") != "alive" || member.text("version") == version
                    || member["fault"]?.string?.contains("site file \(version)") ?? false
            }
    }

    private func names(_ list: JSONValue?) -> [String] { (list?.elements ?? []).map { printable($0.plain) } }

    func lines(_ terminal: Terminal) -> [String] {
        guard site["is_site"] == .flag(true) || !versions.isEmpty else {
            return wrapped(
                "This gateway is in no site: sudo covey site apply FILE gives its cluster one configuration.",
                to: terminal.width)
        }
        var lines = wrapped(heading, to: terminal.width)
        for table in [gateways, duties, history] where !table.rows.isEmpty { lines += [""] + table.lines(terminal) }
        return lines
    }

    private var heading: String {
        let name = site["name"]?.string.map { "site " + printable($0) } ?? "site without a name"
        guard let address = site["address"]?.string else { return name }
        let since =
            site["address_moved_t"]?.integer.map { " (seen there \(LocalTime.ago(UnixTime($0), now: wallTime)))" }
            ?? ""
        return "\(name), address \(address) at "
            + (holders.isEmpty ? "no gateway" : holders.joined(separator: " and ") + since)
    }

    private var wallTime: UnixTime { SystemClock(trust: .always).stamp.wall }

    var gateways: Table {
        var table = Table([.left("GATEWAY", least: 10), .left("STATE"), .left("SITE FILE")])
        for member in members {
            let state = member.text("state")
            table.rows.append([Cell(member.text("name")), Cell(state), Cell(member["version"]?.string ?? "–")])
            switch state {
            case "outside":
                table.note(
                    "its Covey is too old for the site file, duties, the address and the site's name. It still copies and uploads readings"
                )
            case "away" where member["version"]?.string != newest:
                table.note("it gets the newest when it returns", .dim)
            default: table.note(member["fault"]?.string)
            }
        }
        return table
    }

    private var duties: Table {
        var table = Table([.left("DUTY", least: 12), .left("DONE BY", least: 10)])
        for duty in site["duties"]?.elements ?? [] {
            let holders = names(duty["holders"])
            table.rows.append([
                Cell(duty.text("name")), Cell(holders.isEmpty ? "nobody yet" : holders.joined(separator: ", ")),
            ])
        }
        return table
    }

    private var history: Table {
        var table = Table([.left("VERSION"), .left("APPLIED"), .left("ON", least: 10)])
        for version in versions {
            let time = LocalTime.ago(UnixTime(version["t"]?.integer ?? 0), now: wallTime)
            table.rows.append([Cell(version.text("version")), Cell(time), Cell(version.text("author"))])
            if version["set_aside"] == .flag(true) {
                table.note("set aside: the newest was applied without knowing it")
            }
        }
        return table
    }
}
