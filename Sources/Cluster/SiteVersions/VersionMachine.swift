package import Model

/// Brings all gateways to the same site files. Pure.
///
/// Each gateway announces the versions that it has stored, and a peer answers with the newest that is missing. All keep
/// the same newest ten, so they agree on the one to use without a vote. A gateway that cannot use it keeps the one that
/// it has.
package struct VersionMachine: Sendable {
    package enum Event: Sendable {
        /// The version is on the disk.
        case stored(SiteVersion.Header)
        /// The version in use, and why that is not the newest.
        case applied(SiteVersion.Key?, fault: String?)
        /// The versions that peers must not learn of yet. See ``VersionTrial``.
        case held([SiteVersion.Key])
        /// The version is deleted.
        case withdrawn(SiteVersion.Key)
        case peers(alive: [String])
        case message([UInt8], from: String)
        case tick
    }

    package enum Directive: Sendable {
        case send([UInt8], to: String)
        /// Send the whole version. Its receiver stores it if it ``VersionMachine/wants(_:)`` it.
        case transfer(SiteVersion.Key, to: String)
        case remove(SiteVersion.Key)
    }

    package static let keptVersions = 10
    static let listLimit = 64

    /// The newest first.
    package private(set) var versions: [SiteVersion.Header]
    package private(set) var ignoredMessages = 0
    private var applied: SiteVersion.Key?
    private var fault: String?
    private var held: [SiteVersion.Key] = []
    private var alive: [String] = []
    private var statuses: [String: VersionStatus] = [:]
    /// Its interval is also the pause between two transfers of one version to a peer that cannot store it.
    private var schedule = ResendSchedule<String>(interval: .seconds(5))

    package init(stored: [SiteVersion.Header]) { versions = stored.sorted { $0.key > $1.key } }

    package var status: VersionStatus { VersionStatus(stored: versions.map(\.key), applied: applied, fault: fault) }

    private var announcement: VersionStatus {
        VersionStatus(stored: versions.map(\.key).filter { !held.contains($0) }, applied: applied, fault: fault)
    }

    /// The last announcement of a peer; `nil` if there was none.
    package func status(of peer: String) -> VersionStatus? { statuses[peer] }

    /// Versions that the author of the newest did not know. The next version that is applied ends that.
    package var setAside: [SiteVersion.Header] {
        guard let newest = versions.first else { return [] }
        return versions.prefix(Self.keptVersions).dropFirst().filter { !newest.predecessors.contains($0.key.id) }
    }

    /// The versions with this number, or with this number and id.
    package func keys(named name: String) -> [SiteVersion.Key] {
        versions.map(\.key).filter { "\($0)" == name || "\($0.number)" == name }
    }

    /// The version that a rollback returns to.
    package var previous: SiteVersion.Header? { versions.dropFirst().first { !setAside.contains($0) } }

    /// `true` while a living peer has a newer version. One that is applied now would lack its passwords.
    package var isBehind: Bool {
        alive.contains { peer in
            statuses[peer]?.stored.first.map { $0.number > versions.first?.key.number ?? 0 } ?? false
        }
    }

    /// The header of a new version. `id` must be random.
    package func nextHeader(id: UInt64, author: String, time: UnixTime) -> SiteVersion.Header {
        SiteVersion.Header(
            key: SiteVersion.Key(number: min((versions.first?.key.number ?? 0) + 1, SiteVersion.numberLimit), id: id),
            author: author,
            time: time, predecessors: versions.map(\.key.id))
    }

    package func wants(_ key: SiteVersion.Key) -> Bool { Self.isWanted(key, among: announcement.stored) }

    private static func isWanted(_ key: SiteVersion.Key, among stored: [SiteVersion.Key]) -> Bool {
        !stored.contains(key) && stored.count { $0 > key } < keptVersions
    }

    package mutating func step(_ event: Event, now: Duration) -> [Directive] {
        var directives: [Directive] = []
        let before = announcement
        switch event {
        case .stored(let header):
            if !versions.contains(header) { versions = (versions + [header]).sorted { $0.key > $1.key } }
        case .applied(let key, let fault):
            applied = key
            self.fault = fault
        case .held(let keys): held = keys
        case .withdrawn(let key): versions.removeAll { $0.key == key }
        case .peers(let alive):
            schedule.setPeers(alive)
            self.alive = alive
        case .message(let bytes, let peer): receive(bytes, from: peer, &directives)
        case .tick: break
        }
        for header in versions.filter({ !held.contains($0.key) }).dropFirst(Self.keptVersions)
        where header.key != applied {
            versions.removeAll { $0 == header }
            directives.append(.remove(header.key))
        }
        guard !versions.isEmpty else { return directives }
        if announcement != before { schedule.markChanged() }
        schedule.beginRoundIfDue(now: now)
        return directives + schedule.takeDue().map { .send(announcement.encoded, to: $0) }
    }

    private mutating func receive(_ bytes: [UInt8], from peer: String, _ directives: inout [Directive]) {
        guard let theirs = try? VersionStatus(encoded: bytes) else {
            ignoredMessages += 1
            return
        }
        statuses[peer] = theirs
        if let missing = announcement.stored.first(where: { Self.isWanted($0, among: theirs.stored) }) {
            directives.append(.transfer(missing, to: peer))
        } else if theirs.stored.contains(where: wants) {
            directives.append(.send(announcement.encoded, to: peer))
        }
    }
}
