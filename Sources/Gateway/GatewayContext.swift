import Environment
import HTTPSinks
import MQTTLink
import TOMLConfiguration

/// The parts of a running gateway that its sinks, rules and notifiers use.
struct GatewayContext: Sendable {
    let configuration: GatewayConfiguration
    let transport: HTTPTransport
    let publishers: [String: PublishLink]
    let gateway: GatewayActor
    let directory: DeviceDirectory
    let clock: any Environment.Clock
    let events: @Sendable (String) -> @Sendable (LinkEvent) -> Void
}
