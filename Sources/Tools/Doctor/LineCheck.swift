import Commissioning
import Devices
import GPIOLines
import Gateway
import GatewayRuntime
import Model
package import TOMLConfiguration

/// Checks the GPIO lines of the configuration.
package enum LineCheck {
    /// Limit for the lines that are checked one after the other.
    private static let maxLines = 64
    /// The first level comes at once.
    private static let timeout = Duration.milliseconds(150)

    package static func all(_ configuration: GatewayConfiguration, _ gateway: RunningGateway) -> [Check] {
        let lines = configuration.devices.compactMap { device -> (id: String, settings: GPIOSettings)? in
            guard case .gpio(let source) = device.source else { return nil }
            return (device.id, source.settings)
        }
        guard !lines.isEmpty else { return [] }
        return [
            Check("gpio") {
                var findings: [Finding] = []
                for (id, settings) in lines.prefix(maxLines) {
                    let name = "gpio \(id)"
                    switch gateway {
                    case .running(let report):
                        findings.append(finding(name, report.devices.first { $0.name == id }))
                    case .stopped: findings.append(await finding(name, settings))
                    case .unknown: break
                    }
                }
                return findings
            }
        ]
    }

    /// The gateway has requested the line, so nobody else can.
    private static func finding(_ name: String, _ device: RunningGateway.Part?) -> Finding {
        guard let device else {
            return Finding(name, .warning, "the gateway does not read it yet", remedy: "sudo systemctl reload covey")
        }
        return device.state == "running"
            ? Finding(name, .ok, "the gateway reads it") : Finding(name, .problem, device.error ?? device.state)
    }

    /// Requests the line for a moment, as the gateway will.
    private static func finding(_ name: String, _ settings: GPIOSettings) async -> Finding {
        do {
            let sample = try await LineProbe.value(of: settings, within: timeout)
            return Finding(
                name, .ok,
                sample.map { "\($0.metric) \(String(decoding: $0.value.plainText, as: UTF8.self))" } ?? "it can be read"
            )
        } catch {
            return Finding(name, .problem, "\(error)")
        }
    }
}
