import Glibc

/// Recognizes addresses that are reached without the uplink, so that attempts to connect cost nothing.
///
/// A private address is not enough, as it may be behind a VPN over a SIM card.
enum LocalNetwork {
    /// No mobile network answers within this time.
    private static let longestRoundTrip = Duration.milliseconds(8)
    /// Modems and VPNs that appear as Ethernet.
    private static let uplinkInterfaces = ["ww", "tap", "zt"]

    /// The kernel's ARP table. It has each address of an attached network that was tried, also if nothing answered.
    static var neighbours: String {
        String(decoding: readTextFile("/proc/self/net/arp", limit: 128 << 10) ?? [], as: UTF8.self)
    }

    /// `true` for an IPv4 address of this machine, which the kernel also selects as the source. No packet is sent.
    static func isOwn(_ address: String) -> Bool {
        var target = sockaddr_in()
        target.sin_family = sa_family_t(AF_INET)
        guard inet_pton(AF_INET, address, &target.sin_addr) == 1 else { return false }
        let descriptor = socket(AF_INET, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return false }
        defer { _ = close(descriptor) }
        var name = unsafeBitCast(target, to: sockaddr.self)
        var length = socklen_t(MemoryLayout<sockaddr>.size)
        guard connect(descriptor, &name, length) == 0, getsockname(descriptor, &name, &length) == 0 else {
            return false
        }
        return unsafeBitCast(name, to: sockaddr_in.self).sin_addr.s_addr == target.sin_addr.s_addr
    }

    /// - Parameter roundTrip: Of a connection to the address, which finds those behind a router of the site; `nil` if
    ///   there is none.
    static func contains(_ address: String, roundTrip: Duration?, neighbours: @autoclosure () -> String) -> Bool {
        if address == "::1" || address.hasPrefix("127.") || address.hasPrefix("fe80:") { return true }
        if let roundTrip, roundTrip > .zero, roundTrip <= longestRoundTrip, mayBeOfSite(address) { return true }
        return neighbours().split(separator: "\n").contains { line in
            let fields = line.split(separator: " ")
            guard let interface = fields.last, fields[0] == address else { return false }
            return !uplinkInterfaces.contains { interface.hasPrefix($0) }
        }
    }

    /// The proxy in a satellite terminal answers at once for public addresses. With IPv6, a site has those too.
    private static func mayBeOfSite(_ address: String) -> Bool {
        let bytes = address.split(separator: ".").compactMap { UInt8($0) }
        guard bytes.count == 4 else { return true }
        return switch (bytes[0], bytes[1]) {
        case (10, _), (172, 16...31), (192, 168): true
        default: false
        }
    }
}
