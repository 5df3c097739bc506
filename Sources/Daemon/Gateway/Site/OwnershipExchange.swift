import Environment
import GatewaySetup
import TOMLConfiguration
import Supervision
import Duties
import Model
import SavedFiles
import Synchronization

/// Tells peers which devices of this gateway are the site's, and keeps what they tell for the time when they are dead.
///
/// The file `devices` is a list; each element has the name of a gateway as text, and its ``DeviceOwnership`` as bytes.
final class OwnershipExchange: Sendable {
    private static let file = DataFile.ownership.pattern
    private static let gatewayLimit = 256

    private let site: SiteSurroundings
    private var names: SiteNames { site.context.names }

    init(_ site: SiteSurroundings) { self.site = site }

    static func restore(_ names: SiteNames, from files: DataDirectory) {
        let saved = files.read(file) { decode($0) != nil }.flatMap(decode)
        for (gateway, ownership) in saved ?? [] { names.set(ownership, of: gateway) }
    }

    private static func decode(_ bytes: [UInt8]) -> [(String, DeviceOwnership)]? {
        var reader = ByteReader(bytes)
        return try? reader.list(limit: gatewayLimit, "gateways") {
            (try $0.text(limit: 256, "name"), try DeviceOwnership(encoded: $0.blob(limit: 2 << 20, "devices")))
        }
    }

    func receive(_ bytes: [UInt8], from peer: String) {
        guard let ownership = try? DeviceOwnership(encoded: bytes) else { return }
        names.set(ownership, of: peer)
    }

    /// - Parameter members: Returns the other gateways of the site, and `nil` while they are not known.
    func run(members: @escaping @Sendable () -> [SiteMember]?) async throws {
        var savedRevision = names.revision
        var sent: DeviceOwnership?
        var schedule = ResendSchedule<SiteMember>(interval: .seconds(60))
        var updatedRevision: Int?
        var present: [String] = []
        let changes = Changes(of: [site.duties.changes], clock: site.clock)
        while await changes.next(every: site.context.configuration.site == nil ? nil : .seconds(1)) {
            let now = site.clock.uptime
            let revision = site.context.live.edition + site.context.directory.changes.revision + names.revision
            if revision != updatedRevision { names.update(site.context.configuration) }
            updatedRevision = revision
            let all = names.ownerships
            guard let own = all[site.gateway], let members = members() else { continue }
            if exchange(&sent, with: own) != own { schedule.markChanged() }
            schedule.setPeers(members.filter(\.isAlive))
            // A peer drops messages until it knows this gateway. Its first report shows that it does.
            let earlier = exchange(&present, with: site.duties.machine.presentPeers)
            if !present.allSatisfy(earlier.contains) { schedule.markChanged() }
            schedule.beginRoundIfDue(now: now)
            for member in schedule.takeDue() { site.link.send(own.encoded, on: .ownership, to: member.name) }
            for (gateway, ownership) in all
            where gateway != site.gateway && !members.contains(where: { $0.name == gateway }) {
                names.set(ownership.afterLeaving, of: gateway)
            }
            guard savedRevision != names.revision else { continue }
            savedRevision = names.revision
            site.store.files.save(Self.encode(names.ownerships), as: Self.file)
        }
    }

    static func encode(_ ownerships: [String: DeviceOwnership]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(list: Array(ownerships.sorted { $0.key < $1.key }.prefix(Self.gatewayLimit))) {
            bytes, entry in
            bytes.append(text: entry.key)
            bytes.append(blob: entry.value.encoded)
        }
        return bytes
    }
}
