import Uploads

/// Headers in the order in which they are sent or received. Names are compared without case.
struct HTTPHeaders: ExpressibleByDictionaryLiteral, Sendable {
    private(set) var fields: [(name: String, value: String)] = []

    init(dictionaryLiteral fields: (String, String)...) {
        for (name, value) in fields { self[name] = value }
    }

    /// The first value with this name. Setting a value replaces all headers with this name.
    subscript(name: String) -> String? {
        get { fields.first { Self.areEqual($0.name, name) }?.value }
        set {
            fields.removeAll { Self.areEqual($0.name, name) }
            if let newValue { fields.append((name, newValue)) }
        }
    }

    mutating func append(_ name: String, _ value: String) { fields.append((name, value)) }

    private static func areEqual(_ one: String, _ other: String) -> Bool { one.lowercased() == other.lowercased() }
}

/// A request, with its TLS files and proxy.
struct HTTPRequest: Sendable {
    struct TLSFiles: Sendable {
        /// PEM files, as in ``HTTPSinkConfiguration``.
        var caFile: String?
        var certFile: String?
        var keyFile: String?
    }

    struct Proxy: Sendable {
        /// `http://HOST:PORT`
        var url: String
        var username: String?
        var password: String?
    }

    var url: String
    var method = "POST"
    var headers: HTTPHeaders = [:]
    var body: [UInt8] = []
    var timeout: RequestTimeout
    var answerBytes = HTTPResponse.bodyBytes
    var tls = TLSFiles()
    var proxy: Proxy?
    var digestLogin: (username: String, password: String)?
    var meter: TrafficMeter?
    /// `true` if the connection is to be kept as long as possible, and with few bytes.
    var isMetered = false
    /// Set if the body is an e-mail.
    var mail: (account: MailAccount, password: String?)?
}
