import COpenSSL

/// An error of a TLS connection, a certificate or a key.
package enum TLSError: Error, CustomStringConvertible {
    /// The connection ended without the peer's close_notify: the peer was killed, or the network ended the connection.
    case uncleanShutdown(duringHandshake: Bool)
    /// The peer's certificate was refused.
    case untrustedCertificate(Certificate)
    /// The peer's certificate, or one that has signed it, is revoked.
    case revokedCertificate(Certificate)
    /// The peer ended the connection with this alert, in OpenSSL's words.
    case alert(String)
    /// Everything else, in OpenSSL's words.
    case failed(String)

    package var description: String {
        switch self {
        case .uncleanShutdown(duringHandshake: true): "the connection ended during the TLS handshake"
        case .uncleanShutdown(duringHandshake: false): "the connection ended without a TLS close_notify"
        case .untrustedCertificate(let certificate): "untrusted certificate: \(certificate.subject)"
        case .revokedCertificate(let certificate): "revoked certificate: \(certificate.subject)"
        case .alert(let text): "the peer sent a TLS alert: \(text)"
        case .failed(let text): text
        }
    }

    /// Returns the first error in this thread's OpenSSL queue, and empties the queue.
    static func last(_ fallback: String) -> TLSError {
        let code = ERR_get_error()
        ERR_clear_error()
        guard code != 0, let text = ERR_reason_error_string(code) else { return .failed(fallback) }
        let reason = String(cString: text)
        return covey_alert_of_reason(ERR_GET_REASON(code)) >= 0 ? .alert(reason) : .failed(reason)
    }
}
