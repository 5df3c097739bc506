package import ConnectorKit
import Posix

/// Checks the setting `ReadWritePaths=` of `covey.service`. systemd refuses to start the service while such a path is
/// missing, unless the path begins with a dash.
package enum WritablePaths {
    private static let key: String = "ReadWritePaths"

    /// Returns a warning for each path whose absence would prevent the start.
    ///
    /// - Parameter folder: The folder of the administrator's units and drop-ins.
    package static func findings(in folder: String = "/etc/systemd/system") -> [Finding] {
        let dropIns = folder + "/covey.service.d"
        let files: [String] =
            [folder + "/covey.service"]
            + File.names(in: dropIns).filter { $0.hasSuffix(".conf") }.map { "\(dropIns)/\($0)" }
        var findings: [Finding] = []
        for file in files {
            for paths in assignments(in: (try? File.readText(file, limit: 1 << 16)) ?? "") {
                // An empty assignment resets the list.
                if paths.isEmpty { findings = [] }
                findings += paths.filter(isRequired).map { path in
                    Finding(
                        "sandbox", .warning, "if \(path) is missing, the service does not start, and sends no alarms",
                        remedy: "write \(key)=-\(path) in \(file), and run sudo systemctl daemon-reload")
                }
            }
        }
        return findings
    }

    /// Returns the paths of each line that has the key.
    private static func assignments(in text: String) -> [[Substring]] {
        text.replacing("\\\n", with: " ").split(whereSeparator: \.isNewline).compactMap { line in
            let sides = line.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard sides.count == 2, sides[0].filter({ !$0.isWhitespace }) == key else { return nil }
            return sides[1].split { $0.isWhitespace || $0 == "\"" }
        }
    }

    /// systemd creates the service's own folder before each start.
    private static func isRequired(_ path: Substring) -> Bool { path.hasPrefix("/") && path != "/var/lib/covey" }
}
