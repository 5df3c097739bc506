import APIDocuments
import Console
import Model
import Posix

/// The text of `covey site status`.
struct SiteText {
    let site: SiteDocument

    var newest: String? { site.versions.first?.version }
    var hasPeer: Bool { site.gateways.count { $0.state != .away } > 1 }
    var holders: [String] { site.addressHolders.map(printable) }
    /// `true` if the board leaves the address alone until it receives a packet.
    var awaitsPacket: Bool { holders.isEmpty && site.addressAwaitsPacket }

    /// The living gateways that could use the newest version, and do not.
    var lagging: [String] {
        site.gateways.filter { $0.state == .alive && $0.version != newest }.map { printable($0.name) }
    }

    /// `true` once each living gateway uses the version or refuses it, or a later one has replaced it.
    func hasAnswered(to version: String) -> Bool {
        newest != version
            || site.gateways.allSatisfy { gateway in
                // Peers announce a fault as a text only, which names the version.
                gateway.state != .alive || gateway.version == version
                    || gateway.fault?.contains("site file \(version)") == true
            }
    }

    func lines(_ terminal: Terminal) -> [String] {
        guard site.isSite || !site.versions.isEmpty else {
            return wrapped(
                "This gateway is in no site. sudo covey invite makes a single board one, "
                    + "and sudo covey site apply FILE a cluster.",
                to: terminal.width)
        }
        var lines = wrapped(heading, to: terminal.width)
        for table in [gateways, duties, history] where !table.rows.isEmpty { lines += [""] + table.lines(terminal) }
        return lines
    }

    private var heading: String {
        let name = site.name.map { "site " + printable($0) } ?? "site without a name"
        guard let address = site.address else { return name }
        let since =
            site.addressMovedAt.map { " (seen there \(LocalTime.ago($0, now: wallTime)))" }
            ?? ""
        return "\(name), address \(address) at "
            + (holders.isEmpty ? "no gateway" : holders.joined(separator: " and ") + since)
    }

    private var wallTime: UnixTime { SystemClock(trust: .always).timestamp.wall }

    var gateways: Table {
        var table = Table([.left("GATEWAY", least: 10), .left("STATE"), .left("SITE FILE")])
        for member in site.gateways {
            table.rows.append([Cell(member.name), Cell(member.state.rawValue), Cell(member.version ?? "–")])
            if member.state == .away, member.version != newest {
                table.note("it gets the newest when it returns", .dim)
            } else {
                table.note(member.fault)
            }
        }
        return table
    }

    private var duties: Table {
        var table = Table([.left("DUTY", least: 12), .left("DONE BY", least: 10)])
        for duty in site.duties {
            let holders = duty.holders
            table.rows.append([
                Cell(duty.name), Cell(holders.isEmpty ? "nobody yet" : holders.joined(separator: ", ")),
            ])
        }
        return table
    }

    private var history: Table {
        var table = Table([.left("VERSION"), .left("APPLIED"), .left("ON", least: 10)])
        for version in site.versions {
            let time = LocalTime.ago(version.time, now: wallTime)
            table.rows.append([Cell(version.version), Cell(time), Cell(version.author)])
            if version.isSetAside {
                table.note("set aside: the newest was applied without knowing it")
            }
        }
        return table
    }
}
