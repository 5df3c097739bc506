import FoundationEssentials
import Gzip
import NIOHTTP1
import TLS
import WebPage

/// A file of the web page. It holds no data, so it needs no token, and a browser may keep it.
struct PageFile: Sendable {
    private static let page = PageFile(WebPage.everyday)
    private static let setup = PageFile(WebPage.setup)
    private static let manifest = PageFile(
        WebPage.manifest, type: "application/manifest+json", policy: "default-src 'none'")

    private let plain: [UInt8]
    private let compressed: [UInt8]?
    private let type: String
    private let policy: String
    private let tag: String

    private init(_ bytes: [UInt8], type: String, policy: String) {
        plain = bytes
        compressed = GzipStream()?.compress(bytes, isLast: true)
        self.type = type
        self.policy = policy
        tag = "\"\(Self.hash(bytes).prefix(16))\""
    }

    /// The policy allows only the page's own style and script, and no way to turn a text into markup.
    private init(_ page: WebPage) {
        self.init(
            page.html, type: "text/html; charset=utf-8",
            policy: """
                default-src 'none'; script-src 'sha256-\(Self.hash(page.script))'; style-src 'sha256-\(Self.hash(page.style))'; \
                connect-src 'self'; manifest-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; \
                frame-ancestors 'none'; require-trusted-types-for 'script'
                """)
    }

    init?(at path: String) {
        switch path {
        case "/": self = .page
        case "/setup": self = .setup
        case "/manifest.json": self = .manifest
        default: return nil
        }
    }

    private static func hash(_ bytes: [UInt8]) -> String { Data(sha256(bytes)).base64EncodedString() }

    func send(by responder: some HTTPResponder, for request: HTTPRequestHead) async throws -> Bool {
        let fields = [
            ("cache-control", "no-cache"), ("etag", "W/" + tag), ("vary", "accept-encoding"),
            ("content-security-policy", policy),
        ]
        if request.headers[canonicalForm: "if-none-match"].contains(where: { $0.hasSuffix(tag) }) {
            return try await responder.send(.notModified, type, [], fields: fields, for: request)
        }
        guard let compressed, request.acceptsGzip else {
            return try await responder.send(.ok, type, plain, fields: fields, for: request)
        }
        return try await responder.send(
            .ok, type, compressed, fields: fields + [("content-encoding", "gzip")], for: request)
    }
}
