import NIOCore
import NIOHTTP1
package import TLS

/// What a client may do. Each role includes the lesser ones.
package enum APIRole: Comparable, Sendable {
    case none
    case read
    /// Also writes shared state, and sends commands to devices.
    case control
    /// Also adds, changes and removes the entries of the site file that have a form.
    case setup
    /// The Unix socket, whose file mode limits access: also changes the cluster and the ring, and sees secrets. A
    /// loopback port would also accept that from a web page in a browser.
    case owner
}

/// Who may do what on a TCP endpoint. Tokens travel only in the field `Authorization`, which browsers never add by
/// themselves, so other web sites cannot use them.
package struct Access: Sendable {
    private let readTokens: [String]
    private let controlTokens: [String]
    private let holders: [String: String]
    /// The names that a request may have in `Host`, in lower case.
    private let hosts: [String]
    let tls: TLSContext?
    /// Returns the token of the role `setup` while there is one. It changes without an end of the connections.
    package var setupToken: @Sendable () -> String? = { nil }

    /// - Parameter holders: The names of those tokens that have one.
    package init(
        readTokens: [String] = [], controlTokens: [String] = [], holders: [String: String] = [:], hosts: [String] = [],
        tls: TLSContext? = nil
    ) {
        self.holders = holders
        self.readTokens = readTokens
        self.controlTokens = controlTokens
        self.hosts = hosts.map { Self.name(ofHost: $0) }
        self.tls = tls
    }

    package var hasTLS: Bool { tls != nil }

    var isFitForNetwork: Bool { tls != nil && !(readTokens + controlTokens).isEmpty }

    /// The role that the token itself grants; `nil` if it is not one of this endpoint.
    func role(of token: String) -> APIRole? {
        if let setup = setupToken(), areEqualSecrets(token, setup) { return .setup }
        if controlTokens.contains(where: { areEqualSecrets(token, $0) }) { return .control }
        return readTokens.contains { areEqualSecrets(token, $0) } ? .read : nil
    }

    func holder(of token: String?) -> String? { holders.first { areEqualSecrets(token ?? "", $0.key) }?.value }

    func role(of token: String?, on endpoint: APIEndpoint) -> APIRole {
        if case .unix = endpoint { return .owner }
        return token.flatMap { role(of: $0) } ?? (readTokens.isEmpty && endpoint.isLocal ? .read : .none)
    }

    /// A web site can point its own name at this machine (DNS rebinding). Its requests then have that name, as browsers
    /// always send the field. It cannot do so with `localhost` or an address, and it has no token.
    func accepts(_ request: HTTPRequestHead, on endpoint: APIEndpoint) -> Bool {
        guard let name = request.headers.first(name: "host").map(Self.name) else { return true }
        if hosts.contains(name) { return true }
        guard role(of: nil, on: endpoint) == .read else { return hosts.isEmpty }
        let hasToken = request.bearerToken.flatMap { role(of: $0) } != nil
        return name == "localhost" || (try? SocketAddress(ipAddress: name, port: 0)) != nil || hosts.isEmpty && hasToken
    }

    /// Removes the port, and the brackets of an IPv6 address.
    static func name(ofHost field: String) -> String {
        if field.hasPrefix("[") { return field.dropFirst().prefix { $0 != "]" }.lowercased() }
        return (field.count { $0 == ":" } == 1 ? field.prefix { $0 != ":" } : field[...]).lowercased()
    }
}

extension HTTPRequestHead {
    var bearerToken: String? {
        let words = headers.first(name: "authorization")?.split(separator: " ", maxSplits: 1) ?? []
        return words.count == 2 && words[0].lowercased() == "bearer" ? String(words[1]) : nil
    }
}

/// Takes the same time wherever they differ.
func areEqualSecrets(_ one: String, _ other: String) -> Bool {
    one.utf8.count == other.utf8.count && zip(one.utf8, other.utf8).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
}
