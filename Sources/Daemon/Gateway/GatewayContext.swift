import Environment
import HTTPSinks
import MQTTLink
import TOMLConfiguration

/// The parts of a running gateway that its sinks, rules and notifiers use. A class, as many of them keep it.
final class GatewayContext: Sendable {
    let configuration: GatewayConfiguration
    let transport: HTTPTransport
    let publishers: [String: PublishLink]
    let gateway: GatewayActor
    let directory: DeviceDirectory
    let clock: any Environment.Clock
    let events: @Sendable (String) -> @Sendable (LinkEvent) -> Void

    init(
        configuration: GatewayConfiguration, transport: HTTPTransport, publishers: [String: PublishLink],
        gateway: GatewayActor, directory: DeviceDirectory, clock: any Environment.Clock,
        events: @escaping @Sendable (String) -> @Sendable (LinkEvent) -> Void
    ) {
        self.configuration = configuration
        self.transport = transport
        self.publishers = publishers
        self.gateway = gateway
        self.directory = directory
        self.clock = clock
        self.events = events
    }
}
