import Model
import TLS

/// The tokens and the certificate that `covey web` makes. All gateways of a cluster use the same, so that a browser
/// stays signed in when the site's address moves.
///
/// Stored as one JSON object with `read`, `control`, `key` (the scalar of a P-256 key) and `certificate` (DER), all in
/// hexadecimal digits.
struct WebCredentials: Hashable, Sendable {
    private(set) var readToken: String
    private(set) var controlToken: String
    let certificate: Certificate
    private let scalar: [UInt8]

    /// Each certificate is also valid for this name, so that a proxy can check it whatever the boards are called.
    static let proxyName = "covey.internal"

    /// Apple's systems trust no certificate that is valid for longer.
    private static let validDays: Int64 = 825
    /// A renewal needs somebody with a terminal, and reaches every phone. So the notice is longer than for a file.
    private static let noticeDays: Int64 = 60
    private static let day: Int64 = 86_400_000

    /// - Parameter hosts: Names and IPv4 addresses for the certificate.
    init(hosts: [String], now: UnixTime) throws(TLSError) {
        readToken = Self.newToken()
        controlToken = Self.newToken()
        scalar = Self.random(32)
        guard let key = PrivateKey(p256Scalar: scalar) else { throw .failed("no key could be made") }
        let names = hosts.map { host in (host.allSatisfy { $0.isNumber || $0 == "." } ? "IP:" : "DNS:") + host }
        // A day earlier, as the phone's clock may be behind.
        let from = now.rawValue - Self.day
        certificate = try CertificateTemplate(
            serial: .random, issuer: "Covey", subject: "Covey", validFrom: Self.text(from),
            validTo: Self.text(from + Self.validDays * Self.day),
            extensions: [
                .basicConstraints("critical,CA:FALSE"), .keyUsage("critical,digitalSignature"),
                .extendedKeyUsage("serverAuth"), .subjectAlternativeNames(names.joined(separator: ",")),
            ]
        ).certificate(of: key, signedBy: key)
    }

    init?(_ text: String) {
        guard let json = JSONValue(text.utf8), let scalar = [UInt8](hexText: json.text("key")), scalar.count == 32,
            let certificate = [UInt8](hexText: json.text("certificate")).flatMap(Certificate.init(der:)),
            let read = json["read"]?.string, let control = json["control"]?.string, !read.isEmpty, !control.isEmpty
        else { return nil }
        readToken = read
        controlToken = control
        self.scalar = scalar
        self.certificate = certificate
    }

    var text: String {
        #"{"read":"\#(readToken)","control":"\#(controlToken)","key":"\#(scalar.hexText)","certificate":"\#(certificate.bytes.hexText)"}"#
    }

    /// The same certificate with new tokens.
    var renewed: WebCredentials {
        var copy = self
        copy.readToken = Self.newToken()
        copy.controlToken = Self.newToken()
        return copy
    }

    /// Returns a fault if the certificate has expired, or will soon. It is never replaced unasked, as clients pin it.
    func expiry(at now: UnixTime) -> Condition? {
        let end = UnixTime(certificate.validity.to * 1000)
        guard end.rawValue - now.rawValue < Self.noticeDays * Self.day else { return nil }
        let remedy = "run sudo covey web --renew, sign the phones in again, and give any proxy the new one"
        let verb = end < now ? "has expired" : "expires"
        return Condition(
            .certificateExpiring, "web UI",
            "the certificate of the web UI \(verb) on \(end.iso8601.prefix(10)); \(remedy)", remedy: remedy)
    }

    static func newToken() -> String { random(16).hexText }

    func tls() throws(TLSError) -> TLSContext {
        guard let key = PrivateKey(p256Scalar: scalar) else { throw .failed("the stored key cannot be used") }
        return try TLSContext(
            .server, .tls12AndLater, identity: .init(chain: [certificate], key: key), authorities: nil)
    }

    /// The system's generator is cryptographically secure.
    private static func random(_ count: Int) -> [UInt8] { (0..<count).map { _ in .random(in: .min ... .max) } }

    /// `YYMMDDHHMMSSZ`, which RFC 5280 requires until 2049.
    private static func text(_ time: Int64) -> String {
        let digits = UnixTime(time).iso8601.filter(\.isNumber).prefix(14)
        return (digits < "2050" ? digits.dropFirst(2) : digits) + "Z"
    }
}
