package import Commissioning
import Console
import ControlClient
import GatewaySetup
import Glibc
import Model

/// The gateway that uses a configuration.
package enum RunningGateway: Sendable {
    /// A device or a peer.
    struct Part: Sendable {
        let name: String
        let state: String
        let error: String?

        init(_ json: JSONValue) {
            name = json["id"]?.string ?? json["name"]?.string ?? json["node"]?.string ?? "–"
            state = json["state"]?.string ?? "–"
            error = json["last_error"]?.string
        }
    }

    package struct Report: Sendable {
        let version: String
        let hasFailed: Bool
        /// Faults, a sentence each.
        let reasons: [String]
        /// Possible faults.
        let warnings: [String]
        let devices: [Part]
        let peers: [Part]
    }

    case running(Report)
    case stopped
    /// It may run, but does not answer this user.
    case unknown(String)

    /// Asks at the socket of the configuration.
    package static func find(at socket: String, within limit: Duration) async -> RunningGateway {
        let client = DaemonClient(path: socket, timeout: limit)
        let answer = await bounded(limit) { () -> RunningGateway in
            do {
                let status = try client.document("/v1/status")
                return .running(
                    Report(
                        version: status["version"]?.string ?? programVersion,
                        hasFailed: status["health"]?.string == "failed",
                        reasons: (status["reasons"]?.elements ?? []).map(\.plain),
                        warnings: status.brokerWarnings,
                        devices: try client.document("/v1/devices").elements.map(Part.init),
                        peers: try client.document("/v1/peers").elements.map(Part.init)))
            } catch {
                return isUnused(socket) ? .stopped : .unknown((error as? Failure)?.message ?? "\(error)")
            }
        }
        return answer ?? .unknown("it does not answer within \(limit.text): sudo systemctl restart covey")
    }

    /// `true` if no program listens at the socket.
    private static func isUnused(_ socket: String) -> Bool {
        do {
            _ = try SocketConnection(path: socket, timeout: .zero)
            return false
        } catch {
            guard case .refused(let number) = error else { return false }
            return [ENOENT, ENOTDIR, ECONNREFUSED].contains(number)
        }
    }

    /// `true` if its lines and ports are not in use by itself.
    var isStopped: Bool { if case .stopped = self { true } else { false } }

    package func findings(configuration path: String) -> [Finding] {
        switch self {
        case .stopped:
            let start = ServiceCommand.start(path)
            return [Finding("gateway", .warning, "it does not run", remedy: start)]
        case .unknown(let message): return [Finding("gateway", .problem, message)]
        case .running(let report):
            var findings: [Finding] = []
            if report.version != programVersion {
                findings.append(
                    Finding(
                        "version", .warning, "covey \(programVersion) is installed, and \(report.version) runs",
                        remedy: "sudo systemctl restart covey"))
            }
            findings += report.reasons.map { Finding("gateway", report.hasFailed ? .problem : .warning, $0) }
            findings += report.warnings.map { Finding("gateway", .warning, $0) }
            return findings.isEmpty
                ? [Finding("gateway", .ok, "covey \(report.version) runs without faults")] : findings
        }
    }
}
