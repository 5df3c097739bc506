// Pure.

/// The wanted filters, the requests sent to the broker, and its answers.
package struct SubscriptionState: Sendable {
    package enum Request: Hashable {
        case subscribe([String])
        case unsubscribe([String])
    }

    package enum Answer: Hashable {
        case subscribed(filter: String, qos: Int)
        case refused(filter: String, reason: String)
    }

    /// Filters per packet. AWS IoT closes the connection if there are more, and small brokers have small buffers.
    static let filtersPerRequest = 8
    static let bytesPerRequest = 4096

    private(set) var wanted: [String]
    /// Filters requested on this connection, answered or not.
    private var requested: Set<String> = []
    /// Filters that the broker's session may contain: all that were ever requested. A session outlives connections and
    /// processes, and keeps sending messages for old filters until they are unsubscribed.
    private var held: Set<String>
    /// Filters unsubscribed on this connection.
    private var unsubscribed: Set<String> = []
    private var pending: [Int32: [String]] = [:]

    /// - Parameter held: Filters that earlier links of the same client requested.
    package init(wanted: [String], held: [String] = []) {
        self.wanted = Self.distinct(wanted)
        self.held = Set(held)
    }

    /// Starts a new connection. All filters are requested again, because the broker may have lost them. If it reports
    /// that the session is gone, there is nothing to unsubscribe.
    package mutating func connected(sessionPresent: Bool) {
        if !sessionPresent { held = [] }
        requested = []
        unsubscribed = []
        pending = [:]
    }

    /// Requests these filters again.
    package mutating func requestAgain(_ filters: [String]) { requested.subtract(filters) }

    package mutating func change(to filters: [String]) {
        wanted = Self.distinct(filters)
    }

    /// The requests to send now. New filters come first, so that no message is missed between the old and the new ones.
    /// After sending a request, call ``sent(_:messageID:)``. `alone`: filters that need a request of their own.
    package mutating func requests(alone: (String) -> Bool = { _ in false }) -> [Request] {
        let keep = Set(wanted)
        let new = wanted.filter { !requested.contains($0) }
        let gone = held.subtracting(keep).subtracting(unsubscribed).sorted()
        requested = keep
        held.formUnion(keep)
        unsubscribed = unsubscribed.subtracting(keep).union(gone)
        let single = new.filter(alone)
        return Self.split(new.filter { !alone($0) }).map(Request.subscribe) + single.map { .subscribe([$0]) }
            + Self.split(gone).map(Request.unsubscribe)
    }

    package mutating func sent(_ filters: [String], messageID: Int32) {
        pending[messageID] = filters
    }

    /// The broker's answer to one SUBSCRIBE: a granted QoS or a failure (128 and above) for each filter.
    package mutating func answered(messageID: Int32, codes: [Int32], reason: (Int32) -> String) -> [Answer] {
        guard let filters = pending.removeValue(forKey: messageID) else { return [] }
        return filters.enumerated().map { index, filter in
            guard index < codes.count else {
                return .refused(filter: filter, reason: "the broker did not answer for this filter")
            }
            let code = codes[index]
            return code < 128
                ? .subscribed(filter: filter, qos: Int(code)) : .refused(filter: filter, reason: reason(code))
        }
    }

    private static func distinct(_ filters: [String]) -> [String] {
        Set(filters).sorted()
    }

    private static func split(_ filters: [String]) -> [[String]] {
        var result: [[String]] = []
        var bytes = 0
        for filter in filters {
            let size = filter.utf8.count + 3
            if let last = result.last, last.count < filtersPerRequest, bytes + size <= bytesPerRequest {
                result[result.count - 1].append(filter)
                bytes += size
            } else {
                result.append([filter])
                bytes = size
            }
        }
        return result
    }
}
