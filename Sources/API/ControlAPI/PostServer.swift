import Model
import NIOCore
import NIOHTTP1

/// Accepts `POST /NAME` from devices. It shares no port, thread or limit with the control interface.
package struct PostServer: Sendable {
    /// Gets the path without its first slash, and the body. Returns the reason if it rejects them.
    package typealias Handler = @Sendable (_ name: String, _ body: [UInt8]) async -> String?

    private let server: HTTPServer

    /// `token` must be in `Authorization: Bearer` or, for devices that can only be given a URL, in `?token=`.
    package init(host: String, port: Int, token: String?, handler: @escaping Handler) {
        var limits = ControlLimits()
        limits.bodyBytes = Limits.payloadBytes
        // Devices that go to sleep leave their connections open.
        limits.requestTime = .seconds(15)
        server = HTTPServer(endpoint: .tcp(host: host, port: port), limits: limits) { [limits] in
            PostResponder(channel: $0, limits: limits, token: token, handler: handler)
        }
    }

    /// See ``ControlServer/run(ready:)``.
    package func run(ready: @Sendable (ControlEndpoint) async -> Void) async throws {
        try await server.run(ready: ready)
    }
}

private struct PostResponder: HTTPResponder {
    let channel: any Channel
    let limits: ControlLimits
    let token: String?
    let handler: PostServer.Handler

    func answer(_ request: HTTPRequestHead, body: [UInt8]) async throws -> Bool {
        let target = request.uri.split(omittingEmptySubsequences: false) { $0 == "?" || $0 == "&" }
        let offered =
            request.bearerToken ?? target.first { $0.hasPrefix("token=") }.flatMap { percentDecoded($0.dropFirst(6)) }
        if let token, !areEqualSecrets(token, offered ?? "") {
            return try await askForToken(request)
        }
        guard request.method == .POST || request.method == .PUT else {
            let error = ControlError(.methodNotAllowed, "send readings with POST")
            return try await send(error, fields: [("allow", "POST, PUT")], for: request)
        }
        guard let name = percentDecoded(target[0].dropFirst()) else {
            return try await send(ControlError(.badRequest, "the path is not percent-encoded UTF-8"), for: request)
        }
        if let reason = await handler(name, body) {
            return try await send(ControlError(.badRequest, reason), for: request)
        }
        // Not 204, as many sketches compare with 200.
        return try await send(.ok, Self.json, Array("{}".utf8), for: request)
    }
}
