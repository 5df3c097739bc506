import Model
import NIOCore
import NIOHTTP1

/// Accepts readings from devices: `POST /NAME`, or `GET /NAME?FIELDS`. It shares no port, thread or limit with the
/// HTTP API.
package struct PostServer: Sendable {
    package struct Request: Sendable {
        /// The path without its first slash.
        package let name: String
        /// Without the token.
        package let query: String
        package let body: [UInt8]
        package let isCompressed: Bool
        /// The header `X-Sensor` of Sensor.Community's firmware.
        package let sensor: String?
    }

    /// Returns the reason if it rejects the request.
    package typealias Handler = @Sendable (Request) async -> String?
    /// Gets the status and the reason of a request that never reaches the handler.
    package typealias RefusalHandler = @Sendable (Int, String) async -> Void

    private let server: HTTPServer

    /// - Parameters:
    ///   - token: Must be in `Authorization` or, for devices that can only be given a URL, in `?token=`.
    ///   - status: That of success.
    ///   - allowsBrowsers: `false` refuses the requests that a web page makes a browser send.
    package init(
        host: String, port: Int, token: String?, status: Int = 200, allowsBrowsers: Bool = true,
        refused: @escaping RefusalHandler = { _, _ in },
        handler: @escaping Handler
    ) {
        var limits = APILimits()
        limits.bodyBytes = Limits.payloadBytes
        limits.isForDevices = true
        // Devices that go to sleep leave their connections open.
        limits.requestTime = .seconds(15)
        limits.strangerTime = limits.requestTime
        // After a power cut, all devices of a site connect at once.
        limits.connections = 256
        server = HTTPServer(endpoint: .tcp(host: host, port: port), limits: limits) { [limits] in
            PostResponder(
                channel: $0, limits: limits, token: token, status: status, allowsBrowsers: allowsBrowsers,
                refused: refused, handler: handler)
        }
    }

    /// See ``APIServer/run(ready:)``.
    package func run(ready: @Sendable (APIEndpoint) async -> Void) async throws {
        try await server.run(ready: ready)
    }
}

private struct PostResponder: HTTPResponder {
    let channel: any Channel
    let limits: APILimits
    let token: String?
    let status: Int
    let allowsBrowsers: Bool
    let refused: PostServer.RefusalHandler
    let handler: PostServer.Handler

    func noteRefusal(_ error: APIError) async {
        await refused(error.code.rawValue, "\(channel.remoteAddress?.ipAddress ?? "a client"): \(error.message)")
    }

    func isAuthorized(_ request: HTTPRequestHead) -> Bool {
        hasToken(request, fields: Self.parts(of: request.uri, hasBody: false).fields)
    }

    private func hasToken(_ request: HTTPRequestHead, fields: [Substring]) -> Bool {
        guard let token else { return true }
        let offered = fields.first { $0.hasPrefix("token=") }.flatMap { percentDecoded($0.dropFirst(6)) }
        return [request.token, offered, Self.password(in: fields)].contains { areEqualSecrets(token, $0 ?? "") }
    }

    func answer(_ request: HTTPRequestHead, body: [UInt8]) async throws -> Bool {
        let (path, fields) = Self.parts(of: request.uri, hasBody: !body.isEmpty)
        if !allowsBrowsers, request.isOfWebPage {
            let error = APIError(
                .forbidden,
                token == nil
                    ? "requests of web pages need a token_file"
                    : "requests of web pages are refused, as allow_browsers is false")
            await noteRefusal(error)
            return try await send(error, for: request)
        }
        guard hasToken(request, fields: fields) else {
            await noteRefusal(APIError(.unauthorized, "the token is missing or wrong"))
            return try await askForToken(request)
        }
        let query = fields.filter { !$0.hasPrefix("token=") && !($0.hasPrefix("p=") && !body.isEmpty) }.joined(
            separator: "&")
        guard request.method == .POST || request.method == .PUT || request.method == .GET && query.contains("=") else {
            let error = APIError(.methodNotAllowed, "send readings with POST, or with GET and a query")
            // Browsers and monitors ask for pages. That is no loss.
            if request.method != .GET, request.method != .HEAD { await noteRefusal(error) }
            return try await send(error, fields: [("allow", "POST, PUT")], for: request)
        }
        guard let name = percentDecoded(path.dropFirst()) else {
            let error = APIError(.badRequest, "the path is not percent-encoded UTF-8")
            await noteRefusal(error)
            return try await send(error, for: request)
        }
        let encoding = request.headers.first(name: "content-encoding")?.lowercased()
        let sent = PostServer.Request(
            name: name, query: query, body: body, isCompressed: encoding == "gzip" || encoding == "deflate",
            sensor: request.headers.first(name: "x-sensor"))
        if let reason = await handler(sent) { return try await send(APIError(.badRequest, reason), for: request) }
        return try await send(.init(statusCode: status), Self.json, status == 204 ? [] : Array("{}".utf8), for: request)
    }

    /// Weather stations append their fields to the configured path, also if that does not end in `?`.
    private static func parts(of target: String, hasBody: Bool) -> (path: Substring, fields: [Substring]) {
        let parts = target.split(omittingEmptySubsequences: false) { $0 == "?" || $0 == "&" }
        let starts = ["PASSKEY=", "ID=", "MAC=", "stationtype="].compactMap { parts[0].firstRange(of: $0)?.lowerBound }
        guard !hasBody, let start = starts.min() else { return (parts[0], parts.dropFirst().filter { !$0.isEmpty }) }
        return (parts[0][..<start], [parts[0][start...]] + parts.dropFirst())
    }

    /// Stations of Wunderground's protocol, and clients of InfluxDB 1, have a setting for it.
    private static func password(in fields: [Substring]) -> String? {
        fields.first { $0.hasPrefix("PASSWORD=") || $0.hasPrefix("p=") }.flatMap {
            percentDecoded($0.drop { $0 != "=" }.dropFirst())
        }
    }
}

extension HTTPRequestHead {
    /// A browser sends `Origin` with each POST of a page. Its GET has `Referer` or `Sec-Fetch-Site`, unless the page
    /// prevents that.
    fileprivate var isOfWebPage: Bool {
        headers.contains(name: "origin") || headers.contains(name: "referer")
            || headers.first(name: "sec-fetch-site").map { $0 != "none" } ?? false
    }

    /// InfluxDB's clients write `Token` for `Bearer`.
    fileprivate var token: String? {
        bearerToken
            ?? headers.first(name: "authorization").flatMap { $0.hasPrefix("Token ") ? String($0.dropFirst(6)) : nil }
    }
}
