/// Selects the series of an upload.
package struct SeriesFilter: Hashable, Sendable {
    /// Empty selects all.
    package var only: [Glob]
    /// Has priority over ``only``.
    package var except: [Glob]

    package init(only: [Glob] = [], except: [Glob] = []) {
        self.only = only
        self.except = except
    }

    package var includesAll: Bool { only.isEmpty && except.isEmpty }

    package func includes(_ series: Series) -> Bool {
        (only.isEmpty || only.contains { $0.matches(series) }) && !except.contains { $0.matches(series) }
    }
}
