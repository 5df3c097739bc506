import Model
import Posix
import Settings

/// The TLS of a connection: verified outside the local network, unless the URL has an `sslmode`.
struct PostgresTLS {
    /// libpq knows the word `system` only from version 16.
    private static let systemAuthorities: String = "/etc/ssl/certs/ca-certificates.crt"

    /// Settings of libpq, which the URL overrides.
    private(set) var settings: [(String, String)] = []
    /// `true` if only the place of the server demands verification.
    let isImplied: Bool

    /// Blocks while it resolves the host.
    init(url: String, caFile: String?) {
        let parameters = url.drop { $0 != "?" }.dropFirst().split(separator: "&")
        func value(_ key: String) -> Substring? {
            parameters.last { $0.hasPrefix(key + "=") }?.dropFirst(key.count + 1)
        }
        let server = Address.parts(url)?.authority.split(separator: "@", omittingEmptySubsequences: false)
            .last
        // Any other text is the path of a socket.
        let hosts: [String] = (value("hostaddr") ?? value("host") ?? server ?? "").split(separator: ",").compactMap {
            Address.split(String($0))?.host
        }
        let isUnspecified = value("sslmode") == nil && caFile == nil
        let local = isUnspecified ? hosts.compactMap(privateAddress) : []
        isImplied = isUnspecified && local.count < hosts.count
        // Without TLS, libpq must not try the public address of such a host.
        if !isImplied, local.contains(where: \.hasPublicAddress) {
            settings.append(("hostaddr", local.map(\.address).joined(separator: ",")))
        }
        if isImplied || caFile != nil { settings.append(("sslmode", "verify-full")) }
        // With authorities, `require` would verify too.
        if let file = caFile
            ?? (isImplied || value("sslmode")?.hasPrefix("verify-") == true ? Self.systemAuthorities : nil)
        {
            settings.append(("sslrootcert", file))
        }
    }
}
