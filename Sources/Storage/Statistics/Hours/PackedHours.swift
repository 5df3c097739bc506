/// Some summaries of one series as they are stored, in which form they take a twentieth of the memory.
struct PackedHours: Sendable {
    let series: StoredSeries
    let hours: Range<Int64>
    let chunks: [HourChunk]
    let unsaved: UnsavedHours?

    /// Ascending.
    func rows() throws(HourStore.DamagedChunk) -> [Summary] {
        var rows: [Summary] = []
        rows.reserveCapacity(
            chunks.reduce(1) { $0 + min($1.rowCount, hours.clamped(to: HourChunk.hours(of: $1.period)).count) })
        for chunk in chunks {
            do { try chunk.appendRows(in: hours, to: &rows) } catch {
                throw HourStore.DamagedChunk(series: series, period: chunk.period)
            }
        }
        if let unsaved { rows.replace(with: unsaved.rows(in: hours)) }
        return rows
    }
}
