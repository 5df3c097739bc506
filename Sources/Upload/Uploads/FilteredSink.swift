package import Model

/// Passes only the selected series to another sink.
package struct FilteredSink: Sink {
    private let sink: any Sink
    private let filter: SeriesFilter
    private let former: [UploadHistory.Former]
    private let since: UnixTime?

    /// - Parameters:
    ///   - former: What the upload selected before it was edited. Those readings and windows pass too.
    ///   - since: Older readings are left out in any case, unless their time is not trusted.
    package init(_ sink: any Sink, _ filter: SeriesFilter, former: [UploadHistory.Former], since: UnixTime?) {
        self.sink = sink
        self.filter = filter
        self.former = former
        self.since = since
    }

    package func send(_ whole: NativeBatch) async -> SendOutcome {
        let batch = since.map { since in whole.filter { $0.time >= since || $0.quality == .clockUnsynced } } ?? whole
        guard batch.count > 0 || whole.count == 0 else { return .omitted }
        let hasWindows = batch.items.contains(where: \.series.isUploadWindow)
        guard !filter.includesAll || hasWindows else { return await sink.send(batch) }
        let included = Set(batch.items.map(\.series)).filter(filter.includes)
        let selected = batch.filter { item in
            included.contains(item.series)
                || former.contains { $0.includes(item.series, at: item.time) }
        }
        return selected.count == 0 ? .omitted : await sink.send(selected)
    }
}
