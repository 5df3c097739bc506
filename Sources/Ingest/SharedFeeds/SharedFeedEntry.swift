// Pure.
import Model

/// The announcement of a gateway that it is connected to a broker and reads these routes.
package struct SharedFeedEntry: Hashable, Sendable {
    /// The routes by their ids, each list ascending.
    package struct Routes: Hashable, Sendable {
        /// Grows with every change of ids or roles.
        var revision: UInt64 = 0
        /// The gateway processes its share of these.
        package internal(set) var primary: [RouteID] = []
        /// The gateway only stands by for these, as others read them before it did.
        package internal(set) var backup: [RouteID] = []

        func contains(_ route: RouteID) -> Bool { primary.holds(route) || backup.holds(route) }
    }

    /// A new one each time the gateway begins to read.
    package let epoch: UInt64
    package var routes: Routes
    /// `true` if the gateway has received all messages that the broker had queued for it.
    let isCurrent: Bool
    /// `true` if the broker had kept the gateway's session, and so its messages from the time before the connection.
    let hasSession: Bool
    /// `false` while the gateway's ring is not writable.
    let canStore: Bool

    init(epoch: UInt64, routes: Routes, isCurrent: Bool = true, hasSession: Bool = false, canStore: Bool = true) {
        self.canStore = canStore
        self.hasSession = hasSession
        self.epoch = epoch
        self.routes = routes
        self.isCurrent = isCurrent
    }

    /// The page with the flags.
    ///
    /// | field | form |
    /// |---|---|
    /// | epoch | 8 bytes |
    /// | pages | varint: number of pages |
    /// | count, routes | varint; 8 bytes each. Sent empty, and ignored |
    /// | flags | varint; bits 0 and 2: always set; bit 1: not current; bit 3: has a session; bit 4: cannot store |
    /// | revision | varint. There are ``routePages`` of this revision |
    /// | more | ignored: fields of later versions |
    package var pages: [[UInt8]] {
        let bits = [true, !isCurrent, true, hasSession, !canStore]
        let flags: UInt64 = bits.indices.filter { bits[$0] }.reduce(0) { $0 | 1 << UInt64($1) }
        return paginate([]) { _ in [flags, routes.revision] }
    }

    /// The ids, primary ones first, in parts that fit into the gossiped state. The pages have the same form, with the
    /// number of their primary routes in place of the flags.
    var routePages: [[UInt8]] {
        paginate(routes.primary + routes.backup) { part in
            [UInt64(part.clamped(to: routes.primary.indices).count), routes.revision]
        }
    }

    private func paginate(_ routes: [RouteID], trailer: (Range<Int>) -> [UInt64]) -> [[UInt8]] {
        let size = SharedFeedLimits.routesPerPage
        let count = min(max(1, (routes.count + size - 1) / size), SharedFeedLimits.pages)
        return (0..<count).map { page in
            let part = routes.dropFirst(page * size).prefix(size)
            var bytes: [UInt8] = []
            bytes.append(fixed: epoch)
            bytes.append(varint: UInt64(count))
            bytes.append(varint: UInt64(part.count))
            for route in part { bytes.append(fixed: route.rawValue) }
            for number in trailer(part.indices) { bytes.append(varint: number) }
            return bytes
        }
    }

    /// `nil` if a page is missing, invalid, or of another epoch or revision: pages arrive one by one.
    init?(pages: [[UInt8]], routePages: [[UInt8]]) {
        guard let first = Page.all(pages)?.first, let lists = Page.all(routePages),
            lists.first?.epoch == first.epoch, lists.first?.revision == first.revision
        else { return nil }
        let routes = Routes(
            revision: first.revision, primary: lists.flatMap { $0.routes.prefix(Int(clamping: $0.flags)) }.sorted(),
            backup: lists.flatMap { $0.routes.dropFirst(Int(clamping: $0.flags)) }.sorted())
        self.init(
            epoch: first.epoch, routes: routes, isCurrent: first.flags & 2 == 0, hasSession: first.flags & 8 != 0,
            canStore: first.flags & 16 == 0)
    }

    private struct Page {
        let epoch: UInt64
        let count: Int
        var routes: [RouteID] = []
        let flags: UInt64
        let revision: UInt64

        /// `nil` unless the pages are complete and belong together.
        static func all(_ pages: [[UInt8]]) -> [Page]? {
            let parts = pages.compactMap { try? Page($0) }
            let belongTogether = parts.allSatisfy {
                $0.count == pages.count && $0.epoch == parts[0].epoch && $0.revision == parts[0].revision
            }
            return parts.count == pages.count && belongTogether ? parts : nil
        }

        init(_ page: [UInt8]) throws(FormatError) {
            var reader = ByteReader(page, 0..<page.count)
            epoch = try reader.fixed(UInt64.self)
            count = try reader.count(limit: SharedFeedLimits.pages, "pages")
            for _ in 0..<(try reader.count(limit: SharedFeedLimits.routesPerPage, "routes")) {
                routes.append(RouteID(try reader.fixed(UInt64.self)))
            }
            flags = try reader.varint()
            revision = try reader.varint()
        }
    }
}
