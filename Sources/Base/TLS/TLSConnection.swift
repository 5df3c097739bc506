import COpenSSL
import NIOCore

/// One TLS connection without a socket: ciphertext goes in and comes out as bytes. Used by one thread at a time.
final class TLSConnection {
    enum Progress {
        case done
        /// More ciphertext is needed.
        case waiting
        /// The peer has sent its close_notify.
        case closed
    }

    private let ssl: OpaquePointer
    private let input: OpaquePointer
    private let output: OpaquePointer
    /// It holds the keys for `ssl`, so it must live at least as long.
    private let context: TLSContext
    /// Set if the peer's certificate was refused.
    private var refusal: TLSError?

    /// Maximum plaintext in one TLS record.
    private static let recordBytes = 16 << 10

    /// - Parameter serverName: The name that a client requests (SNI).
    init(_ context: TLSContext, serverName: String?) throws(TLSError) {
        ERR_clear_error()
        guard let ssl = SSL_new(context.context) else { throw .last("no TLS") }
        guard let input = covey_bio_new(), let output = covey_bio_new() else {
            SSL_free(ssl)
            throw .last("no memory")
        }
        // They belong to `ssl` from now on.
        SSL_set_bio(ssl, input, output)
        self.ssl = ssl
        self.input = input
        self.output = output
        self.context = context
        SSL_set_ex_data(ssl, 0, Unmanaged.passUnretained(self).toOpaque())
        if context.side == .client { SSL_set_connect_state(ssl) } else { SSL_set_accept_state(ssl) }
        if let serverName { covey_ssl_set_server_name(ssl, serverName) }
    }

    deinit { SSL_free(ssl) }

    var peerCertificate: Certificate? { SSL_get1_peer_certificate(ssl).map { Certificate(owning: $0) } }

    func handshake() throws(TLSError) -> Progress {
        ERR_clear_error()
        let result = SSL_do_handshake(ssl)
        return result == 1 ? .done : try progress(result)
    }

    func receive(_ ciphertext: ByteBuffer) {
        ciphertext.withUnsafeReadableBytes { bytes in
            _ = BIO_write(input, bytes.baseAddress, Int32(bytes.count))
        }
    }

    /// Appends the plaintext of one record to `buffer`. Returns `done` if there may be more.
    func read(into buffer: inout ByteBuffer) throws(TLSError) -> Progress {
        // Plaintext is never longer than its ciphertext.
        let most = max(covey_bio_pending(input), Int(SSL_pending(ssl)))
        guard most > 0 else { return .waiting }
        ERR_clear_error()
        var result: Int32 = 0
        buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: min(most, Self.recordBytes)) { bytes in
            result = SSL_read(ssl, bytes.baseAddress, Int32(clamping: bytes.count))
            return max(0, Int(result))
        }
        return result > 0 ? .done : try progress(result)
    }

    /// Appends the ciphertext of `plaintext` to `buffer`, with any other pending output.
    func write(_ plaintext: ByteBuffer, into buffer: inout ByteBuffer) throws(TLSError) {
        var rest = plaintext
        while let part = rest.readSlice(length: min(rest.readableBytes, Self.recordBytes)), part.readableBytes > 0 {
            ERR_clear_error()
            let result = part.withUnsafeReadableBytes { SSL_write(ssl, $0.baseAddress, Int32($0.count)) }
            if result <= 0 { throw .last("nothing can be sent") }
            drainOutput(into: &buffer)
        }
    }

    /// Appends pending ciphertext to `buffer`.
    func drainOutput(into buffer: inout ByteBuffer) {
        let count = covey_bio_pending(output)
        guard count > 0 else { return }
        buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { bytes in
            max(0, Int(BIO_read(output, bytes.baseAddress, Int32(clamping: bytes.count))))
        }
    }

    /// Creates this side's close_notify. Must not be called after an error.
    func close() {
        ERR_clear_error()
        SSL_shutdown(ssl)
        ERR_clear_error()
    }

    private func progress(_ result: Int32) throws(TLSError) -> Progress {
        switch SSL_get_error(ssl, result) {
        case SSL_ERROR_WANT_READ: return .waiting
        case SSL_ERROR_ZERO_RETURN: return .closed
        default:
            let error = TLSError.last("the connection failed")
            throw refusal ?? error
        }
    }

    /// Replaces OpenSSL's own check, which does not report the certificate that it refused.
    static func verify(_ store: OpaquePointer?) -> Int32 {
        guard let ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()),
            let pointer = SSL_get_ex_data(OpaquePointer(ssl), 0), let leaf = X509_STORE_CTX_get0_cert(store)
        else { return 0 }
        let connection = Unmanaged<TLSConnection>.fromOpaque(pointer).takeUnretainedValue()
        if X509_verify_cert(store) != 1 {
            connection.refusal = .untrustedCertificate(Certificate(sharing: leaf))
        } else if connection.isRevoked(X509_STORE_CTX_get0_chain(store)) {
            connection.refusal = .revokedCertificate(Certificate(sharing: leaf))
            X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED)
        }
        return connection.refusal == nil ? 1 : 0
    }

    private func isRevoked(_ chain: OpaquePointer?) -> Bool {
        guard !context.revocations.isEmpty else { return false }
        return (0..<covey_chain_count(chain)).contains { index in
            guard let x509 = covey_chain_certificate(chain, index) else { return false }
            return context.revocations.contains { $0.contains(x509) }
        }
    }
}
