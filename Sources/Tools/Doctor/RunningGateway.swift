import APIDocuments
import Commissioning
import ConnectorKit
import Console
import APIClient
import GatewaySetup
import Glibc
import Model

/// The gateway that uses a configuration.
enum RunningGateway: Sendable {
    struct Report: Sendable {
        let version: String
        let conditions: [Condition]
        let devices: [DeviceDocument]
        let peers: [PeerDocument]
        /// Empty for a version without sites.
        let site: SiteDocument
        let brokers: [BrokerDocument]
    }

    case running(Report)
    case stopped
    /// It may run, but does not answer this user.
    case unknown(String)

    /// Asks at the socket of the configuration.
    static func find(at socket: String, within limit: Duration) async -> RunningGateway {
        let answer = await bounded(limit) { () -> RunningGateway in
            let client = DaemonClient(path: socket, timeout: limit)
            do {
                let status = try client.status()
                return .running(
                    Report(
                        version: status.version,
                        conditions: status.conditions,
                        devices: try client.devices(),
                        peers: try client.peers(),
                        site: (try? client.site()) ?? SiteDocument(), brokers: status.brokers))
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

    /// Empty unless it runs.
    var brokers: [BrokerDocument] { if case .running(let report) = self { report.brokers } else { [] } }

    /// Asks every gateway of a site what only it does. A peer may take seconds, so this is a check of its own.
    func checksOfSite(at socket: String) -> [Check] {
        guard case .running(let report) = self, report.site.isSite else { return [] }
        let check = Check("survival") {
            do {
                return LocalEntries(try DaemonClient(path: socket).document("/v1/gateways")).findings
            } catch {
                return [Finding("survival", .warning, "it is not known what each board does alone: \(error)")]
            }
        }
        return [check]
    }

    /// `true` if its lines and ports are not in use by itself.
    var isStopped: Bool { if case .stopped = self { true } else { false } }

    private static func finding(of condition: Condition, isConsequence: Bool = false) -> Finding {
        let isProblem = condition.severity > .warning || condition.code == ConditionKind.clientsRefused.code
        if isConsequence {
            return Finding("gateway", isProblem ? .problem : .warning, "as a result: " + condition.text)
        }
        return Finding(
            "gateway", isProblem ? .problem : .warning,
            condition.text,
            remedy: condition.remedy.isEmpty ? nil : condition.remedy)
    }

    func findings(configuration path: String) -> [Finding] {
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
            for group in report.conditions.groups {
                findings +=
                    [Self.finding(of: group.cause)]
                    + group.consequences.map { Self.finding(of: $0, isConsequence: true) }
            }
            if findings.isEmpty { findings = [Finding("gateway", .ok, "covey \(report.version) runs without faults")] }
            return findings + Survival(site: report.site, conditions: report.conditions).findings
        }
    }
}
