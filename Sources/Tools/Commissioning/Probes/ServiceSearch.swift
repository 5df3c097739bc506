import CAvahiSearch
import Glibc
import Model
package import Settings
import TOMLConfiguration

/// A broker or gateway that is announced by mDNS.
package struct FoundService: Hashable, Sendable {
    package enum Kind: String, CaseIterable {
        case broker = "_mqtt._tcp"
        case secureBroker = "_secure-mqtt._tcp"
        case gateway = "_covey._udp"
    }

    package let kind: Kind
    package let name: String
    package let address: HostPort

    /// More would not fit a screen.
    private static let most = 64

    /// Sorted by kind and name. Returns an empty array if this machine has no Avahi. Blocks, at most for a little
    /// longer than `limit`.
    package static func all(within limit: Duration) -> [FoundService] {
        let types = Kind.allCases.map(\.rawValue)
        var found = [covey_service](repeating: covey_service(), count: most)
        var error = [CChar](repeating: 0, count: Int(COVEY_SERVICE_ERROR_BYTES))
        let copies = types.map { strdup($0) }
        defer { copies.forEach { free($0) } }
        let count = covey_search_services(
            copies.map { UnsafePointer($0) }, types.count, Int32(limit / .milliseconds(1)), &found, most, &error)
        let services = found.prefix(max(0, count)).map { service in
            FoundService(
                kind: Kind.allCases[service.type], name: text(ofCharacters: service.name),
                address: HostPort(host: text(ofCharacters: service.address), port: Int(service.port)))
        }
        return Set(services).sorted {
            ($0.kind.rawValue, $0.name, $0.address.host) < ($1.kind.rawValue, $1.name, $1.address.host)
        }
    }
}
