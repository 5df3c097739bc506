package import Glibc

/// The address of a Unix socket.
package struct UnixAddress {
    /// `sun_path` has 108 bytes, including the final zero.
    package static let longestPath = 107

    private var address = sockaddr_un()
    private let length: socklen_t

    /// `nil` if the path is empty, too long, or contains a zero.
    ///
    /// - Parameter isAbstract: `true` if the first character only marks a name without a file.
    package init?(_ path: String, isAbstract: Bool = false) {
        var bytes = Array(path.utf8)
        guard (1...Self.longestPath).contains(bytes.count), !bytes.contains(0) else { return nil }
        if isAbstract { bytes[0] = 0 }
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
        length = socklen_t(isAbstract ? MemoryLayout<sa_family_t>.size + bytes.count : MemoryLayout<sockaddr_un>.size)
    }

    /// Calls `body` with the arguments for `bind`, `connect` or `sendto`.
    package func use<Result>(_ body: (UnsafePointer<sockaddr>, socklen_t) -> Result) -> Result {
        withUnsafePointer(to: address) { $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, length) } }
    }
}
