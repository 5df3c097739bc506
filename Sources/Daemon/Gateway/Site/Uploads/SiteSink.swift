import ConnectorKit
import Devices
import Drivers
import Duties
import Environment
import GatewayCore
import GatewaySetup
import MQTTLink
import Membership
import Model
import Supervision
import Synchronization
import TOMLConfiguration
import Uploads

/// An upload of current values in a site, such as that to Home Assistant.
///
/// The receiver sees one sender for the series of the site: the holder of the duty has that connection, and gets the
/// batches of the others. Series of a board's own hardware go through a connection of that board, as without a site.
/// But a receiver would take two connections of one name for one, so the board with the site's name uses the site's.
final class SiteSink: SessionSink {
    private struct State {
        /// `nil` while another gateway holds the duty.
        var shared: (any Sink)?
        /// The newest readings that peers have sent, whose copies may not be here yet.
        var relayed: [Series: NativeBatch.Item] = [:]
        /// Also true for the backlog of a device that was removed.
        var hasOwnReadings = false
    }

    /// Longer than a takeover, so that it does not count as a failure of the receiver.
    private static let patience = Duration.seconds(20)

    private let upload: UploadConfiguration
    private let duty: Duty
    private let name: String
    private let site: SiteSurroundings
    private let relay: BatchRelay
    private let board: any Sink
    private let ownReadings = ChangeSignal()
    private let state = Mutex(State())

    /// - Parameter name: That of the site.
    init(_ upload: UploadConfiguration, duty: Duty, name: String, _ site: SiteSurroundings, relay: BatchRelay)
        throws(GatewayError)
    {
        self.upload = upload
        self.duty = duty
        self.name = name
        self.site = site
        self.relay = relay
        board = try site.context.makeSink(upload)
    }

    private var hasOwnSeries: Bool {
        state.withLock { $0.hasOwnReadings } || site.context.names.ownerships[site.gateway]?.board.isEmpty == false
    }

    func run(heartbeat: @escaping @Sendable () -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { [self] in
                // A board without hardware of its own would appear as an empty node.
                let changes = Changes(of: [ownReadings], clock: site.clock)
                while !hasOwnSeries || site.gateway == name, await changes.next(every: .seconds(1)) {}
                try Task.checkCancellation()
                try await (board as? any SessionSink)?.run(heartbeat: heartbeat)
            }
            group.addTask { [self] in
                try await site.duties.perform({ [duty] in duty }, whileWaiting: heartbeat) {
                    try await self.serve(heartbeat)
                }
            }
            try await group.next()
            group.cancelAll()
        }
    }

    private func serve(_ heartbeat: @escaping @Sendable () -> Void) async throws {
        let duties = site.duties.machine
        await site.context.peerValues.refresh(without: duties.knownPeers.filter { !duties.presentPeers.contains($0) })
        let sink = try site.context.makeSink(upload, session: session)
        state.withLock { $0.shared = sink }
        relay.setHandler({ [self] in await sendHere($0) }, of: duty.id)
        defer {
            relay.setHandler(nil, of: duty.id)
            state.withLock { $0 = State(hasOwnReadings: $0.hasOwnReadings) }
        }
        try await (sink as? any SessionSink)?.run(heartbeat: heartbeat)
    }

    private var session: SessionContext? {
        let context = site.context
        guard var broker = context.configuration.sessionSettings(of: upload) else { return nil }
        // The same on all gateways, so that the broker ends the session of a dead holder, and publishes its will, at
        // once.
        broker.clientID = "covey-site-\(name)-upload-\(upload.name)"
        let events = context.log.linkEvents("\(broker.name)/\(upload.name)")
        var session = SessionContext(
            gateway: name, broker: broker,
            events: { [site, duty] event in
                events(event)
                if case .connected = event { site.duties.record(true, for: duty) }
                if case .disconnected = event { site.duties.record(false, for: duty) }
            }, now: { context.clock.timestamp.wall }, isShared: { !context.names.isOfNamesake($0) },
            traits: context.traits, silent: { [self] items, _ in await silentSeries(among: items) },
            latest: { [self] series, _ in await latest(series) })
        session.site = context.configuration.backendName(at: broker.name)
        session.keepsGatewayName = { [name] device in
            context.names.ownerships[name] != nil
                && !context.configuration.elements(of: device, in: context.directory).contains { $0.mqtt != nil }
        }
        session.peers = context.peers(at: broker.name)
        session.controls = { [upload] in await context.remoteControls(of: upload, isForSite: true) }
        session.wasEvicted = { context.evictedDevices.contains($0) }
        session.ended = { [name] in await context.endedSeries { $0.isOfSite || $0.owner.name == name } }
        return session
    }

    private func silentSeries(among items: [NativeBatch.Item]) async -> Set<Series> {
        let context = site.context
        let silent = await context.silentSeries(among: items, of: name, countsPeers: true)
        guard await context.core.read({ [name] in $0.absentGateways.contains(name) }) else { return silent }
        return silent.union(items.map(\.series).filter { context.names.isOfNamesake($0.device) })
    }

    /// The newest reading of each of the site's series, whichever gateway has stored it.
    private func latest(_ wanted: Set<Series>?) async -> [NativeBatch.Item] {
        let names = site.context.names
        let evicted = site.context.evictedDevices
        if wanted == nil, !evicted.isEmpty {
            state.withLock { $0.relayed = $0.relayed.filter { !evicted.contains($0.key.device) } }
        }
        var newest = state.withLock { $0.relayed }.filter { wanted?.contains($0.key) ?? true }
        for item in await site.context.latestOfSite(wanted)
        where newest[item.series].map({ $0.time < item.time }) ?? true {
            newest[item.series] = item
        }
        return newest.values.filter {
            upload.filter.includes($0.series)
                && ($0.series.device == .alarms || names.exists($0.series.device, on: nil)
                    || names.isOfNamesake($0.series.device))
        }
    }

    func send(_ batch: NativeBatch) async -> SendOutcome {
        if batch.gateway == name { return await sendToHolder(batch.items) }
        let own = batch.filter { batch.siteName(of: $0.series) == nil }
        if !own.items.isEmpty {
            state.withLock { $0.hasOwnReadings = true }
            ownReadings.send()
        }
        let first = own.items.isEmpty ? .omitted : await board.send(own)
        guard first == .accepted || first == .omitted, own.count < batch.count else { return first }
        let outcome = await sendToHolder(batch.items.filter { batch.siteName(of: $0.series) != nil })
        return outcome == .omitted ? first : outcome
    }

    private func sendToHolder(_ items: [NativeBatch.Item]) async -> SendOutcome {
        let deadline = site.clock.uptime + Self.patience
        let changes = Changes(of: [site.duties.changes], clock: site.clock)
        // A new holder needs a moment to make its sink.
        while await changes.next(every: .milliseconds(250)) {
            guard site.clock.uptime < deadline else { break }
            guard let holder = site.duties.machine.holders(of: duty.id).first else { continue }
            let outcome =
                holder == site.gateway
                ? await sendHere(items) : await relay.send(items, of: duty.id, to: holder, until: deadline)
            if let outcome { return outcome }
        }
        return .unavailable(reason: "no gateway of the site answers for this upload", retryAfter: nil)
    }

    /// `nil` if this gateway does not hold the duty.
    private func sendHere(_ items: [NativeBatch.Item]) async -> SendOutcome? {
        let sink = state.withLock { state in
            guard state.shared != nil else { return state.shared }
            for item in items where !item.series.isDownsampled {
                guard state.relayed[item.series].map({ $0.time <= item.time }) ?? (state.relayed.count < Limits.series)
                else { continue }
                state.relayed[item.series] = item
            }
            return state.shared
        }
        // Such sinks use neither the log nor the node of a batch.
        return await sink?.send(
            NativeBatch(node: NodeID(high: 0, low: 0), gateway: name, log: LogID(0), base: .zero, items: items))
    }
}
