import NIOHTTP1

/// A request for shared state, the site, commands, alarms, relays, notifiers, the page, or other gateways. Unlike the
/// other routes, these use methods, fields and bodies.
package struct ResourceRequest: Sendable {
    /// `GET` stands for `HEAD` too.
    package let method: String
    /// The levels after `/v1/`, decoded: the resource, a bucket, and all the rest as a key.
    package let path: [String]
    package var parameters: Parameters
    package let body: [UInt8]
    /// The name of the phone whose token it has.
    package internal(set) var author: String?
    /// `true` for a client of the Unix socket, who may see secrets.
    package internal(set) var isFromOwner: Bool = false
    private let fields: HTTPHeaders

    /// `nil` for other targets.
    init?(_ head: HTTPRequestHead, body: [UInt8], limits: ControlLimits) throws(ControlError) {
        guard head.uri.hasPrefix("/v1/") else { return nil }
        let halves = head.uri.utf8.dropFirst(4).split(
            separator: UInt8(ascii: "?"), maxSplits: 1, omittingEmptySubsequences: false)
        let levels = halves[0].split(separator: UInt8(ascii: "/"), maxSplits: 2, omittingEmptySubsequences: false).map(
            Substring.init)
        guard
            ["state", "site", "alarms", "relays", "override", "notify", "page", "retired", "corrections", "rules"]
                .contains(levels[0])
                || levels.count == 1
                    && ["command", "messages", "gateways", "web", "catalogue", "chart", "report"].contains(levels[0])
                || levels == ["devices"] && halves.count > 1
        else { return nil }
        path = levels.compactMap(percentDecoded)
        guard path.count == levels.count else {
            throw ControlError(.badRequest, "the path is not percent-encoded UTF-8")
        }
        method = head.method == .HEAD ? "GET" : head.method.rawValue
        parameters = try Parameters(halves.count > 1 ? Substring(halves[1]) : "", limits: limits)
        self.body = body
        fields = head.headers
    }

    package func field(_ name: String) -> String? { fields.first(name: name) }
}

package enum ResourceResponse: Sendable {
    case document(status: Int, fields: [(String, String)], json: [UInt8])
    /// Each chunk is one or more whole server-sent events.
    case events(LineStream)
    case csv(LineStream)
}
