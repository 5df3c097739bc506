import Model

/// What a gateway tells the others every second. Each report is complete, so a lost one needs no repair.
///
/// | field | form |
/// |---|---|
/// | run, sequence | 8 bytes; varint |
/// | address | a byte: 1 holder, 2 ready |
/// | offers | varint count; each: 8 bytes of id, a byte that is 1 if it is able, and an optional varint term |
/// | handicap | a byte, which earlier versions lack |
/// | more | ignored: fields of later versions |
struct DutyReport: Sendable {
    struct Offer: Hashable, Sendable {
        var isAble = true
        /// Set while the gateway holds the duty. A successor has a higher term than its predecessor.
        var term: UInt64?
    }

    /// More than the devices, rules, notifiers and uploads of a gateway together.
    private static let offerLimit = 2 * Limits.devices
    private static let termLimit = 1 << 48

    let run: UInt64
    let sequence: UInt64
    let address: AddressState
    let offers: [DutyID: Offer]
    let handicap: Handicap

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(fixed: run)
        bytes.append(varint: sequence)
        bytes.append((address.isHolder ? 1 : 0) | (address.isReady ? 2 : 0))
        bytes.append(list: offers.sorted { $0.key < $1.key }) { bytes, entry in
            bytes.append(fixed: entry.key.rawValue)
            bytes.append(flag: entry.value.isAble)
            bytes.append(optional: entry.value.term) { $0.append(varint: $1) }
        }
        bytes.append(handicap.rawValue)
        return bytes
    }
}

extension DutyReport {
    init(encoded: [UInt8]) throws {
        var reader = ByteReader(encoded)
        run = try reader.fixed(UInt64.self)
        sequence = try reader.varint()
        let flags = try reader.byte()
        address = AddressState(isHolder: flags & 1 != 0, isReady: flags & 2 != 0)
        let entries = try reader.list(limit: Self.offerLimit, "offers") { reader in
            let id = DutyID(try reader.fixed(UInt64.self))
            let isAble = try reader.flag()
            let term = try reader.optional { UInt64(try $0.count(limit: Self.termLimit, "term")) }
            return (id, Offer(isAble: isAble, term: term))
        }
        offers = Dictionary(entries) { first, _ in first }
        handicap = reader.isAtEnd ? [] : Handicap(rawValue: try reader.byte())
    }
}
