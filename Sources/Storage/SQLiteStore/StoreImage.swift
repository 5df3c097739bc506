package import KeyValue
package import Posix

/// The entries of a store's file, read page by page without SQLite. That works where SQLite does not: with a damaged
/// root page, on a read-only disk, and while a gateway has the file locked. Values are read when they are asked for.
package struct StoreImage {
    /// What a damaged file has lost.
    package struct Loss: Hashable, Sendable {
        /// Sorted.
        package var keys: [EntryKey] = []
        /// `false` if further entries may be lost, whose keys are not known.
        package var isExact = true

        package static let unknown = Loss(isExact: false)
    }

    private struct Place {
        let page: Int
        let cell: Int
        let checksum: Int64
    }

    /// SQLite gives it to the first table.
    private static let entriesRoot = 2

    /// `nil` if no damage was found.
    package private(set) var loss: Loss?
    private let pages: StorePages
    private var places: [EntryKey: Place] = [:]

    /// `true` for a file that has no table yet.
    package var isBlank: Bool { pages.isEmpty || pages.count == 1 && pages.statedCount == 1 }

    /// For a file that a gateway may write to: what looks like damage counts only if the file has not changed
    /// meanwhile. Throws only if it cannot be opened.
    package init(steadyAt path: String) throws(SystemError) {
        var image = try StoreImage(path: path)
        for _ in 1...8 where image.loss != nil && image.pages.hasChanged { image = try StoreImage(path: path) }
        self = image
    }

    /// Throws only if the file cannot be opened.
    init(path: String) throws(SystemError) {
        pages = try StorePages(path: path)
        guard !isBlank else { return }
        var survey = Survey()
        for number in stride(from: Self.entriesRoot, through: pages.count, by: 1) { survey.add(number, of: pages) }
        places = survey.acceptedPlaces
        let lost = Set(survey.checksums.keys).subtracting(places.keys).sorted()
        let unverified = places.keys.count { survey.checksums[$0] == nil }
        let brokenPages = Set(survey.children.values.joined() + [Self.entriesRoot]).subtracting(survey.children.keys)
        let isComplete = pages.statedCount.map { $0 <= pages.count } ?? false
        let hasChecksums = pages[1].map { $0.firstRange(of: "checksums".utf8) != nil } ?? false
        let hasBadRows = !survey.pagesWithBadRows.isEmpty || survey.entries.count != places.count
        guard !lost.isEmpty || hasBadRows || !brokenPages.isEmpty || !isComplete || hasChecksums && unverified > 0
        else { return }
        // Each table can stand in for the keys of the other.
        let hasAllEntries = survey.isWhole(below: Self.entriesRoot) && survey.entries.count == places.count
        let hasAllChecksums = !survey.checksums.isEmpty && unverified == 0 && brokenPages.count <= 1 && isComplete
        loss = Loss(keys: lost, isExact: hasAllEntries || hasAllChecksums)
    }

    /// The readable entries, sorted by key.
    package var entries: some Sequence<(key: EntryKey, value: [UInt8])> {
        places.keys.sorted().lazy.compactMap { key in value(of: key).map { (key: key, value: $0) } }
    }

    func get(_ key: EntryKey) throws(KeyValueError) -> [UInt8]? {
        guard places[key] != nil else { return nil }
        guard let value = value(of: key) else { throw KeyValueError(.failed, "an entry cannot be read any more") }
        return value
    }

    func scan(_ space: KeySpace, prefix: String, after: String?, limit: Int) throws(KeyValueError) -> [KeyValueEntry] {
        try places.keys.page(of: space, prefix: prefix, after: after, limit: limit).map { key throws(KeyValueError) in
            KeyValueEntry(key: key.text, value: try get(key) ?? [])
        }
    }

    private func value(of key: EntryKey) -> [UInt8]? {
        guard let place = places[key],
            case .entry(key, let value)? = IndexPage(place.page, of: pages)?.row(at: place.cell),
            Database.checksum(of: value) == place.checksum
        else { return nil }
        return value
    }

    /// The rows of all pages, whether or not a tree still leads to them. Free pages have none, as SQLite zeroes them.
    private struct Survey {
        var entries: [EntryKey: [Place]] = [:]
        var checksums: [EntryKey: Int64?] = [:]
        /// By each page that can be read.
        var children: [Int: [Int]] = [:]
        var pagesWithBadRows: Set<Int> = []

        mutating func add(_ number: Int, of pages: StorePages) {
            guard let page = IndexPage(number, of: pages) else { return }
            children[number] = page.children
            for cell in page.cells {
                switch page.row(at: cell) {
                case .entry(let key, let value):
                    let place = Place(page: number, cell: cell, checksum: Database.checksum(of: value))
                    entries[key, default: []].append(place)
                case .checksum(let key, let checksum): checksums[key] = .some(checksum)
                case nil: pagesWithBadRows.insert(number)
                }
            }
        }

        /// An entry whose checksum is lost is accepted, unless the checksum of a missing entry matches it: then one of
        /// the two keys is damaged.
        var acceptedPlaces: [EntryKey: Place] {
            let orphans = Set(checksums.filter { entries[$0.key] == nil }.values.compactMap(\.self))
            var accepted: [EntryKey: Place] = [:]
            for (key, places) in entries {
                if case let checksum?? = checksums[key] {
                    accepted[key] = places.first { $0.checksum == checksum }
                } else if places.count == 1, checksums[key] != nil || !orphans.contains(places[0].checksum) {
                    accepted[key] = places[0]
                }
            }
            return accepted
        }

        func isWhole(below root: Int) -> Bool {
            var visited: Set<Int> = []
            var open = [root]
            while let page = open.popLast() {
                guard visited.insert(page).inserted, !pagesWithBadRows.contains(page), let below = children[page] else {
                    return false
                }
                open += below
            }
            return true
        }
    }
}
