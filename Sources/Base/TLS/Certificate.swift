import COpenSSL
import Glibc

/// An immutable X.509 certificate.
package final class Certificate: @unchecked Sendable, Hashable {
    let x509: OpaquePointer
    /// The certificate in DER form.
    package let bytes: [UInt8]

    /// - Parameter x509: The new object becomes its owner.
    init(owning x509: OpaquePointer) {
        self.x509 = x509
        var pointer: UnsafeMutablePointer<UInt8>?
        let count = i2d_X509(x509, &pointer)
        bytes = Array(UnsafeBufferPointer(start: pointer, count: max(0, Int(count))))
        CRYPTO_free(pointer, nil, 0)
    }

    /// - Parameter x509: The caller remains its owner.
    convenience init(sharing x509: OpaquePointer) {
        X509_up_ref(x509)
        self.init(owning: x509)
    }

    /// `nil` if the bytes are no certificate.
    package convenience init?(der: [UInt8]) {
        defer { ERR_clear_error() }
        let x509 = der.withUnsafeBufferPointer { bytes in
            var start = bytes.baseAddress
            return d2i_X509(nil, &start, bytes.count)
        }
        guard let x509 else { return nil }
        self.init(owning: x509)
    }

    deinit { X509_free(x509) }

    package static func == (one: Certificate, other: Certificate) -> Bool { one.bytes == other.bytes }

    package func hash(into hasher: inout Hasher) { hasher.combine(bytes) }

    /// Returns all certificates in a text, in their order. Other PEM blocks are ignored. Throws if there is none or one
    /// cannot be read.
    package static func all(pem text: String) throws(TLSError) -> [Certificate] {
        var found: [Certificate] = []
        try readPEM(text) { bio in
            guard let x509 = PEM_read_bio_X509(bio, nil, nil, nil) else { return false }
            found.append(Certificate(owning: x509))
            return true
        }
        if found.isEmpty { throw .failed("no certificate in PEM form") }
        return found
    }

    /// The SHA-256 hash that browsers show.
    package var fingerprint: [UInt8] {
        var hash = [UInt8](repeating: 0, count: 32)
        X509_digest(x509, EVP_sha256(), &hash, nil)
        return hash
    }

    /// For example `CN=shed,O=Farm`.
    package var subject: String {
        let bio = BIO_new(BIO_s_mem())
        defer { BIO_free(bio) }
        covey_print_name(bio, X509_get_subject_name(x509))
        var text = [UInt8](repeating: 0, count: 1024)
        let count = BIO_read(bio, &text, Int32(text.count))
        return String(decoding: text.prefix(max(0, Int(count))), as: UTF8.self)
    }

    /// The common name of the issuer.
    package var issuerCommonName: String? {
        let name = X509_get_issuer_name(x509)
        let index = X509_NAME_get_index_by_NID(name, NID_commonName, -1)
        guard index >= 0, let entry = X509_NAME_get_entry(name, index), let data = X509_NAME_ENTRY_get_data(entry)
        else { return nil }
        let bytes = UnsafeBufferPointer(start: ASN1_STRING_get0_data(data), count: Int(ASN1_STRING_length(data)))
        return String(decoding: bytes, as: UTF8.self)
    }

    /// `true` if it may sign others.
    package var isAuthority: Bool { X509_check_ca(x509) != 0 }

    /// The first and the last second of validity, since 1970. In a certificate that was never valid, the last is before
    /// the first.
    package var validity: (from: Int64, to: Int64) {
        (Self.seconds(X509_get0_notBefore(x509)), Self.seconds(X509_get0_notAfter(x509)))
    }

    private static func seconds(_ time: UnsafePointer<ASN1_TIME>?) -> Int64 {
        var fields = tm()
        guard ASN1_TIME_to_tm(time, &fields) == 1 else { return 0 }
        return Int64(timegm(&fields))
    }

    /// `true` if this certificate's key has signed `other` and its name is that of the issuer.
    package func hasSigned(_ other: Certificate) -> Bool {
        defer { ERR_clear_error() }
        return X509_NAME_cmp(X509_get_subject_name(x509), X509_get_issuer_name(other.x509)) == 0
            && X509_verify(other.x509, X509_get0_pubkey(x509)) == 1
    }

    /// `true` if `key` is its private key.
    package func belongs(to key: PrivateKey) -> Bool {
        defer { ERR_clear_error() }
        return X509_check_private_key(x509, key.key) == 1
    }
}
