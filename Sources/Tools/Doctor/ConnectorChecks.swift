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
            let probe = configuration.probe(of: upload, account: account, clientID: probeClientID())
            return Check(probe.check) { await upload.target.probe(probe) }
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
