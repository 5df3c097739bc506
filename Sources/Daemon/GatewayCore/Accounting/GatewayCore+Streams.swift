import LogFormat
package import Model
package import Uploads

// The second equation of each stream. Completed readings are counted one by one, stored ones come from the first
// equation, and the difference is pending. It is still a check: the sums over all streams must be equal to the counts
// of the sink's upload machine, which come from offsets alone.
extension GatewayCore {
    /// The second equation of every stream at one sink, by device; `nil` if the account contradicts itself.
    ///
    /// Completed readings whose stream is not known are listed under ``Ledger/unattributed``. They are subtracted from
    /// the streams in proportion to their pending readings, which is exact as soon as nothing is pending.
    package func streams(at sink: Int) -> [(device: DeviceID, counts: UploadCounts)]? {
        let account = sinks[sink].account
        guard var rows = openRows(account.streams) else { return nil }
        let open = rows.reduce(0) { $0 + $1.counts.pending }
        let unknown = account.unattributed.completed
        guard unknown > 0 else { return rows }
        guard unknown <= open else { return nil }
        share(unknown, of: open, among: &rows)
        var unattributed = account.unattributed
        unattributed.stored = unknown
        if let place = rows.firstIndex(where: { $0.device == Ledger.unattributed }) {
            rows[place].counts.add(unattributed)
        } else {
            rows.append((Ledger.unattributed, unattributed))
        }
        return rows
    }

    /// The stored and pending readings of every stream; `nil` if more readings were completed than stored. If a stream
    /// completed more than it stored, the difference comes from the stored readings of unknown streams.
    func openRows(_ settled: [DeviceID: UploadCounts]) -> [(device: DeviceID, counts: UploadCounts)]? {
        let (rows, uncounted) = rowsAndUncounted(settled)
        return uncounted == 0 ? rows : nil
    }

    /// The number of completed readings that are stored readings neither of their stream nor of an unknown one.
    func uncountedReadings(_ settled: [DeviceID: UploadCounts]) -> UInt64 { rowsAndUncounted(settled).uncounted }

    /// Without a writable disk, sinks get readings from RAM that the stream counts do not have yet.
    var earlyReadings: [DeviceID: UInt64] { uploadable.end.map { intake.pending.counts(upTo: $0) } ?? [:] }

    private func rowsAndUncounted(
        _ settled: [DeviceID: UploadCounts]
    ) -> (rows: [(device: DeviceID, counts: UploadCounts)], uncounted: UInt64) {
        let early = earlyReadings
        var rows: [(device: DeviceID, counts: UploadCounts)] = []
        var short: UInt64 = 0
        for device in Set(ledger.devices).union(settled.keys).union(early.keys).sorted() {
            var counts = settled[device] ?? UploadCounts()
            counts.stored = ledger[device].stored + (early[device] ?? 0)
            if counts.completed > counts.stored {
                short += counts.completed - counts.stored
                counts.stored = counts.completed
            }
            counts.pending = counts.stored - counts.completed
            rows.append((device, counts))
        }
        guard short > 0, let place = rows.firstIndex(where: { $0.device == Ledger.unattributed }) else {
            return (rows, short)
        }
        let covered = min(short, rows[place].counts.pending)
        rows[place].counts.pending -= covered
        rows[place].counts.stored -= covered
        return (rows, short - covered)
    }

    /// Subtracts `unknown` readings from the pending ones of all streams, in proportion to these, in whole readings.
    private func share(
        _ unknown: UInt64, of open: UInt64, among rows: inout [(device: DeviceID, counts: UploadCounts)]
    ) {
        var rest = unknown
        for place in rows.indices {
            let product = rows[place].counts.pending.multipliedFullWidth(by: unknown)
            let part = open.dividingFullWidth(product).quotient
            rows[place].counts.pending -= part
            rows[place].counts.stored -= part
            rest -= part
        }
        for place in rows.indices where rest > 0 {
            let part = min(rest, rows[place].counts.pending)
            rows[place].counts.pending -= part
            rows[place].counts.stored -= part
            rest -= part
        }
    }

    /// `true` if both equations hold for every stream, and the streams add up to the counts of each sink.
    package var isBalanced: Bool { ledger.isBalanced && sinks.indices.allSatisfy { imbalance(at: $0) == nil } }

    /// A description of the difference between the streams and the counts of a sink; `nil` if there is none.
    package func imbalance(at sink: Int) -> String? {
        let own = sinks[sink].machine.counts
        guard own.isBalanced else { return "sink \(sinks[sink].name): \(own)" }
        guard let rows = streams(at: sink) else {
            return "sink \(sinks[sink].name): more readings came to an end than were stored"
        }
        var sum = UploadCounts()
        for row in rows {
            guard row.counts.isBalanced else { return "sink \(sinks[sink].name), \(row.device): \(row.counts)" }
            sum.add(row.counts)
        }
        return sum == own ? nil : "sink \(sinks[sink].name): the streams add up to \(sum), the sink counts \(own)"
    }
}
