package import Model

/// Passes only the selected series to another sink.
package struct FilteredSink: Sink {
    private let sink: any Sink
    private let filter: SeriesFilter
    private let since: UnixTime?

    /// - Parameter since: Older readings are left out too, unless their time is not trusted.
    package init(_ sink: any Sink, _ filter: SeriesFilter, since: UnixTime? = nil) {
        self.since = since
        self.sink = sink
        self.filter = filter
    }

    package func send(_ whole: NativeBatch) async -> SendOutcome {
        let batch = since.map { since in whole.filter { $0.time >= since || $0.quality == .clockUnsynced } } ?? whole
        guard batch.count > 0 || whole.count == 0 else { return .omitted }
        let hasWindows = batch.items.contains(where: \.series.isUploadWindow)
        guard !filter.includesAll || hasWindows else { return await sink.send(batch) }
        let included = Set(batch.items.map(\.series)).filter(filter.includes)
        guard !included.isEmpty else { return .omitted }
        var selected = batch.filter { included.contains($0.series) }
        for index in selected.items.indices where hasWindows {
            selected.items[index].series = selected.items[index].series.asUploaded
        }
        return await sink.send(selected)
    }
}
