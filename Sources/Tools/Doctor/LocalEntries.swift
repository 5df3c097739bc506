package import APIDocuments
package import ConnectorKit
import Console

/// Says what the failure of each board of a site would stop.
package struct LocalEntries {
    private static let check: String = "survival"
    /// Further entries are only counted.
    private static let listLimit: Int = 12

    private let gateways: [GatewayDocument]

    /// - Parameter gateways: The answer of `/v1/gateways`.
    package init(_ gateways: [GatewayDocument]) { self.gateways = gateways }

    package var findings: [Finding] { gateways.flatMap(findings) }

    private func findings(of gateway: GatewayDocument) -> [Finding] {
        let name = gateway.name
        guard let entries = gateway.localEntries else {
            // A gateway that is away has a finding of its own.
            guard gateway.state == .alive else { return [] }
            let cause =
                gateway.hasAnswered ? "it has no site file" : "it does not answer"
            return [Finding(Self.check, .warning, "it is not known what only \(name) does, as \(cause)")]
        }
        // A broker does nothing by itself.
        let own = entries.filter { $0.section != "broker" && !isOnAnother($0, than: name) }
        let wired = own.filter { $0.staysBecause != nil }
        let movable = own.filter { $0.staysBecause == nil }
        var findings: [Finding] = []
        if !movable.isEmpty {
            findings.append(
                Finding(
                    Self.check, .warning, "if \(name) fails, these stop, as only it has them: \(Self.list(movable))",
                    remedy: "sudo covey site move" + (gateway.isSelf ? "" : " on \(name)")))
        }
        if !wired.isEmpty {
            findings.append(
                Finding(Self.check, .ok, "if \(name) fails, these stop, as they need its board: \(Self.list(wired))"))
        }
        return findings
    }

    /// Returns `true` if another gateway would do the entry's work. Two boards' own devices or files of one name are
    /// different things, whereas rules and notifiers of one name are one duty.
    private func isOnAnother(_ entry: LocalEntryDocument, than name: String) -> Bool {
        let isOfBoard = entry.staysBecause != nil && ["device", "upload", "control"].contains(entry.section)
        return !isOfBoard
            && gateways.contains { other in
                other.name != name
                    && other.localEntries?.contains { $0.section == entry.section && $0.name == entry.name } == true
            }
    }

    private static func list(_ entries: [LocalEntryDocument]) -> String {
        // Alarms and notifiers matter most, and a board may have hundreds of devices.
        let sorted =
            entries.filter { $0.section != "device" } + entries.filter { $0.section == "device" }
        let names = sorted.prefix(listLimit).map { printable("\($0.section) \($0.name)") }
        return names.joined(separator: ", ") + (sorted.count > listLimit ? " and \(sorted.count - listLimit) more" : "")
    }
}
