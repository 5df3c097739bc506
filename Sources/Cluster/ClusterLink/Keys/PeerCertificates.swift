import TLS

/// Certificates with which the gateways of one cluster authenticate each other on streams. Every gateway derives the
/// same authority from the group key, which signs a key pair that exists as long as the process: nothing is stored on
/// disk, nothing expires, and wrong clocks do not matter.
///
/// A gateway with several group keys has a certificate for each. The client selects one by the server name, so that a
/// gateway that returns with an old key can connect.
struct PeerCertificates {
    struct Client: Sendable {
        let context: TLSContext
        /// Selects the key for which the server must show a certificate. Sent in plain text, like the key id of every
        /// datagram.
        let serverName: String?
    }

    /// For incoming streams.
    let server: TLSContext
    private let clients: [UInt32: Client]
    private let first: Client
    /// Key ids by the common name of their authority.
    private let keys: [String: UInt32]
    /// Configured certificates; `nil` if they are derived from the keys.
    let own: OwnCertificates?

    /// Uses configured certificates.
    init(_ own: OwnCertificates) throws(TLSError) {
        let identity = TLSContext.Identity(chain: own.chain, key: try PrivateKey(pem: own.key))
        server = try TLSContext(
            .server, identity: identity, authorities: own.authorities, revocations: own.revocations)
        first = Client(
            context: try TLSContext(
                .client, identity: identity, authorities: own.authorities, revocations: own.revocations),
            serverName: nil)
        clients = [:]
        keys = [:]
        self.own = own
    }

    init(_ ring: KeyRing) throws(TLSError) {
        let own = try PrivateKey.generateP256()
        var authorities: [Certificate] = []
        var identities: [(key: GroupKey, identity: TLSContext.Identity)] = []
        var keys: [String: UInt32] = [:]
        for key in ring.keys {
            let authority = try Authority(key)
            authorities.append(authority.certificate)
            identities.append((key, TLSContext.Identity(chain: [try authority.sign(own)], key: own)))
            if keys[authority.name] == nil { keys[authority.name] = key.id }
        }
        var clients: [UInt32: Client] = [:]
        for (key, identity) in identities {
            clients[key.id] = Client(
                context: try TLSContext(.client, identity: identity, authorities: authorities),
                serverName: key.serverName)
        }
        guard let first = clients[ring.primary.id] else { preconditionFailure("no certificate of the first key") }
        server = try TLSContext(
            .server, identity: identities[0].identity, authorities: authorities,
            identitiesByServerName: Dictionary(
                identities.map { ($0.key.serverName, $0.identity) }, uniquingKeysWith: { first, _ in first }))
        self.first = first
        self.clients = clients
        self.keys = keys
        self.own = nil
    }

    /// For a stream to a peer that has that key.
    func client(_ key: UInt32) -> Client { clients[key] ?? first }

    /// The key whose authority signed the certificate, which the handshake has verified.
    func key(of certificate: Certificate) -> UInt32? { certificate.issuerCommonName.flatMap { keys[$0] } }
}

extension GroupKey {
    /// ``id`` in certificates; unlike ``name`` without leading zeros.
    private var shortName: String { String(id, radix: 16) }

    fileprivate var serverName: String { "k\(shortName).covey" }
    fileprivate var authorityName: String { "covey \(shortName)" }
}

/// The authority that every holder of a group key can derive. Key and name are the same in all versions.
struct Authority {
    let name: String
    let key: PrivateKey
    let certificate: Certificate

    /// Unlimited, so that a board whose clock is in 1970, or far ahead, can still connect to its peers.
    private static let validity = (from: "700101000000Z", to: "99990101000000Z")

    init(_ group: GroupKey) throws(TLSError) {
        name = group.authorityName
        key = try Self.key(of: group)
        let template = CertificateTemplate(
            serial: .number(1), issuer: name, subject: name, validFrom: Self.validity.from, validTo: Self.validity.to,
            extensions: [.basicConstraints("critical,CA:TRUE,pathlen:0"), .keyUsage("critical,keyCertSign")])
        certificate = try template.certificate(of: key, signedBy: key)
    }

    /// One in 2^32 derived values is not a private key of the curve, so several are tried.
    private static func key(of group: GroupKey) throws(TLSError) -> PrivateKey {
        for attempt: UInt8 in 0...8 {
            let scalar = group.derived(for: "covey stream authority 1", context: [attempt])
            if let key = PrivateKey(p256Scalar: scalar) { return key }
        }
        throw .failed("no authority can be derived from the key")
    }

    func sign(_ subject: PrivateKey) throws(TLSError) -> Certificate {
        let template = CertificateTemplate(
            serial: .random, issuer: name, subject: "covey gateway", validFrom: Self.validity.from,
            validTo: Self.validity.to,
            extensions: [
                .basicConstraints("critical,CA:FALSE"), .keyUsage("critical,digitalSignature"),
                .extendedKeyUsage("serverAuth,clientAuth"),
            ])
        return try template.certificate(of: subject, signedBy: key)
    }
}
