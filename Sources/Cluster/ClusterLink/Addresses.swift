import Glibc
package import Model
import NIOCore

extension PeerAddress {
    /// `nil` without an IP address. An IPv4 address that is mapped to IPv6 becomes a plain IPv4 address.
    init?(_ address: SocketAddress?) {
        guard let address, let port = address.port, var host = address.ipAddress else { return nil }
        if host.hasPrefix("::ffff:"), host.contains(".") { host.removeFirst(7) }
        self.init(host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)")
    }

    /// Host and port of `HOST:PORT` or `[HOST]:PORT`.
    package var parts: (host: String, port: Int)? { Self.parts(of: text) }

    /// `nil` if `ip` is a name, not an address.
    package init?(ip: String, port: Int) { self.init(try? SocketAddress(ipAddress: ip, port: port)) }

    /// As ``parts``, for a text of any length.
    package static func parts(of text: String) -> (host: String, port: Int)? {
        guard let colon = text.lastIndex(of: ":"), let port = Int(text[text.index(after: colon)...]),
            (1...65535).contains(port)
        else { return nil }
        var host = text[..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() }
        return host.isEmpty ? nil : (String(host), port)
    }

    /// `nil` if the host is a name, not an address. For an IPv6 socket, IPv4 addresses are mapped to IPv6.
    func socketAddress(onIPv6 isIPv6: Bool) -> SocketAddress? {
        guard let (host, port) = parts else { return nil }
        if isIPv6, !host.contains(":") { return try? SocketAddress(ipAddress: "::ffff:\(host)", port: port) }
        return try? SocketAddress(ipAddress: host, port: port)
    }

    /// `true` for the wildcard addresses, which stand for all addresses of a machine.
    package static func standsForAll(_ host: String) -> Bool { host == "0.0.0.0" || host == "::" }

    /// `true` for an address that leads to the sender's own machine.
    package var isLoopback: Bool { text.hasPrefix("127.") || text.hasPrefix("[::1]:") }
}

/// The reason why a name could not be resolved.
package struct NameError: Error, Hashable, CustomStringConvertible {
    package let description: String
}

extension PeerAddress {
    /// The addresses of a host, at most 8, in the order of the system. Blocks during the DNS lookup.
    package static func resolve(_ host: String, port: Int) -> Result<[PeerAddress], NameError> {
        var hints = addrinfo()
        hints.ai_family = AF_UNSPEC
        hints.ai_socktype = Int32(SOCK_DGRAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(host, String(port), &hints, &list)
        guard code == 0 else { return .failure(NameError(description: String(cString: gai_strerror(code)))) }
        defer { freeaddrinfo(list) }
        var found: [PeerAddress] = []
        var next = list
        while let entry = next?.pointee, found.count < 8 {
            var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
            if getnameinfo(entry.ai_addr, entry.ai_addrlen, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST) == 0 {
                let end = text.firstIndex(of: 0) ?? text.endIndex
                let ip = String(decoding: text[..<end].map { UInt8(bitPattern: $0) }, as: UTF8.self)
                let address = PeerAddress(ip.contains(":") ? "[\(ip)]:\(port)" : "\(ip):\(port)")
                if let address, !found.contains(address) { found.append(address) }
            }
            next = entry.ai_next
        }
        return .success(found)
    }
}
