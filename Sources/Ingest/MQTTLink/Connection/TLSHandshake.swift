import CMosquitto
import COpenSSL

/// The TLS session of a connection that is being opened. libmosquitto frees the session as soon as it fails, and with
/// it OpenSSL's reason for refusing the certificate. So this type keeps a reference until the broker has answered.
final class TLSHandshake {
    private let session: OpaquePointer

    /// `nil` if there is no session yet.
    init?(of client: OpaquePointer) {
        guard let session = mosquitto_ssl_get(client).map(OpaquePointer.init), SSL_up_ref(session) == 1 else {
            return nil
        }
        self.session = session
    }

    deinit { SSL_free(session) }

    /// OpenSSL's verify result (`X509_V_ERR_…`); 0 if the certificate is accepted.
    var verdict: Int { SSL_get_verify_result(session) }
}
