import Glibc

/// An IPv4 address of this machine.
package struct FoundInterface {
    package let name: String
    package let host: String
    /// `false` without a carrier, and for the loopback interface.
    package let hasLink: Bool
    private let address: UInt32
    private let mask: UInt32

    private static let limit = 64

    /// `getifaddrs` would need a netlink socket, which the service's sandbox refuses.
    package static var all: [FoundInterface] {
        let descriptor = socket(AF_INET, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return [] }
        defer { close(descriptor) }
        var entries = [ifreq](repeating: ifreq(), count: limit)
        let count = entries.withUnsafeMutableBufferPointer { buffer in
            var list = ifconf()
            list.ifc_len = Int32(buffer.count * MemoryLayout<ifreq>.stride)
            list.ifc_ifcu.ifcu_req = buffer.baseAddress
            guard ioctl(descriptor, UInt(SIOCGIFCONF), &list) == 0 else { return 0 }
            return Int(list.ifc_len) / MemoryLayout<ifreq>.stride
        }
        func number(_ request: ifreq) -> in_addr {
            unsafeBitCast(request.ifr_ifru.ifru_addr, to: sockaddr_in.self).sin_addr
        }
        return entries.prefix(count).compactMap { entry in
            // The kernel finds the mask by name and address, so each address of an interface gets its own.
            var mask = entry
            var flags = entry
            guard ioctl(descriptor, UInt(SIOCGIFNETMASK), &mask) == 0,
                ioctl(descriptor, UInt(SIOCGIFFLAGS), &flags) == 0
            else { return nil }
            let name = withUnsafeBytes(of: entry.ifr_ifrn.ifrn_name) {
                String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
            }
            let bits = Int(flags.ifr_ifru.ifru_flags)
            return FoundInterface(
                name: name, host: dottedText(of: number(entry).s_addr),
                hasLink: bits & Int(IFF_RUNNING) != 0 && bits & Int(IFF_LOOPBACK) == 0, address: number(entry).s_addr,
                mask: number(mask).s_addr)
        }
    }

    /// - Parameter address: In the byte order of the network.
    package static func dottedText(of address: UInt32) -> String {
        withUnsafeBytes(of: address) { $0.map(\.description).joined(separator: ".") }
    }

    /// The number of packets that the interface has received; `nil` if that cannot be read.
    package var receivedPackets: UInt64? {
        let lines = ((try? File.readText("/proc/self/net/dev", limit: 1 << 20)) ?? "").split(separator: "\n")
        let fields = lines.map { $0.split { $0 == " " || $0 == ":" } }.first { $0.count > 2 && $0[0] == name }
        return fields.flatMap { UInt64($0[2]) }
    }

    /// The address at which sensors and phones most likely reach this machine: that of the default route, or else the
    /// first.
    package static var main: FoundInterface? {
        let name = defaultRoutes.first?.interface
        let found = all.filter { !$0.isFloating && !$0.host.hasPrefix("127.") }
        // A modem has the default route of many sites, and sensors are never behind it.
        let local = found.filter { interface in ["eth", "en", "wl", "br0"].contains(where: interface.name.hasPrefix) }
        let candidates = local.isEmpty ? found : local
        return candidates.first { $0.name == name } ?? candidates.first
    }

    package static var defaultRoutes: [(interface: String, router: String)] {
        let routes = ((try? File.readText("/proc/net/route", limit: 1 << 20)) ?? "").split(separator: "\n")
        return routes.compactMap { line in
            let fields = line.split(separator: "\t")
            guard fields.count > 2, fields[1] == "00000000", let router = UInt32(fields[2], radix: 16) else {
                return nil
            }
            return (String(fields[0]), dottedText(of: router))
        }
    }

    /// The address that reaches all machines of its network.
    package var broadcast: String { Self.dottedText(of: address | ~mask) }

    /// `true` for an address without a network, as keepalived adds the site's.
    package var isFloating: Bool { mask == .max }

    /// `true` if another machine of its network may have this address.
    package func isNeighbour(_ other: String) -> Bool {
        let number = inet_addr(other)
        return !isFloating && number & mask == address & mask && number & ~mask != 0 && number | mask != .max
    }
}
