package import Environment
package import HTTPClient
package import MQTTLink
package import TOMLConfiguration

/// The parts of a running gateway that its sinks, rules and notifiers use. A class, as many of them keep it.
package final class GatewayContext: Sendable {
    package let configuration: GatewayConfiguration
    package let transport: HTTPTransport
    package let publishers: [String: PublishLink]
    package let gateway: GatewayActor
    package let directory: DeviceDirectory
    package let clock: any Environment.Clock
    package let events: @Sendable (String) -> @Sendable (LinkEvent) -> Void

    package init(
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
