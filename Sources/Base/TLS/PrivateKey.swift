import COpenSSL

/// The private key of a certificate.
package final class PrivateKey: @unchecked Sendable {
    let key: OpaquePointer

    private init(owning key: OpaquePointer) {
        self.key = key
    }

    deinit { EVP_PKEY_free(key) }

    /// A new key of the curve P-256.
    package static func generateP256() throws(TLSError) -> PrivateKey {
        ERR_clear_error()
        guard let key = covey_p256_generate() else { throw .last("no key could be made") }
        return PrivateKey(owning: key)
    }

    /// The P-256 key with this scalar: 32 bytes, big-endian. `nil` if it is 0 or not below the order of the curve.
    package convenience init?(p256Scalar scalar: [UInt8]) {
        precondition(scalar.count == 32, "a scalar of \(scalar.count) bytes")
        guard let key = covey_p256_key(scalar) else { return nil }
        self.init(owning: key)
    }

    /// Reads the first key in a text. Throws if it is protected by a password.
    package convenience init(pem text: String) throws(TLSError) {
        let bio = bioWithCopy(of: text)
        defer { BIO_free(bio) }
        ERR_clear_error()
        // Without this function OpenSSL would ask for the password on the terminal.
        guard let key = PEM_read_bio_PrivateKey(bio, nil, { _, _, _, _ in -1 }, nil) else {
            throw .last("no private key in PEM form")
        }
        ERR_clear_error()
        self.init(owning: key)
    }

    /// The point of the public key, uncompressed: 65 bytes for P-256.
    package var publicKey: [UInt8] {
        var bytes: UnsafeMutablePointer<UInt8>?
        let count = EVP_PKEY_get1_encoded_public_key(key, &bytes)
        defer { CRYPTO_free(bytes, nil, 0) }
        return Array(UnsafeBufferPointer(start: bytes, count: count))
    }
}
