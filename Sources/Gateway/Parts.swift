import Devices
import Environment
package import GPIODriver
package import HTTPSinks
package import LocalSinks
import Model
package import MQTTLink
package import OutputService
import Posix
import Sinks
package import TOMLConfiguration

// Converts the configuration into the settings of the parts on the lower layers, which do not depend on the configuration.

extension DeviceConfiguration.GPIOSource {
    var driver: GPIODriver { GPIODriver(settings) }

    package var settings: GPIOSettings {
        let mode: GPIOSettings.Mode =
            switch self.mode {
            case .level: .level
            case .count: .count
            case .frequency: .frequency
            }
        let edge: GPIOSettings.Edge =
            switch self.edge {
            case .rising: .rising
            case .falling: .falling
            case .both: .both
            case .none: .none
            }
        let bias: GPIOSettings.Bias =
            switch self.bias {
            case .asIs: .asIs
            case .disabled: .disabled
            case .pullUp: .pullUp
            case .pullDown: .pullDown
            }
        return GPIOSettings(
            chip: chip, line: line.settings, mode: mode, edge: edge, bias: bias, activeLow: activeLow,
            debounce: debounce,
            interval: interval)
    }
}

extension DeviceConfiguration.Line {
    fileprivate var settings: GPIOSettings.Line {
        switch self {
        case .number(let number): .number(UInt32(number))
        case .name(let name): .name(name)
        }
    }
}

extension GatewayConfiguration {
    package var outputs: [OutputSettings] {
        devices.compactMap { device in
            guard case .output(let pin, let rules) = device.source else { return nil }
            return OutputSettings(
                name: device.id, line: GPIOSettings(chip: pin.chip, line: pin.line.settings, activeLow: pin.activeLow),
                rules: rules)
        }
    }
}

extension BrokerConfiguration {
    /// - Parameter window: How long a message may wait for its commit: the shortest time of the broker's devices.
    package func settings(commitWindow window: Duration, publishes: Bool = false) -> BrokerSettings {
        var settings = BrokerSettings(
            name: name, host: address.host, port: address.port,
            tls: tls, clientID: publishes ? publishClientID : clientID)
        settings.alpn = alpn
        settings.username = username
        settings.passwordFile = passwordFile
        settings.keepAlive = keepAlive
        settings.sessionExpiry = sessionExpiry
        settings.receiveMaximum = receiveMaximum
        settings.silentAlarm = silentAlarm
        settings.commitWindow = window
        settings.version = version
        return settings
    }
}

extension UploadConfiguration.HTTPTarget {
    package var settings: HTTPSinkConfiguration {
        var settings = HTTPSinkConfiguration(url: url)
        settings.headers = headers.map { .init(name: $0.name, value: $0.value) }
        settings.tokenFile = tokenFile
        settings.caFile = tls.caFile
        settings.certFile = tls.certFile
        settings.keyFile = tls.keyFile
        settings.proxy = proxy?.url
        settings.proxyUsername = proxy?.username
        settings.proxyPasswordFile = proxy?.passwordFile
        settings.timeout = timeout
        settings.gzip = gzip
        settings.confirmation = confirm.map { $0 == "echo" ? .echo : .text($0) }
        return settings
    }
}

extension UploadConfiguration {
    func makeSink(gateway: String, transport: HTTPTransport, publishers: [String: PublishLink]) throws(GatewayError)
        -> any Sink
    {
        do {
            switch target {
            case .http(let target):
                return try HTTPSink(target.settings, transport: transport)
            case .mqtt(let target):
                guard let link = publishers[target.broker] else {
                    throw GatewayError.part("upload \(name)", "there is no broker \(target.broker)")
                }
                return try MQTTSink(topic: target.topic) { topic, payload in
                    await link.publish(topic: topic, payload: payload).result(
                        of: topic, needsSubscriber: target.needsSubscriber)
                }
            case .file(let target): return FileSink(path: target.path, rotateAt: target.rotateAt)
            }
        } catch let error as GatewayError {
            throw error
        } catch {
            throw .part("upload \(name)", "\(error)")
        }
    }
}

extension PublishOutcome {
    /// A batch counts as uploaded only if somebody received it, unless the broker itself processes the messages.
    package func result(of topic: String, needsSubscriber: Bool) -> Result<Void, PublishFailure> {
        switch self {
        case .acknowledged: .success(())
        case .noSubscriber:
            needsSubscriber
                ? .failure(
                    PublishFailure(
                        "no subscriber for \(topic), the broker discards the batch: start the receiver, or set "
                            + "require_subscriber = false if the broker itself processes the messages"))
                : .success(())
        case .tooLarge(let reason): .failure(PublishFailure(reason, isTooLarge: true))
        case .refused(let reason): .failure(PublishFailure("the broker refused it: \(reason)"))
        case .queueFull: .failure(PublishFailure("too many messages wait for the broker already"))
        case .timedOut: .failure(PublishFailure("no acknowledgement came in time"))
        case .disconnected(let reason): .failure(PublishFailure("not connected: \(reason)"))
        case .cancelled: .failure(PublishFailure("stopped"))
        }
    }
}

extension IdentityConfiguration.ClockTrust {
    var rule: Posix.ClockTrust {
        switch self {
        case .auto: .auto
        case .always: .always
        case .ntp: .ntp
        }
    }
}
