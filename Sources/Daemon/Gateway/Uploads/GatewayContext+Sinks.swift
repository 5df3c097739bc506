import Catalogue
import ConnectorKit
import Devices
import Environment
import GatewayCore
import GatewaySetup
import HTTPClient
import MQTTLink
import Model
import RingLog
import Rules
import Sinks
import TOMLConfiguration
import Uploads

extension GatewayContext {
    /// The parts for sinks without a session, and for notifiers.
    var sinkContext: SinkContext {
        var context = SinkContext(transport: transport)
        context.publishers = publishers.all
        context.gateway = names.gateway
        context.site = configuration.backendName
        return context
    }

    /// - Parameter session: Replaces the session in which a sink describes this gateway.
    func makeSink(_ upload: UploadConfiguration, session: SessionContext? = nil) throws(GatewayError)
        -> any Sink
    {
        var context = sinkContext
        context.meter = uploads.meter(of: upload.name, now: clock.now)
        context.session = session ?? self.session(upload)
        do { return try upload.target.makeSink(context) } catch { throw .part("upload \(upload.name)", "\(error)") }
    }

    var traits: SessionContext.Traits {
        var traits = SessionContext.Traits(hasPeers: configuration.cluster != nil)
        traits.meaning = { [self] series, isNumber in
            let board = names.isOfSite(series.device) ? nil : names.gateway
            return SeriesMeaning(of: series, isNumber: isNumber, declared: catalogue.traits(of: series, on: board))
        }
        traits.names = { [self] in catalogue.names }
        traits.deviceName = { [self] in catalogue.name(of: $0) }
        return traits
    }

    private func isShared(_ device: DeviceID) -> Bool { directory[device]?.driver == "mqtt" }

    private func session(_ upload: UploadConfiguration) -> SessionContext? {
        let configuration = configuration
        guard let broker = configuration.sessionSettings(of: upload) else { return nil }
        // Another sink has the series of the site.
        let isDuty = configuration.duty(of: upload) != nil
        var session = SessionContext(
            gateway: configuration.gateway.name, broker: broker,
            events: log.linkEvents("\(broker.name)/\(upload.name)"), now: { [clock] in clock.timestamp.wall },
            isShared: isShared, traits: traits,
            silent: { [self] in await silentSeries(among: $0, of: name, countsPeers: $1) },
            latest: { [self] series, skipsOutdated in
                let core = await self.core.read { $0 }
                let own = core.latest
                let clock = core.ring.clock
                let ofPeers = skipsOutdated ? entriesOfPeers(core) : []
                var newest: [Series: UnixTime] = [:]
                for reading in ofPeers.map(\.stored.reading) where series?.contains(reading.series) ?? true {
                    newest.merge([reading.series: clock.time(of: reading.timestamp).time], uniquingKeysWith: max)
                }
                let retirements = sharedCatalogue.retirements
                return (series?.compactMap(own.reading) ?? own.all).map { NativeBatch.Item($0, clock: clock) }.filter {
                    (directory[$0.series.device] != nil || [.alarms, .health, .derived].contains($0.series.device))
                        && !retirements.contains($0.series.device) && upload.filter.includes($0.series)
                        && !(isDuty && names.isOfSite($0.series.device))
                        && (newest[$0.series] ?? $0.time <= $0.time || !isShared($0.series.device))
                }
            })
        session.site = configuration.backendName(at: broker.name)
        session.publicName = qualifiedName(of: session.gateway, site: session.site)
        session.peers = peers(at: broker.name)
        session.controls = { [self] in await remoteControls(of: upload, isForSite: false) }
        session.wasEvicted = { [evictedDevices] in evictedDevices.contains($0) }
        session.ended = { [self] in await endedSeries { $0.entry.owner == nil || isShared($0.reading.series.device) } }
        if !isDuty { session.peers.refresh = { [peerValues] in await peerValues.refresh() } }
        return session
    }
}

extension GatewayContext {
    /// What a session at this broker may ask about the other gateways.
    func peers(at broker: String) -> SessionContext.Peers {
        var peers = SessionContext.Peers()
        peers.confirm = { [self] in
            guard await core.read({ !$0.hasDeadGateway }) else { return false }
            return await peerValues.refresh()
        }
        peers.absent = { [self] in
            let site = configuration.backendName(at: broker)
            return await core.read { $0.absentGateways }.map { qualifiedName(of: $0, site: site) }
        }
        return peers
    }

    /// The newest reading of each series and gateway: first those of this gateway, each part ascending by series. Call
    /// ``PeerValues/refresh(without:)`` before.
    func entries(of core: GatewayCore, matching globs: [Glob], values: Int = 0) -> [LatestTable.Entry] {
        let ofPeers = peerValues.values.merged(
            with: core.copiedLatest.entries(matching: globs, values: values), matching: globs, values: values,
            clock: core.ring.clock)
        func order(_ entry: LatestTable.Entry) -> (Series, NodeID) {
            (entry.stored.reading.series, entry.owner ?? NodeID(high: 0, low: 0))
        }
        return core.latest.entries(matching: globs, values: values) + ofPeers.sorted { order($0) < order($1) }
    }

    private func entriesOfPeers(_ core: GatewayCore) -> [LatestTable.Entry] {
        peerValues.values.merged(with: core.copiedLatest.allEntries, matching: [], values: 0, clock: core.ring.clock)
    }

    /// See ``GatewayKnowledge/newestValues(among:of:node:)``.
    ///
    /// - Parameter entries: `nil` for all series.
    func newestValues(of core: GatewayCore, among entries: [LatestTable.Entry]? = nil, node: NodeID? = nil)
        -> [NewestValue]
    {
        newestValues(among: entries ?? core.latest.allEntries + entriesOfPeers(core), of: core, node: node)
    }

    /// The newest reading of each series that carries the site's name.
    ///
    /// - Parameter wanted: `nil` for all series.
    func latestOfSite(_ wanted: Set<Series>?) async -> [NativeBatch.Item] {
        let core = await self.core.read { $0 }
        let site = names.name
        return newestValues(of: core).filter {
            ($0.isOfSite || $0.owner.name == site) && wanted?.contains($0.reading.series) != false
        }.map {
            NativeBatch.Item($0.entry.stored, clock: core.ring.clock)
        }
    }

    func latestOfAll() async -> [(item: NativeBatch.Item, gateway: String, hasEnded: Bool)] {
        latestOfAll(in: await core.read { $0 })
    }
}
