/// A host and a TCP or UDP port, as in `127.0.0.1:8470` or `[::1]:8470`.
package struct HostPort: Hashable, Sendable {
    /// A name or an address, IPv6 without its brackets.
    package var host: String
    /// 1 to 65535.
    package var port: Int

    package init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    /// `true` if only this machine can reach the address, judged by its text.
    package var isLoopback: Bool { host == "localhost" || host == "::1" || host.hasPrefix("127.") }
}

extension HostPort: CustomStringConvertible {
    package var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}
