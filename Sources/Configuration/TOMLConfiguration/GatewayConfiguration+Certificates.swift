package import Model
import Posix
import TLS

extension GatewayConfiguration {
    /// Let's Encrypt renews with 30 days left.
    private static let noticeSeconds: Int64 = 21 * 86_400
    /// Certificates for a day are renewed by a program, some hours before their end.
    private static let shortLifeSeconds: Int64 = 25 * 3600

    /// The certificates in its files that have expired, or will soon. It reads the files. The cluster watches its own
    /// certificate.
    package func expiringCertificates(at time: UnixTime) -> [Condition] {
        let now = time.rawValue / 1000
        return files.filter { $0 != cluster?.certificates?.certFile }.compactMap { path in
            guard let text = try? File.readText(path, limit: 1 << 20), text.contains("BEGIN CERTIFICATE"),
                let all = try? Certificate.all(pem: text), let first = all.first
            else { return nil }
            // A list of authorities often keeps old ones.
            let (start, end) =
                first.isAuthority ? all.map(\.validity).max { $0.to < $1.to } ?? first.validity : first.validity
            guard end - now < (end - start <= Self.shortLifeSeconds ? (end - start) / 5 : Self.noticeSeconds) else {
                return nil
            }
            let day = UnixTime(end * 1000).iso8601.prefix(10)
            return Condition(
                .certificateExpiring, path,
                "the certificate in \(path) \(end < now ? "has expired" : "expires") on \(day); "
                    + ConditionKind.certificateExpiring.remedy)
        }
    }
}
