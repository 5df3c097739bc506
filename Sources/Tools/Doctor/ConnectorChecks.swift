import APIDocuments
import Commissioning
import ConnectorKit
import MQTTLink
import Model
import TOMLConfiguration

// Runs the probes that the connectors have in their own folders.
extension Check {
    /// Limit for the devices of one driver, which are checked one after the other.
    private static let deviceLimit = 64

    /// One check for each driver in use. There are none if it is unknown whether a gateway uses the hardware.
    static func devices(of configuration: GatewayConfiguration, _ gateway: RunningGateway) -> [Check] {
        Dictionary(grouping: configuration.devices, by: \.source.name).sorted { $0.key < $1.key }.map {
            driver, devices in
            Check(driver) {
                var findings: [Finding] = []
                for device in devices.prefix(deviceLimit) {
                    guard let state = gateway.state(of: device.id) else { break }
                    findings += await device.source.probe(DriverProbe(check: "\(driver) \(device.id)", state: state))
                }
                return findings
            }
        }
    }

    static func uploads(of configuration: GatewayConfiguration, _ account: Account) -> [Check] {
        configuration.uploads.map { upload in
            let brokers = configuration.brokers.map { broker in
                var settings = broker.probe(clientID: probeClientID(), timeout: SinkProbe.timeout / 2)
                // Uploads go to the site's address, not to the broker of this board.
                settings.host = broker.siteAddress ?? settings.host
                return (broker.name, settings)
            }
            var probe = SinkProbe(
                check: "upload \(upload.name)", account: account, gateway: configuration.gateway.name,
                node: configuration.gateway.node ?? NodeID(high: 0, low: 0),
                brokers: Dictionary(uniqueKeysWithValues: brokers))
            probe.site = configuration.backendName
            probe.batch.tags = configuration.tags(of: upload)
            probe.batch.site = configuration.site?.name.map { ($0, []) }
            return Check(probe.check) { [probe] in await upload.target.probe(probe) }
        }
    }
}

extension RunningGateway {
    fileprivate func state(of device: String) -> DriverProbe.State? {
        switch self {
        case .stopped: return .stopped
        case .unknown: return nil
        case .running(let report):
            guard let part = report.devices.first(where: { $0.id == device }) else { return .absent }
            return part.state == "running" ? .running : .failing(part.lastError ?? part.state)
        }
    }
}
