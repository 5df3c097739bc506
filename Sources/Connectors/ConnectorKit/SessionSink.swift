package import Catalogue
package import MQTTLink
package import Model
package import Uploads

/// A sink with a connection and a last will of its own. It describes this gateway to its receiver, and does so again
/// on each new connection.
package protocol SessionSink: Sink {
    /// Keeps the connection until the task is cancelled.
    func run(heartbeat: @escaping @Sendable () -> Void) async throws
}

/// What a ``SessionSink`` needs of its gateway.
package struct SessionContext: Sendable {
    /// Returns the current reading of these series, or of all that the sink gets. `skipsOutdated` leaves out series of
    /// shared devices of which a peer has a newer reading.
    package typealias Latest = @Sendable (Set<Series>?, _ skipsOutdated: Bool) async -> [NativeBatch.Item]

    /// Returns those of these newest readings' series that are overdue. `countsPeers`: a device lives while a peer
    /// reads it.
    package typealias Silent = @Sendable ([NativeBatch.Item], _ countsPeers: Bool) async -> Set<Series>

    package struct Traits: Sendable {
        /// `true` if another gateway may have published newer values than this one knows.
        package let hasPeers: Bool
        /// Returns the catalogue's entry of a series.
        package var meaning: @Sendable (Series, _ isNumber: Bool) -> SeriesMeaning = {
            SeriesMeaning(of: $0, isNumber: $1)
        }

        /// Returns what people have called devices and their metrics.
        package var names: @Sendable () -> [DeviceID: Catalogue.Names] = { [:] }
        /// Also returns the name that a device has inherited.
        package var deviceName: @Sendable (DeviceID) -> String? = { _ in nil }

        package init(hasPeers: Bool = false) { self.hasPeers = hasPeers }
    }

    package struct Peers: Sendable {
        /// Brings ``SessionContext/latest`` up to date, unless peers send their readings to this session anyway.
        package var refresh: @Sendable () async -> Void = {}
        /// Asks all other gateways, and returns `true` if none can have a newer reading than ``SessionContext/latest``.
        package var confirm: @Sendable () async -> Bool = { false }
        /// Returns the public names of the gateways that are dead or have left.
        package var absent: @Sendable () async -> [String] = { [] }

        package init() {}
    }

    package var peers = Peers()
    /// Returns the series whose newest value has ended, as by a last will or a failed probe.
    package var ended: @Sendable () async -> Set<Series> = { [] }
    /// Returns `true` for a device that has recently given way to others, so that its retained topics must go.
    package var wasEvicted: @Sendable (DeviceID) -> Bool = { _ in false }
    /// Returns nothing unless the broker accepts commands.
    package var controls: @Sendable () async -> [RemoteControl] = { [] }
    package let gateway: String
    /// The gateway's name in topics and ids. It has that of the site if other sites use the broker.
    package var publicName: String
    /// The name of the site, if other sites use the broker.
    package var site: String?

    package let broker: BrokerSettings
    package let events: @Sendable (LinkEvent) -> Void
    package let now: @Sendable () -> UnixTime
    /// `true` for a device that any gateway may read.
    package let isShared: @Sendable (DeviceID) -> Bool
    /// `true` for a shared device whose ids still have the gateway's name, as they had before there was a site.
    package var keepsGatewayName: @Sendable (DeviceID) -> Bool = { _ in false }
    package let traits: Traits
    private let silent: Silent
    package let latest: Latest

    package init(
        gateway: String, broker: BrokerSettings, events: @escaping @Sendable (LinkEvent) -> Void,
        now: @escaping @Sendable () -> UnixTime, isShared: @escaping @Sendable (DeviceID) -> Bool,
        traits: Traits = Traits(), silent: @escaping Silent = { _, _ in [] }, latest: @escaping Latest
    ) {
        self.gateway = gateway
        publicName = gateway
        self.broker = broker
        self.events = events
        self.now = now
        self.isShared = isShared
        self.traits = traits
        self.silent = silent
        self.latest = latest
    }

    /// The newest readings of the series that exist and are not overdue.
    package func living(countsPeers: Bool) async -> [NativeBatch.Item] {
        let items = await latest(nil, false)
        let silent = await silent(items, countsPeers)
        return silent.isEmpty ? items : items.filter { !silent.contains($0.series) }
    }

    /// Calls `check` until the task is cancelled: each second, or less often if that would take over a twentieth of the
    /// time.
    package static func watch(_ check: () async -> Void) async throws {
        var spent = Duration.zero
        while true {
            try await Task.sleep(for: min(max(.seconds(1), spent * 20), .seconds(30)))
            spent = await ContinuousClock().measure(check)
        }
    }
}
