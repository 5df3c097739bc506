/// What the log of mosquitto tells of its clients. The lines that matter are:
/// ```
/// 1798581682: New connection from 10.0.0.7:43256 on port 1883.
/// 1798581682: New client connected from 10.0.0.7:43256 as bed3 (p2, c1, k60, u'sensor').
/// 1798581682: Client bed3 disconnected, not authorised.
/// 1798581682: Client bed3 disconnected due to oversize packet.
/// 1798581682: covey: refused a command of button to cmnd/pump/POWER
/// ```
/// In place of the id of a refused client, version 2.0.11 writes `<unknown>`. Version 2.1 writes:
/// ```
/// 1798581682: Client bed3 [10.0.0.7:43256] disconnected: not authorised.
/// 1798581682: Client bed3 [10.0.0.7:43256] disconnected: oversize packet.
/// ```
struct BrokerLog: Sendable {
    /// A client that the broker has turned away.
    private struct RefusedClient {
        var count = 0
        var last = Duration.zero
    }

    private static let limit = 1024
    /// A person who mistypes a password is not reported.
    private static let reportedCount = 2
    /// Sensors that sleep try once in an hour, or less often.
    private static let memory = Duration.seconds(2 * 3600)
    /// A client sends its login within this time.
    private static let loginTime = Duration.seconds(5)

    /// Connections without a login, as `HOST:PORT`.
    private var pending: [(endpoint: String, at: Duration)] = []
    /// By the client's host, or by its id if the host is unknown.
    private var refusedLogins: [String: RefusedClient] = [:]
    private var oversized: [String: RefusedClient] = [:]
    private var commanding: [String: RefusedClient] = [:]
    /// The user of each connection.
    private(set) var users: [String: String] = [:]

    mutating func read(_ line: String, now: Duration) {
        pending.removeAll { now - $0.at > Self.loginTime }
        guard let start = line.firstRange(of: ": ")?.upperBound else { return }
        let text = line[start...]
        if let endpoint = text.between("New connection from ", " on port ") {
            pending = pending.suffix(Self.limit - 1) + [(endpoint, now)]
        } else if let endpoint = text.between("New client connected from ", " as ") {
            pending.removeAll { $0.endpoint == endpoint }
            refusedLogins[Self.host(of: endpoint)] = nil
            if let id = text.between("New client connected from \(endpoint) as ", " (p") { refusedLogins[id] = nil }
            guard users.count < Self.limit * 8, let user = text.ranges(of: ", u'").last else { return }
            users[endpoint] = String(text[user.upperBound...].dropLast(3))
        } else if let id = text.between("Client ", " disconnected, not authorised.") {
            // The line does not name the connection, so the host is known only if one host waits.
            let hosts = Set(pending.map { Self.host(of: $0.endpoint) })
            var client = id
            if hosts.count == 1 { client = Self.host(of: pending.removeFirst().endpoint) }
            guard client != "<unknown>", !id.hasPrefix("covey-") else { return }
            Self.count(client, in: &refusedLogins, now: now)
        } else if let id = text.between("Client ", " disconnected due to oversize packet.") {
            Self.count(id, in: &oversized, now: now)
        } else if let id = text.between("covey: refused a command of ", " to ") {
            Self.count(id, in: &commanding, now: now)
        } else if let (id, endpoint) = text.client(disconnectedFor: "not authorised") {
            if !id.hasPrefix("covey-") { Self.count(Self.host(of: endpoint), in: &refusedLogins, now: now) }
        } else if let (id, _) = text.client(disconnectedFor: "oversize packet") {
            Self.count(id, in: &oversized, now: now)
        }
    }

    private static func count(_ client: String, in refusals: inout [String: RefusedClient], now: Duration) {
        refusals = refusals.filter { now - $0.value.last < memory }
        guard refusals.count < limit || refusals[client] != nil else { return }
        refusals[client, default: RefusedClient()].count += 1
        refusals[client]?.last = now
    }

    static func host(of endpoint: String) -> String {
        String(endpoint[..<(endpoint.lastIndex(of: ":") ?? endpoint.endIndex)].trimmingPrefix("::ffff:"))
    }

    mutating func forgetRefusedLogins() { refusedLogins = [:] }

    /// Forgets the users of connections that have ended.
    mutating func keepUsers(of endpoints: Set<String>) { users = users.filter { endpoints.contains($0.key) } }

    /// Hosts or ids, sorted.
    func clientsWithRefusedLogin(now: Duration) -> [String] {
        refusedLogins.filter { $0.value.count >= Self.reportedCount && now - $0.value.last < Self.memory }.keys.sorted()
    }

    /// Ids, sorted.
    func clientsWithRefusedCommand(now: Duration) -> [String] {
        commanding.filter { now - $0.value.last < Self.memory }.keys.sorted()
    }

    /// Ids, sorted.
    func clientsWithOversizedMessage(now: Duration) -> [String] {
        oversized.filter { now - $0.value.last < Self.memory }.keys.sorted()
    }
}

extension Substring {
    /// Reads a line of version 2.1.
    fileprivate func client(disconnectedFor reason: String) -> (id: String, endpoint: String)? {
        guard hasSuffix("] disconnected: \(reason)."), let id = between("Client ", " ["),
            let bracket = lastIndex(of: "["), let endpoint = self[bracket...].between("[", "]")
        else { return nil }
        return (id, endpoint)
    }

    /// The text between a beginning and the first `end`, shortened to a length for messages.
    fileprivate func between(_ prefix: String, _ end: String) -> String? {
        guard hasPrefix(prefix) else { return nil }
        let rest = dropFirst(prefix.count)
        return rest.firstRange(of: end).map { String(rest[..<$0.lowerBound].prefix(64)) }
    }
}
