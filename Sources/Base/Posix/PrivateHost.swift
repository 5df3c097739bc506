import Glibc

/// Returns an address of the host that the Internet does not route: this machine, a private network, or a VPN with the
/// shared range of RFC 6598. A machine of the local network often has a global IPv6 address as well. Blocks while it
/// resolves a name.
package func privateAddress(of host: String) -> (address: String, hasPublicAddress: Bool)? {
    var hints = addrinfo()
    hints.ai_socktype = CInt(SOCK_STREAM.rawValue)
    var found: UnsafeMutablePointer<addrinfo>?
    guard getaddrinfo(host, nil, &hints, &found) == 0, let first = found?.pointee else { return nil }
    defer { freeaddrinfo(found) }
    let all = Array(sequence(first: first, next: { $0.ai_next?.pointee }))
    guard let entry = all.first(where: isPrivate) else { return nil }
    var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
    guard getnameinfo(entry.ai_addr, entry.ai_addrlen, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST) == 0
    else { return nil }
    return (text.withUnsafeBufferPointer { String(cString: $0.baseAddress!) }, !all.allSatisfy(isPrivate))
}

private func isPrivate(_ entry: addrinfo) -> Bool {
    let address: UnsafeRawPointer = UnsafeRawPointer(entry.ai_addr)
    guard entry.ai_family == AF_INET else {
        let bytes = withUnsafeBytes(of: address.load(as: sockaddr_in6.self).sin6_addr, Array.init)
        let isLoopback = bytes.dropLast().allSatisfy { $0 == 0 }
        return isLoopback || bytes[0] & 0xFE == 0xFC || bytes[0] == 0xFE && bytes[1] & 0xC0 == 0x80
    }
    let number = UInt32(bigEndian: address.load(as: sockaddr_in.self).sin_addr.s_addr)
    switch (number >> 24, number >> 16 & 0xFF) {
    case (10, _), (127, _), (100, 64..<128), (169, 254), (172, 16..<32), (192, 168): return true
    default: return false
    }
}
