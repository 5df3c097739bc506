package import Model

/// Passes only the selected series to another sink.
package struct FilteredSink: Sink {
    private let sink: any Sink
    private let filter: SeriesFilter

    package init(_ sink: any Sink, _ filter: SeriesFilter) {
        self.sink = sink
        self.filter = filter
    }

    package func send(_ batch: NativeBatch) async -> SendOutcome {
        guard !filter.includesAll else { return await sink.send(batch) }
        let included = Set(batch.items.map(\.series)).filter(filter.includes)
        return included.isEmpty ? .omitted : await sink.send(batch.filter { included.contains($0.series) })
    }
}
