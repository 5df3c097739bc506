// Pure.
import LogFormat
import Model

/// The routes that one gateway has had at a broker, and which of them have replaced each other.
///
/// The routes that one edit removes and adds form a *lineage*, and later edits extend it. Two routes of a lineage that
/// were never configured together are versions of one device. Routes are given as in ``StampStream/route``.
struct RouteHistory: Equatable, Sendable {
    enum Relation {
        case unrelated
        case configuredTogether
        case replaced
    }

    /// Edits are numbered from 1.
    private struct Entry: Equatable, Sendable {
        var added: UInt64
        var removed: UInt64?
        /// The last edit that has extended its lineage.
        var lineage: UInt64?
    }

    private static let entriesPerPage = 64
    /// About 4 KiB of the ring's small records.
    private static let savedLimit = StampUpdate.routePageLimit * entriesPerPage
    /// Three bytes, so that a page fits a record.
    private static let editLimit = 1 << 21 - 1

    private var entries: [UInt32: Entry] = [:]

    init() {}

    var current: Set<UInt32> { Set(entries.filter { $0.value.removed == nil }.keys) }

    /// `true` if it was never saved, or had too many routes for that.
    var mayLackRoutes: Bool { entries.isEmpty || entries.count >= Self.savedLimit }

    /// The part that peers need.
    var lineages: RouteHistory { RouteHistory(entries: entries.filter { $0.value.lineage != nil }) }

    func hasLineage(_ route: UInt32) -> Bool { entries[route]?.lineage != nil }

    func isReplaced(_ route: UInt32) -> Bool { entries[route].map { $0.lineage != nil && $0.removed != nil } ?? false }

    func relation(_ one: UInt32, _ other: UInt32) -> Relation {
        guard let one = entries[one], let other = entries[other] else { return .unrelated }
        if max(one.added, other.added) < min(one.removed ?? .max, other.removed ?? .max) { return .configuredTogether }
        return one.lineage != nil && one.lineage == other.lineage ? .replaced : .unrelated
    }

    /// Adds routes that the gateway had before its history began.
    mutating func assume(_ routes: Set<UInt32>) {
        for route in routes.sorted() where entries[route] == nil { entries[route] = Entry(added: 0) }
    }

    /// Records an edit, and returns the routes that it adds.
    mutating func update(to routes: Set<UInt32>) -> Set<UInt32> {
        let before = current
        let added = routes.subtracting(before)
        let removed = before.subtracting(routes)
        let edit = (entries.values.map { $0.removed ?? $0.added }.max() ?? 0) + 1
        for route in removed.sorted() { entries[route]?.removed = edit }
        for route in added.sorted() { entries[route] = Entry(added: edit, lineage: entries[route]?.lineage) }
        if !added.isEmpty, !removed.isEmpty { join(added.union(removed), as: edit) }
        forgetOldest(beyond: max(routes.count, Self.savedLimit / 2))
        if edit > Self.editLimit {
            entries = [:]
            assume(routes)
        }
        return added
    }

    private mutating func join(_ routes: Set<UInt32>, as lineage: UInt64) {
        let joined = Set(routes.compactMap { entries[$0]?.lineage })
        let relatives = entries.filter { $0.value.lineage.map(joined.contains) ?? false }.keys
        for route in routes.union(relatives).sorted() { entries[route]?.lineage = lineage }
    }

    private mutating func forgetOldest(beyond limit: Int) {
        let former = entries.compactMap { route, entry in entry.removed.map { (edit: $0, route: route) } }
        for (_, route) in former.sorted(by: <).dropLast(limit) { entries[route] = nil }
    }
}

// A page is a sequence of entries: the route in 4 bytes, and varints for `added`, `removed` and `lineage`, with 0 for
// none. Each page is valid by itself.
extension RouteHistory {
    /// The present routes come first, and then those that were removed last.
    var pages: [[UInt8]] {
        let sorted = entries.sorted {
            ($1.value.removed ?? .max, $0.value.added, $0.key) < ($0.value.removed ?? .max, $1.value.added, $1.key)
        }
        return stride(from: 0, to: min(sorted.count, Self.savedLimit), by: Self.entriesPerPage).map { start in
            var page: [UInt8] = []
            for (route, entry) in sorted[start...].prefix(Self.entriesPerPage) {
                page.append(fixed: route)
                for edit in [entry.added, entry.removed, entry.lineage] { page.append(varint: edit ?? 0) }
            }
            return page
        }
    }

    /// Arbitrary bytes give a history or an error, and never trap.
    init(pages: [[UInt8]]) throws(FormatError) {
        for page in pages.prefix(StampUpdate.routePageLimit) {
            var reader = ByteReader(page, 0..<page.count)
            while !reader.isAtEnd {
                let route = try reader.fixed(UInt32.self)
                entries[route] = try Entry(
                    added: Self.edit(&reader) ?? 0, removed: Self.edit(&reader), lineage: Self.edit(&reader))
            }
        }
    }

    private init(entries: [UInt32: Entry]) { self.entries = entries }

    private static func edit(_ reader: inout ByteReader) throws(FormatError) -> UInt64? {
        let number = try reader.count(limit: editLimit, "edit")
        return number == 0 ? nil : UInt64(number)
    }
}
