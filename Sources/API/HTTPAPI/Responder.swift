import Model
import NIOCore
import NIOHTTP1

/// Answers the requests of one connection. Only one chunk is in transit at a time: a slow client delays its own stream
/// alone, and loses its connection if a chunk takes longer than ``APILimits/writeTime``.
struct Responder: HTTPResponder {
    let channel: any Channel
    let table: RouteTable
    let gate: CallGate
    let limits: APILimits
    let access: Access
    let endpoint: APIEndpoint

    private func role(_ token: String?) -> APIRole { access.role(of: token, on: endpoint) }

    func isAuthorized(_ request: HTTPRequestHead) -> Bool { role(request.bearerToken) >= .read }

    func answer(_ request: HTTPRequestHead, body: [UInt8]) async throws -> Bool {
        guard access.accepts(request, on: endpoint) else {
            let error = APIError(
                .forbidden, "this gateway does not answer under that name", hint: "add it to `hosts` in [api]")
            return try await send(error, for: request)
        }
        if request.method == .GET || request.method == .HEAD, let file = PageFile(at: request.path) {
            return try await file.send(by: self, for: request)
        }
        guard isAuthorized(request) else { return try await askForToken(request) }
        do {
            let path = try request.pathLevels()
            let method = request.method == .HEAD ? "GET" : request.method.rawValue
            switch try table.match(method, path, role: role(request.bearerToken)) {
            case .route(let route, let arguments):
                return try await send(call(route, with: make(request, arguments, body)), for: request)
            case .otherMethods(let methods):
                let error = APIError(.methodNotAllowed, "the methods here are \(methods)")
                return try await send(error, fields: [("allow", methods)], for: request)
            }
        } catch let error as APIError {
            return try await send(error, for: request)
        }
    }

    private func make(_ head: HTTPRequestHead, _ arguments: [String], _ body: [UInt8]) throws -> APIRequest {
        let token = head.bearerToken
        let query = Substring(head.uri.utf8.drop { $0 != UInt8(ascii: "?") }.dropFirst())
        return APIRequest(
            arguments: arguments, parameters: try Parameters(query, limits: limits), body: body, role: role(token),
            author: access.holder(of: token), isTokenValid: token.map { access.role(of: $0) != nil },
            fields: head.headers)
    }

    private func call(_ route: Route, with request: APIRequest) async throws -> APIResponse {
        if route.limit == .answerTime { return try await ask { try await route.handler(request) } }
        // Orders are not given up, and other requests end soon by themselves.
        let watch = route.limit == .untilClientLeaves ? closeIfClientLeaves() : nil
        defer { watch?.cancel() }
        do { return try await route.handler(request) } catch { throw APIError(any: error) }
    }

    private func ask<Answer: Sendable>(_ body: @escaping @Sendable () async throws -> Answer) async throws -> Answer {
        do {
            return try await gate.call(on: channel.eventLoop, body)
        } catch let error as CancellationError where Task.isCancelled {
            throw error
        } catch {
            throw APIError(any: error)
        }
    }

    // MARK: Writing

    private func send(_ response: APIResponse, for request: HTTPRequestHead) async throws -> Bool {
        switch response {
        case .document(let status, let fields, let json):
            try await send(HTTPResponseStatus(statusCode: status), Self.json, json, fields: fields, for: request)
        case .metrics(let text): try await send(.ok, "text/plain; version=0.0.4; charset=utf-8", text, for: request)
        case .lines(let lines): try await stream(lines, for: request, isLive: false, mayCompress: true)
        case .liveLines(let lines): try await stream(lines, for: request, isLive: true)
        case .events(let events, let mayCompress):
            try await stream(events, "text/event-stream", for: request, isLive: true, mayCompress: mayCompress)
        case .csv(let rows):
            try await stream(rows, "text/csv; charset=utf-8", for: request, isLive: false, mayCompress: true)
        }
    }

    private func stream(
        _ lines: LineStream, _ type: String = "application/x-ndjson", for request: HTTPRequestHead, isLive: Bool,
        mayCompress: Bool = false
    ) async throws -> Bool {
        var head = head(.ok, type, for: request)
        guard request.method != .HEAD else {
            // The encoder would send a final chunk, which the client would read as the beginning of the next answer.
            head.headers.replaceOrAdd(name: "connection", value: "close")
            try await write(.head(head))
            return false
        }
        if mayCompress, request.acceptsGzip { head.headers.add(name: "content-encoding", value: "gzip") }
        // nginx would collect the events.
        if isLive { head.headers.add(name: "x-accel-buffering", value: "no") }
        // The end of the client's output is the only sign that it has left a stream without data.
        if isLive { try await channel.setOption(.allowRemoteHalfClosure, value: false).get() }
        try await write(.head(head))
        do {
            try await isLive ? follow(lines) : drain(lines)
        } catch let error as APIError {
            // The head was sent already, so the error is the last line. The missing final chunk shows that the answer
            // is incomplete.
            try await write(chunk(error.json + [UInt8(ascii: "\n")]))
            return false
        }
        try await write(.end(nil))
        return request.isKeepAlive
    }

    private func drain(_ lines: LineStream) async throws {
        while let bytes = try await nextChunk(of: lines) { try await write(chunk(bytes)) }
    }

    /// Returns the next one that is not empty.
    private func nextChunk(of lines: LineStream) async throws -> [UInt8]? {
        let watch = closeIfClientLeaves()
        defer { watch.cancel() }
        while let bytes = try await ask({ try await lines.next() }) {
            if !bytes.isEmpty { return bytes }
        }
        return nil
    }

    /// For the time in which a query writes nothing, as otherwise only a failed write shows that a client on TCP has
    /// left. Closing the channel cancels the query. See ``APILimits/halfClosedTime``.
    private func closeIfClientLeaves() -> RepeatedTask {
        let channel = channel
        let delay = TimeAmount(limits.halfClosedTime)
        return channel.eventLoop.scheduleRepeatedTask(initialDelay: delay, delay: .seconds(1)) { _ in
            let inbox = try channel.pipeline.syncOperations.handler(type: RequestInbox.self)
            if inbox.hasEnded { channel.close(promise: nil) }
        }
    }

    /// Like `drain`, but without a time limit, because the next reading may be hours away. Blank lines keep the
    /// connection alive.
    private func follow(_ lines: LineStream) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                while true {
                    try await Task.sleep(for: limits.heartbeat)
                    try await write(chunk([UInt8(ascii: "\n")]))
                }
            }
            group.addTask {
                do {
                    while let bytes = try await lines.next() {
                        if !bytes.isEmpty { try await write(chunk(bytes)) }
                    }
                } catch let error where !(error is CancellationError || error is ChannelError || error is IOError) {
                    throw APIError(any: error)
                }
            }
            try await group.next()
            group.cancelAll()
        }
    }

    private func chunk(_ bytes: [UInt8]) -> HTTPServerResponsePart { .body(.byteBuffer(ByteBuffer(bytes: bytes))) }
}

extension HTTPRequestHead {
    fileprivate func pathLevels() throws(APIError) -> [String] {
        let levels = path.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false).dropFirst()
        let decoded = levels.compactMap { percentDecoded(Substring($0)) }
        guard decoded.count == levels.count else {
            throw APIError(.badRequest, "the path is not percent-encoded UTF-8")
        }
        return decoded
    }
}
