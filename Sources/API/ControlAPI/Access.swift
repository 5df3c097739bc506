import NIOHTTP1
package import TLS

/// Who may do what on a TCP endpoint. Tokens travel only in the field `Authorization`, which browsers never add by
/// themselves, so other web sites cannot use them.
package struct Access: Sendable {
    enum Role: Comparable {
        case none
        case read
        /// Also writes shared state, and sends commands to devices.
        case control
        /// The Unix socket: also changes the cluster and the ring.
        case owner
    }

    let readToken: String?
    let controlToken: String?
    let tls: TLSContext?

    package init(readToken: String? = nil, controlToken: String? = nil, tls: TLSContext? = nil) {
        self.readToken = readToken
        self.controlToken = controlToken
        self.tls = tls
    }

    var isFitForNetwork: Bool { tls != nil && readToken ?? controlToken != nil }

    func role(of token: String?, on endpoint: ControlEndpoint) -> Role {
        if case .unix = endpoint { return .owner }
        if let token, let controlToken, areEqualSecrets(token, controlToken) { return .control }
        guard let readToken else { return endpoint.isLocal ? .read : .none }
        return token.map { areEqualSecrets($0, readToken) } == true ? .read : .none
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
