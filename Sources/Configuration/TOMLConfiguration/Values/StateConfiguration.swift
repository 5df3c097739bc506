import Outputs

/// One `[[state]]`: a bucket of shared state.
package struct StateConfiguration: Hashable, Sendable {
    /// The bucket in which gateways claim the commands of devices that several of them reach.
    package static let claimsBucket = "commands"

    package var name: String
    package var model: Consistency
    package var store: Store
    /// The gateways that create a linearizable bucket; empty for the default.
    package var voters: [String]

    /// Raw values are the words of the configuration.
    package enum Consistency: String, Hashable, Sendable, CaseIterable {
        case eventual, causal, linearizable
    }

    /// Raw values are the words of the configuration.
    package enum Store: String, Hashable, Sendable, CaseIterable {
        case disk, memory
    }
}

extension DeviceConfiguration {
    package var acceptsCommands: Bool {
        switch source {
        case .output: true
        case .mqtt(let mqtt): mqtt.commands != nil
        case .gpio, .simulated, .local: false
        }
    }
}

extension GatewayConfiguration {
    /// `true` if other gateways may send commands to this device too.
    package func isShared(_ device: DeviceConfiguration) -> Bool {
        guard cluster != nil, case .mqtt(let source) = device.source, let commands = source.commands else {
            return false
        }
        return !commands.isExclusive
    }

    /// `true` if the gateway uses the topics of shared state and commands at this broker.
    package func hasControlTopics(at broker: BrokerConfiguration) -> Bool {
        broker.control ?? (broker.publish && (!buckets.isEmpty || devices.contains(where: \.acceptsCommands)))
    }

    /// The socket of the output service. systemd removes the gateway's own folder when the gateway stops.
    package var outputsSocket: String {
        api.socket.hasPrefix("/run/covey/") ? "/run/covey-outputs/outputs.sock" : api.socket + ".outputs"
    }
}
