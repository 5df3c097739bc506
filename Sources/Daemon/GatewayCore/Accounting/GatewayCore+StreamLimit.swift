import LogFormat
import Model
import RingLog

extension GatewayCore {
    /// A position, with the age of its log in place of the id.
    private typealias Place = (log: Int, offset: Offset)

    /// This many more are dissolved than the limit demands, as each search visits all streams.
    private static let dissolvedAhead: Int = 64

    /// Keeps the number of streams within ``Ledger/streamLimit``, and all totals as they are. Call it before the
    /// records of streams are put: a power cut between the two then loses a count, but never doubles one.
    ///
    /// Readings of a dissolved stream may still be pending. When they complete, ``openRows(_:)`` takes them from
    /// ``Ledger/unattributed``.
    mutating func dissolveSurplusStreams() {
        let surplus = ledger.streamCount - Ledger.streamLimit
        guard surplus > 0 else { return }
        let ages: [LogID: Int] = Dictionary(ring.logs.enumerated().map { ($1.log, $0) }) { $1 }
        /// A log that is forgotten is older than all others.
        func place(_ position: LedgerPosition?) -> Place {
            guard let position, let log = ages[position.log] else { return (0, .zero) }
            return (log, position.offset)
        }
        // A start counts the readings after this place again, unless the record of their stream includes them.
        let record = ring.state(StateKey(StateKind.ledgerPosition, ""))
        let counted = place(record.flatMap(LedgerPosition.init(record:)))
        var candidates: [(log: Int, offset: Offset, device: DeviceID)] = []
        for (device, position) in ledger.restingStreams {
            let recorded = place(position)
            if recorded <= counted { candidates.append((recorded.log, recorded.offset, device)) }
        }
        for (_, _, device) in candidates.sorted(by: <).prefix(surplus + Self.dissolvedAhead) {
            ledger.dissolve(device)
            putState(StateKey(StateKind.stream, device.rawValue), [])
        }
        for index in sinks.indices {
            let dissolved = sinks[index].account.streams.keys.filter { !ledger.contains($0) }
            for device in dissolved.sorted() {
                sinks[index].account.dissolve(device)
                putState(StateKey(StateKind.account, AccountName(sink: sinks[index].name, device: device).text), [])
            }
        }
    }
}
