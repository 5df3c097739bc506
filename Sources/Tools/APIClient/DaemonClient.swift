package import APIDocuments
package import Console
import Glibc
package import Model

/// A blocking HTTP client for the daemon's socket. A command has nothing else to do while it waits.
package struct DaemonClient {
    package let path: String

    /// Limit for a document or for one line of a stream. The daemon's answers are shorter, so a longer one comes from
    /// another program.
    private static let documentBytes = 256 << 20
    /// Longest wait for the next bytes. The daemon answers within 10 s, if only with an error.
    package var timeout: Duration

    /// Replaces the socket at ``path``, for one request.
    private var connection: SocketConnection?

    /// A client for one request on this connection. `name` is for messages.
    package init(_ connection: SocketConnection, name: String) {
        self.init(path: name)
        self.connection = connection
    }

    package init(path: String, timeout: Duration = .seconds(20)) {
        self.path = path
        self.timeout = timeout
    }

    /// A JSON answer with any status.
    package struct Answer {
        package let status: Int
        package let bytes: [UInt8]
        package let json: JSONValue

        /// `nil` after a success.
        package var error: ErrorDocument? { status == 200 ? nil : try? ErrorDocument(reading: json) }

        /// The daemon's error, if this is one.
        package var failure: Failure? {
            guard let error else { return nil }
            let hint = error.hint.map { "; \($0)" } ?? ""
            return Failure((400..<500).contains(status) ? .usage : .unhealthy, error.error + hint)
        }

        /// Throws the daemon's error, if this is one.
        package func document<Content: DocumentValue>(as type: Content.Type = Content.self) throws -> Content {
            if let failure { throw failure }
            return try Content(answer: json)
        }
    }

    /// Returns the body of the answer to a GET request.
    package func get(_ target: String) throws -> [UInt8] { try body(of: open(target)) }

    /// Sends a POST request, and returns its answer.
    package func post<Content: DocumentValue>(_ target: String, as type: Content.Type = Content.self) throws -> Content
    {
        try exchange("POST", target).document()
    }

    /// Sends any request. Fields without a value are left out.
    package func exchange(_ method: String, _ target: String, fields: [(String, String?)] = [], body: String = "")
        throws
        -> Answer
    {
        var response = try send(method, target, fields: fields, body: body)
        let status = try response.readHead()
        let answer = try answer(status, response)
        if method != "GET", let notice = answer.json["unsaved"]?.string { printMessage(notice) }
        return answer
    }

    /// Returns the answer to a GET request.
    package func document<Content: DocumentValue>(_ target: String, as type: Content.Type = Content.self) throws
        -> Content
    {
        try Content(answer: json(target))
    }

    /// Returns the answer to a GET request, which may be any JSON.
    package func json(_ target: String) throws -> JSONValue {
        guard let value = JSONValue(try get(target)) else { throw broken("the answer is not JSON") }
        return value
    }

    /// Calls `begin` once the daemon answers, then `line` for each non-blank line of its stream, without the line feed.
    /// Calls `pause` whenever no complete line is left.
    package func lines(
        _ target: String, fields: [(String, String?)] = [], begin: () throws -> Void,
        line: (ArraySlice<UInt8>) throws -> Void, pause: () throws -> Void = {}
    ) throws {
        var answer = try open(target, fields: fields)
        try begin()
        var rest: [UInt8] = []
        while let bytes = try answer.next() {
            rest.append(contentsOf: bytes)
            var start = rest.startIndex
            while let end = Self.endOfLine(in: rest, from: start) {
                if start < end { try line(rest[start..<end]) }
                start = end + 1
            }
            rest.removeFirst(start)
            guard rest.count <= Self.documentBytes else { throw broken("the answer is too long") }
            try pause()
        }
    }

    private static func endOfLine(in bytes: [UInt8], from start: Int) -> Int? {
        bytes.withUnsafeBytes { buffer in
            guard let base = buffer.baseAddress else { return nil }
            return memchr(base + start, 0x0A, buffer.count - start).map { UnsafeRawPointer($0) - base }
        }
    }

    private func open(_ target: String, fields: [(String, String?)] = []) throws -> HTTPResponse {
        var response = try send("GET", target, fields: fields)
        let status = try response.readHead()
        if status != 200, let failure = try answer(status, response).failure { throw failure }
        return response
    }

    private func send(_ method: String, _ target: String, fields: [(String, String?)] = [], body: String = "") throws
        -> HTTPResponse
    {
        var head = "\(method) \(target) HTTP/1.1\r\nHost: covey\r\nConnection: close\r\n"
        for case (let name, let value?) in fields + [("Content-Length", body.isEmpty ? nil : "\(body.utf8.count)")] {
            guard value.utf8.allSatisfy({ $0 >= 0x20 }) else {
                throw Failure(.usage, "\(value) contains control characters")
            }
            head += "\(name): \(value)\r\n"
        }
        let connection = try connection ?? connect()
        try connection.send(head + "\r\n" + body)
        return HTTPResponse(connection)
    }

    private func body(of response: HTTPResponse) throws -> [UInt8] {
        var (response, body) = (response, [UInt8]())
        while let bytes = try response.next() {
            body.append(contentsOf: bytes)
            guard body.count <= Self.documentBytes else { throw broken("the answer is too long") }
        }
        return body
    }

    private func answer(_ status: Int, _ response: HTTPResponse) throws -> Answer {
        let bytes = try body(of: response)
        guard let json = JSONValue(bytes), status == 200 || (try? ErrorDocument(reading: json)) != nil else {
            throw broken(
                status == 200
                    ? "the answer is not JSON"
                    : "the program at this socket is not a covey gateway (HTTP status \(status))")
        }
        return Answer(status: status, bytes: bytes, json: json)
    }

    private func connect() throws -> SocketConnection {
        do {
            return try SocketConnection(path: path, timeout: timeout)
        } catch .pathTooLong {
            throw Failure(.usage, "\(path): a socket path must have 1 to 107 bytes")
        } catch .refused(let number) {
            throw Failure(.noDaemon, SocketDiagnosis.text(path, errno: number))
        }
    }

    private func broken(_ why: String) -> Failure { Failure(.noDaemon, "no gateway answers at \(path): \(why)") }
}

/// Percent-encodes a query value. ASCII letters, digits and `-._~*/` stay as they are.
package func percentEncoded(_ text: String) -> String { text.percentEncoded(keeping: "*/") }

/// Returns a request target with its parameters: `/v1/tail?glob=soil-*`.
package func target(_ path: String, globs: [String], _ others: [(name: String, value: String)] = []) -> String {
    let parts = globs.map { "glob=" + percentEncoded($0) } + others.map { $0.name + "=" + percentEncoded($0.value) }
    return parts.isEmpty ? path : path + "?" + parts.joined(separator: "&")
}
