// Pure.
import LogFormat
import Model

extension MissingMessages {
    /// The stamp of a live message at whose time all routes but the new ones were subscribed to.
    struct Subscription: Sendable {
        let run: UInt64
        let uptime: UInt64
        let time: UnixTime
    }

    /// Raw values are part of the record.
    enum NewRoute: UInt8, Sendable {
        /// The session may still have messages from an earlier subscription to it, which a gap follows.
        case addition
        case replacement
    }

    /// What the next process needs to go on counting.
    ///
    /// | field | form |
    /// |---|---|
    /// | 0 | 8 bytes. Version 0.2 expects a hash of its routes, and so begins to count anew |
    /// | run, uptime, time | 8 bytes, varint, signed varint: the subscription |
    /// | flags | bit 0: has had peers; bit 1: no subscription; bit 2: time is the first message's. Version 0.2 ends here |
    /// | new routes | varint count; 4 bytes and a byte for its kind each |
    /// | gaps | a page of a `StampSet` |
    struct Record: Sendable {
        var subscription: Subscription?
        /// The time of the first message that arrived before the subscription was confirmed, such as a queued one.
        var firstMessageTime: UnixTime?
        var hasHadPeers = false
        var newRoutes: [UInt32: NewRoute] = [:]
        /// Numbers that were skipped, and are not counted yet.
        var gaps = StampSet()

        /// With these limits it fits a small record of the ring.
        static let gapLimit = 12
        private static let newRouteLimit = 64

        /// Streams with a message since then are counted on by the next process.
        var countedSince: UnixTime? { subscription?.time ?? firstMessageTime }

        var bytes: [UInt8] {
            let time = newRoutes.count <= Self.newRouteLimit ? countedSince : nil
            let subscription = time == nil ? nil : subscription
            var flags: UInt8 = hasHadPeers ? 1 : 0
            if subscription == nil { flags |= 2 }
            if subscription == nil, time != nil { flags |= 4 }
            let routes = time == nil ? [] : newRoutes.sorted { $0.key < $1.key }
            var bytes: [UInt8] = []
            bytes.append(fixed: UInt64(0))
            bytes.append(fixed: subscription?.run ?? 0)
            bytes.append(varint: subscription?.uptime ?? 0)
            bytes.append(signed: time?.rawValue ?? 0)
            bytes.append(flags)
            bytes.append(varint: UInt64(routes.count))
            for (route, kind) in routes {
                bytes.append(fixed: route)
                bytes.append(kind.rawValue)
            }
            return bytes + (gaps.pages.first ?? [])
        }

        init() {}

        init(_ bytes: [UInt8]) throws(FormatError) {
            var reader = ByteReader(bytes, 0..<bytes.count)
            _ = try reader.fixed(UInt64.self)
            subscription = try Subscription(
                run: reader.fixed(UInt64.self), uptime: reader.varint(), time: UnixTime(reader.signed()))
            let flags = try reader.byte()
            hasHadPeers = flags & 1 != 0
            if flags & 4 != 0 { firstMessageTime = subscription?.time }
            if flags & 2 != 0 { subscription = nil }
            guard !reader.isAtEnd else { return }
            for _ in 0..<(try reader.count(limit: Self.newRouteLimit, "routes")) {
                let route = try reader.fixed(UInt32.self)
                newRoutes[route] = NewRoute(rawValue: try reader.byte()) ?? .addition
            }
            gaps = try StampSet(page: Array(bytes[reader.position...]))
        }
    }
}
