import FoundationEssentials
import Model

extension HTTPResponse {
    /// A short secret may be an ordinary word of an answer that has to be parsed.
    private var shortestSecret: Int {
        switch status {
        case 401, 403, 407: 4
        case 200..<300: 16
        default: 8
        }
    }

    /// Masks the secrets of the request. Some servers quote them in errors, which reach the log and the status.
    mutating func mask(secretsOf request: HTTPRequest) {
        // Most answers to an upload have no room for one.
        guard max(body.count, reasonPhrase.utf8.count) >= shortestSecret || headers["Location"] != nil else { return }
        let forms = request.secrets.filter { $0.utf8.count >= shortestSecret }.flatMap {
            [$0, $0.replacing("/", with: "\\/"), $0.percentEncoded()]
        }
        for secret in Set(forms).sorted(by: { $0.count > $1.count }) {
            if !body.isEmpty { body.replace(Array(secret.utf8), with: Array("***".utf8)) }
            reasonPhrase.replace(secret, with: "***")
            if let location = headers["Location"] { headers["Location"] = location.replacing(secret, with: "***") }
        }
    }
}

extension HTTPRequest {
    /// Webhooks have their secret as a level of the path.
    private static let longLevel = 24

    fileprivate var secrets: [String] {
        func isSecret(_ name: some StringProtocol) -> Bool {
            let name = name.lowercased()
            return ["auth", "token", "key", "secret", "pass", "cookie"].contains(where: name.contains)
                && name != "idempotency-key" || ["p", "sig", "code"].contains(name)
        }
        var secrets = [proxy?.password, mail?.password].compactMap(\.self)
        for (name, value) in headers.fields where isSecret(name) {
            let credential = String(value.split(separator: " ").last ?? "")
            secrets.append(credential)
            guard value.hasPrefix("Basic "), let login = Data(base64Encoded: credential) else { continue }
            secrets.append(String(decoding: login.drop { $0 != UInt8(ascii: ":") }.dropFirst(), as: UTF8.self))
        }
        let halves = url.split(separator: "?", maxSplits: 1)
        let levels = halves.first?.split(separator: "/") ?? []
        for level in levels.dropFirst(2) where level.count >= Self.longLevel && level.contains(where: \.isNumber) {
            secrets.append(String(level))
        }
        for field in halves.dropFirst().flatMap({ $0.split(separator: "&") }) {
            let parts = field.split(separator: "=", maxSplits: 1)
            if parts.count == 2, isSecret(parts[0]) { secrets.append(String(parts[1])) }
        }
        return secrets
    }
}
