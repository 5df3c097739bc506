import GatewaySetup
import Membership
import TOMLConfiguration
import Supervision
import Catalogue
import Devices
import Environment
import GatewayCore
import GatewayStatus
import KeyValue
import Model
import Posix
import SavedFiles
import SharedFeeds

/// Keeps the catalogue up to date: with what this gateway's devices declare, what peers know, and the two buckets that
/// people write to.
struct CatalogueTask: Sendable {
    private static let space = KeySpace("catalogue")
    /// Devices appear in bursts, and each change is saved.
    private static let pause = Duration.seconds(1)
    /// A device may be announced anew without having a new series.
    private static let reviewInterval = Duration.seconds(60)
    /// For peers that gossip no digest, and after a failed question.
    private static let exchangeInterval = Duration.seconds(10)

    let context: GatewayContext
    let links: IngestLinks
    let meters: PulseMeters
    let store: SavedStore
    private var shared: SharedCatalogue { context.sharedCatalogue }

    /// Call it before the other parts start. What cannot be read is declared again with the next readings.
    func restore() {
        if let saved = savedDeclarations { shared.change { $0.declarations = saved } }
        let brokers = store.text(for: "shared-brokers", in: Self.space) ?? ""
        shared.sharedBrokers = Set(brokers.split(separator: "\n").map(String.init))
        let edits = savedEdits.split(separator: "\n").compactMap { Correction(json: String($0)) }
        shared.change { $0.corrections = edits }
    }

    /// A copy of the edits of dials, a line for each. Alarms fill their windows before the bucket can be read.
    private var savedEdits: String { store.text(for: "dial-edits", in: Self.space) ?? "" }

    func run() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await context.buckets.pageSettings.follow { await readNames() } }
            group.addTask { try await context.buckets.retirements.follow { await readRetirements() } }
            group.addTask { await followDevices() }
            group.addTask { await saveAndAnnounce() }
            group.addTask {
                await readRetirements()
                var watch = CalibrationWatch(self)
                await watch.run()
            }
            if context.configuration.cluster != nil {
                group.addTask { await followSharing() }
                group.addTask { await learnFromPeers() }
            }
            try await group.next()
            group.cancelAll()
        }
    }

    // MARK: Buckets

    /// Any client with the control token may have written these entries.
    private func readNames() async {
        guard let entries = try? await context.buckets.pageSettings.entries() else { return }
        let names = Self.names(in: entries)
        shared.change { $0.names = names }
    }

    static func names(in entries: [(key: String, text: String)]) -> [DeviceID: Catalogue.Names] {
        func name(_ json: JSONValue?) -> String? {
            let text = json?.string.map { String($0.prefix(80).map { $0.isNewline ? " " : $0 }) }
            return text?.allSatisfy(\.isWhitespace) == false ? text : nil
        }
        var names: [DeviceID: Catalogue.Names] = [:]
        for (key, text) in entries {
            guard let json = JSONValue(Array(text.utf8)), let device = DeviceID(bucketKey: key) else { continue }
            let labels = json["labels"]?.members.compactMap { member in name(member.value).map { (member.name, $0) } }
            names[device] = Catalogue.Names(device: name(json["name"]), metrics: Dictionary(labels ?? []) { $1 })
        }
        return names
    }

    /// Corrections share this bucket, so gateways of version 0.2 keep them and pass them on.
    func readRetirements() async { await context.buckets.retirements.refreshCopy { adoptRetirements(from: $0) } }

    private func adoptRetirements(from entries: [(key: String, text: String)]) {
        let all = entries.compactMap { key, text in
            DeviceID(bucketKey: key).flatMap { device in Retirement(json: text).map { (device, $0) } }
        }
        let corrections = entries.filter { $0.key.hasPrefix(Correction.keyPrefix) }.compactMap {
            Correction(json: $0.text)
        }
        shared.change {
            $0.retirements = Retirements(Dictionary(all) { $1 })
            $0.corrections = corrections.sorted { $0.changedAt < $1.changedAt }
        }
        let edits = context.catalogue.corrections.filter { $0.edit != nil }.map(\.json).joined(separator: "\n")
        if edits != savedEdits { store.apply([.put(Self.space, key: "dial-edits", value: Array(edits.utf8))]) }
    }

    // MARK: Declarations

    private func followDevices() async {
        let changes = Changes(
            of: [context.core.newSeries, context.core.memberChanges, context.live.changes], pause: Self.pause,
            clock: context.clock)
        var declared: [DeviceID: [String: SeriesTraits]] = [:]
        while await changes.next(every: Self.reviewInterval) {
            let began = context.clock.now
            let owners = await context.core.read { $0.owners(node: context.node, name: context.name) }
            await noteSharedBrokers()
            await declare(&declared, as: owners.own)
            shared.change { catalogue in
                for owner in owners.all where owners.all.count > 1 {
                    catalogue.declarations.name(owner.node, owner.name)
                }
            }
            try? await context.clock.sleep(until: context.nextScan(after: began))
        }
    }

    private func saveAndAnnounce() async {
        let changes = Changes(of: [shared.changes], pause: Self.pause, clock: context.clock)
        var saved = savedDeclarations ?? Declarations()
        while await changes.next() {
            await trimDeclarations()
            let present = shared.declarations
            if present != saved { store.put(present.encoded, for: "declarations", in: Self.space) }
            saved = present
            if context.configuration.cluster != nil {
                await context.core.handle(.catalogueChanged(digest: shared.digest))
            }
        }
    }

    private func trimDeclarations() async {
        guard shared.declarations.count > Limits.devices else { return }
        let readings = await context.core.read { $0.latest.all + $0.copiedLatest.all }
        let inUse = Set(readings.map(\.reading.series.device)).union(shared.retirements.all.keys)
        shared.change { $0.declarations.trim { inUse.contains($0) || context.directory[$0] != nil } }
    }

    private var savedDeclarations: Declarations? {
        store.get("declarations", in: Self.space).flatMap { try? Declarations(encoded: $0) }
    }

    /// Only a change is declared, so that two gateways that have both read a device do not overwrite each other for
    /// ever.
    private func declare(_ declared: inout [DeviceID: [String: SeriesTraits]], as own: LogOwners.Owner) async {
        var changes: [(Declarations.Key, [String: SeriesTraits])] = []
        declared = declared.filter { context.directory[$0.key] != nil }
        for (id, entry) in context.directory.all {
            let traits = await entry.device.traits
            guard declared.updateValue(traits, forKey: id) != traits else { continue }
            changes.append((Declarations.Key(id, board: context.board(of: id, storedBy: own)), traits))
        }
        let now = context.clock.timestamp.wall
        shared.change { catalogue in
            for (key, traits) in changes { catalogue.declarations.declare(traits, of: key, at: now) }
        }
    }

    // MARK: Peers

    /// A peer is known to read a broker only after their messages were compared, which nothing announces.
    private func followSharing() async {
        let changes = Changes(
            of: [context.live.changes, context.core.gossipChanges], pause: Self.pause, clock: context.clock)
        var isUndecided = false
        while await changes.next(every: isUndecided ? Self.pause : nil) {
            await noteSharedBrokers()
            isUndecided = links.readers.contains { !shared.sharedBrokers.contains($0.name) }
        }
    }

    private func noteSharedBrokers() async {
        var brokers = shared.sharedBrokers
        for (name, reader) in links.readers where !brokers.contains(name) {
            if await !reader.status.readingPeers.isEmpty { brokers.insert(name) }
        }
        guard brokers != shared.sharedBrokers else { return }
        shared.sharedBrokers = brokers
        store.apply([
            .put(Self.space, key: "shared-brokers", value: Array(brokers.sorted().joined(separator: "\n").utf8))
        ])
    }

    /// Fetches the declarations of each peer whose gossiped digest has changed.
    private func learnFromPeers() async {
        let clock = context.clock
        let changes = Changes(
            of: [context.core.gossipChanges, context.channels.changes], pause: Self.pause, clock: clock)
        var peers: [String: PeerCatalogue] = [:]
        while await changes.next(until: peers.values.compactMap(\.nextQuestion).min()) {
            let alive = context.channels.names.alive
            peers = peers.filter { alive.contains($0.key) }
            let digests = await context.core.read { core in
                core.peers.filter(\.state.isPresent).reduce(into: [String: UInt64]()) {
                    $0[$1.identity.name] = core.catalogueDigest(of: $1.node)
                }
            }
            for peer in alive {
                var last = peers[peer] ?? PeerCatalogue(nextQuestion: clock.now)
                let isDue = last.nextQuestion.map { $0 <= clock.now } ?? false
                guard isDue || digests[peer] != last.gossiped else { continue }
                last.gossiped = digests[peer]
                let isCurrent = last.gossiped == shared.digest ? true : await fetch(from: peer, &last.fetched)
                last.nextQuestion = isCurrent ? nil : clock.now.advanced(by: Self.exchangeInterval)
                peers[peer] = last
            }
        }
    }

    /// Returns `false` if the peer has not answered.
    private func fetch(from peer: String, _ digest: inout UInt64) async -> Bool {
        guard let bytes = try? await context.calls.ask(peer, .declarations(unless: digest)).get() else { return false }
        if let theirs = try? Declarations(encoded: bytes) {
            shared.change { $0.declarations.merge(theirs) }
            digest = bytes.stableHash
        }
        return true
    }
}

/// The digests of a peer's declarations.
private struct PeerCatalogue {
    var gossiped: UInt64?
    var fetched: UInt64 = 0
    /// `nil` while only another gossiped digest is a reason to ask.
    var nextQuestion: MonotonicInstant?
}

extension DeviceID {
    /// Its key in a built-in bucket. Keys must not contain + or #, which names of devices may.
    var bucketKey: String { "device/" + rawValue.replacingScalars(["%": "%25", "+": "%2B", "#": "%23"]) }

    init?(bucketKey key: String) {
        guard key.utf8.starts(with: "device/".utf8) else { return nil }
        var name = Array(key.utf8.dropFirst("device/".utf8.count))
        for (code, plain) in [("%2B", "+"), ("%23", "#"), ("%25", "%")] { name.replace(code.utf8, with: plain.utf8) }
        self.init(validating: String(decoding: name, as: UTF8.self))
    }
}

extension Correction {
    fileprivate static let keyPrefix = "correction/"

    var bucketKey: String { Self.keyPrefix + id }
}
