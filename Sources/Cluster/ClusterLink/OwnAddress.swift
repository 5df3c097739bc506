import Glibc
package import Model
import NIOCore
import Posix

// Finds the address at which peers reach this gateway. Nothing is sent for that.
extension PeerAddress {
    /// Members whose routes are looked up. Each costs a socket, and nearly all have the same route.
    private static let routedMembers = 8
    /// The address at which peers reach a gateway that listens at `host`. For a wildcard address, it is the first of:
    ///
    /// 1. the source address of packets to a seed,
    /// 2. that of packets to a member, `current` if possible,
    /// 3. that of the default route,
    /// 4. `current`, as a network may be away for a moment,
    /// 5. the IPv4 address of an interface with a link, for a network without a router,
    /// 6. the loopback address, if the machine has no other.
    package static func reachable(
        host: String, port: Int, seeds: [PeerAddress] = [], members: [PeerAddress] = [], current: PeerAddress? = nil
    ) -> PeerAddress? {
        guard standsForAll(host) else {
            return PeerAddress(host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)")
        }
        func route(to peer: PeerAddress) -> PeerAddress? {
            guard let target = peer.socketAddress(onIPv6: false), host == "::" || target.protocol == .inet,
                var source = source(towards: target)
            else { return nil }
            source.port = port
            // Seeds often include the gateway itself, and Debian resolves a machine's own name to 127.0.1.1.
            return PeerAddress(source).flatMap { $0.isLoopback || $0 == peer ? nil : $0 }
        }
        for seed in seeds {
            if let address = route(to: seed) { return address }
        }
        let routes = members.prefix(routedMembers).compactMap(route)
        if let address = routes.first(where: { $0 == current }) ?? routes.first { return address }
        // Addresses for documentation, which nobody has, select the default route.
        for far in ["192.0.2.1:9", "[2001:db8::1]:9"] {
            if let address = PeerAddress(far).flatMap(route) { return address }
        }
        if let current, !current.isLoopback { return current }
        // A link-local address is often a stopgap until a DHCP server answers.
        let hosts = interfaceHosts()
        if let own = hosts.first(where: { !$0.hasPrefix("169.254.") }) ?? hosts.first {
            return PeerAddress("\(own):\(port)")
        }
        return PeerAddress(host == "::" ? "[::1]:\(port)" : "127.0.0.1:\(port)")
    }

    /// The source address of packets to `target`; `nil` if there is no route. Nothing is sent.
    private static func source(towards target: SocketAddress) -> SocketAddress? {
        let family = target.protocol == .inet6 ? AF_INET6 : AF_INET
        let descriptor = socket(family, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        guard target.withSockAddr({ connect(descriptor, $0, socklen_t($1)) }) == 0 else { return nil }
        var storage = sockaddr_storage()
        var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
        let isKnown = withUnsafeMutablePointer(to: &storage) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(descriptor, $0, &length) == 0 }
        }
        guard isKnown else { return nil }
        return withUnsafePointer(to: &storage) { pointer in
            if family == AF_INET6 {
                return pointer.withMemoryRebound(to: sockaddr_in6.self, capacity: 1) { SocketAddress($0.pointee) }
            }
            return pointer.withMemoryRebound(to: sockaddr_in.self, capacity: 1) { SocketAddress($0.pointee) }
        }
    }

    /// The IPv4 addresses of the interfaces that have a link, without the loopback interface.
    package static func interfaceHosts() -> [String] { FoundInterface.all.filter(\.hasLink).map(\.host) }
}
