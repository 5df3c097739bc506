import Environment
import GatewayLog
import GatewaySetup
import HTTPClient
import Logging
import Model
import TOMLConfiguration

/// What all features share: the gateway's identity, its configuration, its core, and the names and meanings of its
/// series. It has no feature's tasks or files. A class, as all of them keep it.
final class GatewayContext: Sendable {
    let node: NodeID
    let live: LiveConfiguration
    let core: GatewayActor
    let directory: DeviceDirectory
    let names: SiteNames
    let sharedCatalogue: SharedCatalogue
    let channels: PeerChannels
    let calls: PeerCalls
    let buckets: BuiltInBuckets
    let peerValues: PeerValues
    let valueTable: ValueTable = ValueTable()
    let relayStates = RelayStates()
    let pageAddress = PageAddress()
    let transport: HTTPTransport
    let publishers: Publishers
    let uploads = UploadActivities()
    let evictedDevices = EvictedDevices()
    let clock: any Environment.Clock
    let startedAt: MonotonicInstant
    let log: LimitedLog

    init(
        node: NodeID, live: LiveConfiguration, core: GatewayActor, directory: DeviceDirectory, names: SiteNames,
        publishers: Publishers, channels: PeerChannels, buckets: BuiltInBuckets, clock: any Environment.Clock,
        log: LimitedLog
    ) {
        self.node = node
        self.live = live
        self.core = core
        self.directory = directory
        self.names = names
        sharedCatalogue = SharedCatalogue(gateway: names.gateway)
        self.channels = channels
        calls = PeerCalls(link: channels)
        self.buckets = buckets
        peerValues = PeerValues(name: names.gateway, gateway: core, clock: clock)
        peerValues.connect { [calls] in try? await calls.ask($0, .newestValues($1)).get() }
        transport = HTTPTransport()
        self.publishers = publishers
        self.clock = clock
        startedAt = clock.now
        self.log = log
    }

    var name: String { names.gateway }
    var logger: Logger { log.logger }

    /// The configuration in effect.
    var configuration: GatewayConfiguration { live.current }
}
