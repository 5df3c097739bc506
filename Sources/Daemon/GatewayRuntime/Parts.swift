import Devices
import Environment
package import GPIOLines
package import HTTPClient
package import MQTTLink
import Model
package import OutputService
package import Posix
package import TOMLConfiguration
import Uploads

// Converts the configuration into the settings of the parts on the lower layers, which do not depend on the configuration.

extension DeviceConfiguration.GPIOSource {
    package var driver: GPIODriver { GPIODriver(settings) }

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

    /// For a further connection, which needs a client id of its own.
    package func settings(clientSuffix: String) -> BrokerSettings {
        var settings = settings(commitWindow: .zero)
        settings.clientID += "-" + clientSuffix
        return settings
    }
}

extension UploadConfiguration.HTTPTarget {
    package var settings: HTTPSinkConfiguration {
        var settings = HTTPSinkConfiguration(url: url)
        settings.headers = headers.map { .init(name: $0.name, value: $0.value) }
        settings.tokenFile = tokenFile
        settings.username = username
        settings.passwordFile = passwordFile
        settings.format = kind == .influx ? .influx : kind == .prometheus ? .prometheus : .batch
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

extension IdentityConfiguration.ClockTrust {
    package var rule: Posix.ClockTrust {
        switch self {
        case .auto: .auto
        case .always: .always
        case .ntp: .ntp
        }
    }
}
