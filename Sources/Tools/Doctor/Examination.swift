import Commissioning
package import ConnectorKit
import Gateway
import Glibc
import Posix
import Settings
package import TOMLConfiguration

/// Both limits together stay below the 15 s after which people press Ctrl-C.
private let gatewayLimit = Duration.seconds(2)
private let checkLimit = Duration.seconds(12)

/// Checks the machine and everything that the configuration at `path` names. Changes nothing. A process of root becomes
/// one of the gateway's user, as the checks send the secrets of the data directory to their servers.
package func examine(configuration path: String) async -> [Finding] {
    switch GatewayConfiguration.load(path: path, inspect: { ClusterFiles.inspect($0) }) {
    case .failure(let faults):
        let isHidden = access(path, R_OK) != 0 && errno == EACCES
        return faults.lines.map {
            Finding("configuration", .problem, $0, remedy: isHidden ? "sudo covey doctor \(path)" : nil)
        }
    case .success(let local):
        let site = SiteStore.resolution(of: local)
        let configuration = site.configuration
        FolderOwner.become(in: local.gateway.dataDirectory, groups: (try? DriverDropIn(configuration).groups) ?? [])
        var findings: [Finding] = []
        if !local.notes.contains(where: \.failsCheck) {
            findings.append(Finding("configuration", .ok, "\(path) has no errors"))
        }
        if let fault = site.fault {
            findings.append(Finding("site file", .problem, "the newest is not used: \(fault)"))
        } else if let faults = site.toleratedFaults {
            findings += faults.lines.map { Finding("site file", .problem, $0) }
        } else if let version = site.applied {
            findings.append(Finding("site file", .ok, "version \(version) fits this gateway"))
        }
        findings += configuration.notes.map {
            Finding("configuration", $0.failsCheck ? .problem : .warning, $0.text(path: path))
        }
        let gateway = await RunningGateway.find(at: configuration.api.socket, within: gatewayLimit)
        let account = Account.ofGateway(socket: configuration.api.socket, configuration: path)
        var checks = gateway.checksOfSite(at: configuration.api.socket)
        checks += MachineChecks(configuration: configuration, account: account).all
        checks.append(.files(in: configuration.gateway.dataDirectory))
        checks += Check.devices(of: configuration, gateway)
        checks += configuration.brokers.map { BrokerCheck(broker: $0, configuration: configuration).check }
        checks += Check.uploads(of: configuration, account)
        let limits = StatedLimits(configuration: configuration, brokers: gateway.brokers).findings
        checks.append(Check("limits") { limits })
        checks += Check.notifiers(of: configuration) + [.certificates(of: configuration)]
        checks += PauseCheck.checks(of: configuration, gateway)
        checks += AddressCheck(configuration: configuration).all
        checks += PeerCheck(configuration: configuration, gateway: gateway).all
        findings += gateway.findings(configuration: path) + (await Check.runAll(checks, within: checkLimit))
        guard path == ServiceCommand.configuration else { return findings }
        return findings + DriverDropIn.findings(configuration) + WritablePaths.findings()
    }
}

/// Returns a finding for each file of the configuration at `path` that the gateway's user cannot read.
package func unreadableFiles(of configuration: GatewayConfiguration, at path: String) -> [Finding] {
    let account = Account.ofGateway(socket: configuration.api.socket, configuration: path)
    // The loader has read them with this process's rights.
    guard account.user != geteuid() else { return [] }
    return MachineChecks(configuration: configuration, account: account).unreadableFiles
}
