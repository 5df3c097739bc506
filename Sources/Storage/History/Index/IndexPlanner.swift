import Model
package import RingLog

/// The next piece of work on the index.
package struct IndexJob: Sendable {
    enum Work: Sendable {
        case remove(IndexFile)
        case build(QueryPlan, LogID, Range<Offset>)
        /// Files of one log, each beginning where the one before ends.
        case merge([IndexFile])
    }

    let work: Work
}

/// Decides which files of the index are written, merged and removed.
///
/// New readings get a file when there are enough of them. Sixteen files become one until they are large, so a reading
/// is usually written three times, and a year has few files. The rest of a log that has ended gets a file too.
package struct IndexPlanner: Sendable {
    /// The readings of a first file. Newer ones are read from the ring.
    private var fileReadings: Int
    private let mergedFiles: Int
    /// For all files, including one that is being written.
    package var byteLimit = 0
    /// What was removed for lack of room, or could not be read. It waits for a restart, or until there is much more
    /// room.
    private var skipped: [LogID: OffsetRanges] = [:]
    /// The limit when the last file was removed for lack of room.
    private var limitAtLastRemoval: Int?
    private let unit: Int

    /// Each query looks at every file of its range.
    private static let fileLimit = 512

    /// - Parameter unit: The least number of readings of a first file.
    package init(unit: Int = 32_768, mergedFiles: Int = 16) {
        self.unit = unit
        self.mergedFiles = mergedFiles
        fileReadings = unit
    }

    /// Each series costs some 80 bytes in each file, so first files grow until it has some dozens of readings there.
    package mutating func expect(series: Int) { fileReadings = min(max(32 * series, unit), 8 * unit) }

    /// Takes little time, so the ring's owner may call it.
    package mutating func nextJob(for index: HistoryIndex, of ring: RingLog) -> IndexJob? {
        let files = index.files
        let logs = ring.heldLogs
        let clocks = ring.clock
        let held = Dictionary(uniqueKeysWithValues: logs.map { ($0.log, $0.ranges) })
        skipped = skipped.filter { held[$0.key] != nil }
        if let limit = limitAtLastRemoval, byteLimit > limit + limit / 2 { (skipped, limitAtLastRemoval) = ([:], nil) }
        let useless = files.first { !$0.hasTimes(of: clocks) || held[$0.log]?.intersection($0.offsets).isEmpty ?? true }
        if let useless { return IndexJob(work: .remove(useless)) }
        let byLog = Dictionary(grouping: files, by: \.log)
        let bytes = files.reduce(0) { $0 + $1.bytes }
        // The last eighth is for the file that a merge writes.
        if bytes > byteLimit / 8 * 7 || files.count > Self.fileLimit,
            let oldest = logs.compactMap({ byLog[$0.log]?.first }).min(by: { $0.times.upperBound < $1.times.upperBound }
            )
        {
            skipped[oldest.log, default: OffsetRanges()].insert(.zero..<oldest.offsets.upperBound)
            limitAtLastRemoval = byteLimit
            return IndexJob(work: .remove(oldest))
        }
        guard byteLimit > 0 else { return nil }
        let isFull = bytes > byteLimit / 4 * 3 || files.count > Self.fileLimit / 8 * 7
        for log in logs.reversed() {
            let own = byLog[log.log] ?? []
            if let run = fullRun(own) { return IndexJob(work: .merge(run)) }
            if let range = nextRange(of: log, own, isFull: isFull) {
                let plan = ring.queryPlan(from: nil, to: nil, newestFirst: false, limit: Int(range.length)) {
                    $0 == log.log ? .only([range]) : .nothing
                }
                return IndexJob(work: .build(plan, log.log, range))
            }
            if !log.isGrowing, let run = mergeableNeighbours(own) { return IndexJob(work: .merge(run)) }
        }
        return nil
    }

    /// Goes on without the readings of a job that the ring could not give.
    package mutating func skip(_ job: IndexJob) {
        if case .build(_, let log, let range) = job.work { skipped[log, default: OffsetRanges()].insert(range) }
    }

    /// - Parameter isFull: Files of old readings would be removed at once.
    private func nextRange(of log: HeldLog, _ files: [IndexFile], isFull: Bool) -> Range<Offset>? {
        var open = log.ranges.subtracting(OffsetRanges(files.map(\.offsets)))
        open.subtract(skipped[log.log] ?? OffsetRanges())
        if isFull {
            let end = log.ranges.end.rawValue
            let newest = log.isGrowing ? end - min(end, UInt64(fileReadings)) : end
            open.remove(below: files.first?.offsets.lowerBound ?? Offset(newest))
        }
        let range = open.ranges.first { range in
            range.length >= (log.isGrowing && range.upperBound == log.ranges.end ? fileReadings : max(unit / 16, 1))
        }
        return range.map { $0.lowerBound..<min($0.upperBound, $0.lowerBound.advanced(by: fileReadings)) }
    }

    /// 0 for first files, 1 for merged ones, and 2 for those that are large enough.
    private func tier(_ file: IndexFile) -> Int {
        let readings = Int(file.offsets.length)
        return readings < unit * mergedFiles ? 0 : readings < unit * mergedFiles * mergedFiles / 2 ? 1 : 2
    }

    private func canMerge(_ run: ArraySlice<IndexFile>) -> Bool {
        zip(run, run.dropFirst()).allSatisfy { $0.offsets.upperBound == $1.offsets.lowerBound }
            && run.allSatisfy { tier($0) < 2 } && run.reduce(0) { $0 + $1.bytes } <= byteLimit / 8
    }

    private func fullRun(_ files: [IndexFile]) -> [IndexFile]? {
        files.indices.dropLast(mergedFiles - 1).lazy.map { files[$0..<$0 + mergedFiles] }.first { run in
            run.allSatisfy { tier($0) == tier(run[run.startIndex]) } && canMerge(run)
        }.map(Array.init)
    }

    /// Neighbours in a log that has ended. A large file is not written again for the sake of small ones.
    private func mergeableNeighbours(_ files: [IndexFile]) -> [IndexFile]? {
        for start in files.indices {
            for end in (start + 1..<min(files.count, start + mergedFiles)).reversed() where canMerge(files[start...end])
            {
                let sizes = files[start...end].map(\.bytes)
                if 3 * (sizes.max() ?? 0) <= 2 * sizes.reduce(0, +) { return Array(files[start...end]) }
            }
        }
        return nil
    }
}
