import Glibc

/// The number of packets that the interfaces in the network of an IPv4 address have received; `nil` if there is no such interface.
func receivedPackets(inNetworkOf host: String) -> UInt64? {
    var target = in_addr()
    var list: UnsafeMutablePointer<ifaddrs>?
    guard inet_pton(AF_INET, host, &target) == 1, getifaddrs(&list) == 0, let first = list else { return nil }
    defer { freeifaddrs(list) }
    func number(_ address: UnsafeMutablePointer<sockaddr>) -> in_addr_t {
        address.withMemoryRebound(to: sockaddr_in.self, capacity: 1) { $0.pointee.sin_addr.s_addr }
    }
    var names: Set<String> = []
    var counters: [String: UInt32] = [:]
    for entry in sequence(first: first, next: { $0.pointee.ifa_next }).map(\.pointee) {
        guard let address = entry.ifa_addr else { continue }
        let name = String(cString: entry.ifa_name)
        if address.pointee.sa_family == AF_PACKET {
            // `struct rtnl_link_stats` begins with `rx_packets`.
            counters[name] = entry.ifa_data?.load(as: UInt32.self)
        } else if address.pointee.sa_family == AF_INET, let mask = entry.ifa_netmask,
            (number(address) ^ target.s_addr) & number(mask) == 0
        {
            names.insert(name)
        }
    }
    let found = names.compactMap { counters[$0] }
    return found.isEmpty ? nil : found.reduce(0) { $0 + UInt64($1) }
}
