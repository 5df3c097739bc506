import KeyValue

/// A page of an SQLite table `WITHOUT ROWID`. Its interior pages have rows too.
struct IndexPage {
    /// A row of one of the store's two tables.
    enum Row {
        case entry(EntryKey, value: [UInt8])
        /// `nil` if an earlier version has written the entry.
        case checksum(EntryKey, Int64?)
    }

    private static let interiorType: UInt8 = 2
    private static let leafType: UInt8 = 10
    private static let payloadLimit = 2 * KeyValueLimits.valueBytes

    /// The numbers of the pages below it.
    private(set) var children: [Int] = []
    /// The position of each row.
    private(set) var cells: [Int] = []
    private let bytes: [UInt8]
    private let pages: StorePages

    /// `nil` for a page of another kind, or one that is damaged.
    init?(_ number: Int, of pages: StorePages) {
        guard let bytes = pages[number], bytes[0] == Self.interiorType || bytes[0] == Self.leafType else { return nil }
        self.bytes = bytes
        self.pages = pages
        let isInterior = bytes[0] == Self.interiorType
        let headerBytes = isInterior ? 12 : 8
        let count = bytes.number(at: 3, bytes: 2)
        guard headerBytes + 2 * count <= bytes.count else { return nil }
        cells = (0..<count).map { bytes.number(at: headerBytes + 2 * $0, bytes: 2) }
        guard isInterior else { return }
        children = (cells + [8]).map { bytes.number(at: $0, bytes: 4) }
        cells = cells.map { $0 + 4 }
    }

    /// `nil` if it cannot be read.
    func row(at cell: Int) -> Row? {
        guard let record = payload(at: cell) else { return nil }
        var position = 0
        guard let headerBytes = record.varint(at: &position), let spaceType = record.varint(at: &position),
            let keyType = record.varint(at: &position), let lastType = record.varint(at: &position),
            position == headerBytes, spaceType >= 13, spaceType % 2 == 1, keyType >= 12, keyType % 2 == 0,
            case let keyStart = position + (spaceType - 13) / 2, case let keyEnd = keyStart + (keyType - 12) / 2,
            keyEnd <= record.count,
            let space = String(validating: record[position..<keyStart], as: UTF8.self).flatMap(
                KeySpace.init(validating:))
        else { return nil }
        let key = EntryKey(space, bytes: Array(record[keyStart..<keyEnd]))
        let rest = record[keyEnd...]
        switch (lastType, rest.count) {
        case (0, 0): return .checksum(key, nil)
        case (8, 0), (9, 0): return .checksum(key, Int64(lastType - 8))
        case (1, 1), (2, 2), (3, 3), (4, 4), (5, 6), (6, 8):
            return .checksum(key, rest.reduce(record[keyEnd] < 0x80 ? 0 : -1) { $0 << 8 | Int64($1) })
        case (12 + 2 * rest.count, _): return .entry(key, value: Array(rest))
        default: return nil
        }
    }

    /// A long one continues in a chain of overflow pages, each of which begins with the number of the next.
    private func payload(at cell: Int) -> [UInt8]? {
        var position = cell
        guard let size = bytes.varint(at: &position), size <= Self.payloadLimit else { return nil }
        let local = localBytes(of: size)
        guard position + local <= bytes.count else { return nil }
        var payload = Array(bytes[position..<position + local])
        var next = bytes.number(at: position + local, bytes: 4)
        while payload.count < size {
            guard let page = pages[next] else { return nil }
            payload += page.dropFirst(4).prefix(size - payload.count)
            next = page.number(at: 0, bytes: 4)
        }
        return payload
    }

    /// The part of a payload that is on the page itself, by SQLite's formula.
    private func localBytes(of size: Int) -> Int {
        let most = (bytes.count - 12) * 64 / 255 - 23
        let least = (bytes.count - 12) * 32 / 255 - 23
        guard size > most else { return size }
        let fitting = least + (size - least) % (bytes.count - 4)
        return fitting <= most ? fitting : least
    }
}

extension [UInt8] {
    /// SQLite's variable-length integer, as far as sizes need it.
    fileprivate func varint(at position: inout Int) -> Int? {
        var value = 0
        for byte in dropFirst(position).prefix(4) {
            position += 1
            value = value << 7 | Int(byte & 0x7F)
            if byte < 0x80 { return value }
        }
        return nil
    }
}
