import Model

/// Readings that were refused once, with nothing accepted since. They are skipped until another run is accepted, and
/// then sent again.
struct SkippedRange: Hashable, Sendable {
    let log: LogID
    var range: Range<Offset>
    /// `true` if the search for its bad readings would take many requests, so that it waits until nothing else does.
    var isPostponed: Bool
    /// `true` if all its readings were tried.
    let isSearched: Bool
    var canRetry = false

    func overlaps(_ job: UploadJob) -> Bool { log == job.log && range.overlaps(job.range) }
}

extension [SkippedRange] {
    /// This is enough to get past a series of bad runs to a good one, also if peers have delivered the good readings
    /// around each bad one.
    private static let limit = 64
    /// Longer ranges are postponed.
    private static let shortRange = 16

    /// Replaces what was known of the job's readings.
    mutating func conclude(_ job: UploadJob) {
        self = flatMap { skipped -> [SkippedRange] in
            guard skipped.overlaps(job) else { return [skipped] }
            return skipped.range.without(job.range).map { rest in
                var part = skipped
                part.range = rest
                return part
            }
        }
        // A sink that has begun to refuse everything must not cost more than one run of readings that were not tried
        // alone.
        if job.isPostponed, job.accepted.isEmpty {
            for index in indices where !self[index].isSearched { self[index].canRetry = false }
        }
        guard let range = job.unexplainedRange else { return }
        append(
            SkippedRange(
                log: job.log, range: range, isPostponed: range.count > Self.shortRange || !job.isDone,
                isSearched: job.isDone))
        mergeLast()
        if count > Self.limit { removeFirst() }
    }

    /// Joins a range with the one before it, so that the limit is not reached by one long run of bad readings.
    private mutating func mergeLast() {
        guard let new = last else { return }
        let before = dropLast().firstIndex {
            $0.log == new.log && $0.range.upperBound == new.range.lowerBound && $0.isSearched == new.isSearched

        }
        guard let before else { return }
        let range = self[before].range.lowerBound..<new.range.upperBound
        self[count - 1].range = range
        self[count - 1].isPostponed = new.isPostponed || range.count > Self.shortRange
        remove(at: before)
    }
}
