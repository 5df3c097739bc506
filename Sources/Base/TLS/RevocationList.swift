import COpenSSL

/// The certificates that an authority has revoked (CRL, RFC 5280). A list never expires here: a board that gets no
/// newer one must not accept revoked certificates again.
package final class RevocationList: @unchecked Sendable, Equatable {
    private let list: OpaquePointer

    private init(owning list: OpaquePointer) {
        self.list = list
    }

    deinit { X509_CRL_free(list) }

    package static func == (one: RevocationList, other: RevocationList) -> Bool {
        X509_CRL_match(one.list, other.list) == 0
    }

    /// Returns all lists in a text, in their order. Other PEM blocks are ignored. Throws if one cannot be read.
    package static func all(pem text: String) throws(TLSError) -> [RevocationList] {
        var found: [RevocationList] = []
        try readPEM(text) { bio in
            guard let list = PEM_read_bio_X509_CRL(bio, nil, nil, nil) else { return false }
            found.append(RevocationList(owning: list))
            return true
        }
        return found
    }

    package func isSigned(by authority: Certificate) -> Bool {
        defer { ERR_clear_error() }
        return X509_NAME_cmp(X509_CRL_get_issuer(list), X509_get_subject_name(authority.x509)) == 0
            && X509_CRL_verify(list, X509_get0_pubkey(authority.x509)) == 1
    }

    func contains(_ x509: OpaquePointer) -> Bool {
        var entry: OpaquePointer?
        return X509_CRL_get0_by_cert(list, &entry, x509) == 1
    }
}
