package import ControlAPI
import GatewayRuntime
import Model
import Posix
import TLS
import TOMLConfiguration

extension APIConfiguration {
    /// Attempts are not limited, so a token must be too long to guess.
    private static let shortestToken = 16

    /// Changes with the content of the tokens and certificates, which are read only at the start.
    package var fileDigests: [UInt64?] {
        [readTokenFile, controlTokenFile, certFile, keyFile].map { path in
            path.flatMap { try? File.read($0, limit: 1 << 20) }?.stableHash
        }
    }

    /// Reads the files.
    package func access() throws -> Access {
        func text(_ path: String) throws -> String { SavedText.decode(try File.read(path, limit: 1 << 20)) ?? "" }
        func token(_ path: String) throws -> String {
            guard let word = try text(path).split(whereSeparator: \.isWhitespace).first,
                word.count >= Self.shortestToken
            else {
                throw GatewayError.part(
                    "[api]",
                    "the token in \(path) needs at least \(Self.shortestToken) characters: openssl rand -hex 16")
            }
            return String(word)
        }
        var tls: TLSContext?
        if let certFile, let keyFile {
            let identity = try TLSContext.Identity(
                chain: Certificate.all(pem: text(certFile)), key: PrivateKey(pem: text(keyFile)))
            tls = try TLSContext(.server, .tls12AndLater, identity: identity, authorities: nil)
        }
        return try Access(readToken: readTokenFile.map(token), controlToken: controlTokenFile.map(token), tls: tls)
    }
}
