import Catalogue
import Duties
import Environment
import GatewayControl
import GatewayCore
import GatewayLog
import GatewayRuntime
import GatewaySetup
import GatewaySite
package import GatewayTasks
import LogFormat
import Logging
import Model
import Posix
import RingLog
import Settings
import Statistics
import TOMLConfiguration
import Threads

/// Computes the windows that uploads send in place of readings, and stores them in the ring. From there any gateway
/// delivers them like other readings.
///
/// Each gateway computes those of its own hardware, and the holder of a duty those of the other series. A window is
/// computed again if a late reading arrives. A crash between the commit and the saved progress repeats windows, and
/// loses none.
package actor UploadWindows {
    /// The windows of one length that one gateway computes.
    private struct Work {
        let length: Duration
        /// `false` for the series of this board.
        let isCommon: Bool
        let uploads: [UploadConfiguration]
        let key: String
    }

    /// After its end, a window waits for the commits and copies of its last readings: for half of its length, and at
    /// most this.
    private static let grace = Duration.seconds(15)
    /// A gateway that has just started must first learn the progress of its peers.
    private static let learningTime = Duration.seconds(15)
    /// Older readings change no window that was sent. They may be copies for a new board.
    private static let lateLimit: Int64 = 35 * 86_400_000

    private let parts: GatewayParts
    /// For each work, the readings that its windows have had.
    private var seen: [String: [LogID: OffsetRanges]] = [:]
    private var checkedUntil: [String: UnixTime] = [:]

    package nonisolated var unownedExecutor: UnownedSerialExecutor { parts.threads.queries.asUnownedSerialExecutor() }

    package init(parts: GatewayParts) { self.parts = parts }

    package func run() async throws {
        let atStart = await held
        while true {
            try await parts.clock.sleep(for: .seconds(1))
            let configuration = parts.live.current
            let isInformed =
                configuration.cluster == nil || parts.startedAt.duration(to: parts.clock.now) >= Self.learningTime
            guard parts.clock.stamp.isTrusted, isInformed else { continue }
            for length in configuration.windowLengths {
                let uploads = configuration.uploads.filter { $0.windows?.length == length }
                let duty = configuration.duty(ofWindows: length)
                let own = Work(
                    length: length, isCommon: false, uploads: uploads,
                    key: "\(length.shortened)/\(parts.name.stableHash)")
                try await perform(own, atStart: atStart)
                let common = Work(length: length, isCommon: true, uploads: uploads, key: length.shortened)
                if parts.site.duties.mustPerform(duty) {
                    if configuration.site != nil || !parts.context.sharedCatalogue.sharedBrokers.isEmpty {
                        try await perform(common, atStart: atStart)
                    }
                } else {
                    seen[common.key] = await held
                }
            }
        }
    }

    private var held: [LogID: OffsetRanges] {
        get async { await parts.gateway.read { Dictionary($0.ring.heldLogs.map { ($0.log, $0.ranges) }) { $1 } } }
    }

    private func perform(_ work: Work, atStart: [LogID: OffsetRanges]) async throws {
        let windows = TimeWindows(length: work.length, zone: ZoneFiles.local)
        let wait = max(min(work.length / 2, Self.grace), parts.live.current.storage.commitWindow + .milliseconds(500))
        let end = windows.window(of: UnixTime(parts.clock.stamp.wall.rawValue - wait.nanoseconds / 1_000_000))
            .lowerBound
        guard checkedUntil[work.key] != end else { return }
        let bucket = parts.control.windowProgress
        let saved = try await bucket.entries().first { $0.key == work.key }.flatMap { Int64($0.text) }.map(
            UnixTime.init)
        let oldest = await parts.gateway.read { $0.ring.statistics.oldest }
        // Progress in the future is from a wrong clock.
        let progress = min(
            [saved, checkedUntil[work.key]].compactMap(\.self).max() ?? windows.window(of: oldest ?? end).lowerBound,
            end)
        let present = await held
        let late = await lateSeries(before: progress, in: present, except: seen[work.key] ?? atStart)
        var count = 0
        if let first = late.values.min() {
            count += try await store(work, windows, in: windows.window(of: first).lowerBound..<progress) { row in
                late[Series(device: row.identity.series.device, metric: row.identity.series.metric)].map {
                    $0 < row.window.upperBound
                } == true
            }
        }
        count += try await store(work, windows, in: progress..<end) { _ in true }
        if count > 0 { try await bucket.set(work.key, to: "\(end.rawValue)") }
        seen[work.key] = present
        checkedUntil[work.key] = end
    }

    /// The time of the earliest new reading of each series that has one before `progress`. The series have no units.
    private func lateSeries(
        before progress: UnixTime, in present: [LogID: OffsetRanges], except seen: [LogID: OffsetRanges]
    ) async -> [Series: UnixTime] {
        let new = Dictionary(
            uniqueKeysWithValues: present.map { ($0.key, $0.value.subtracting(seen[$0.key] ?? OffsetRanges())) })
        let times = UnixTime(progress.rawValue - Self.lateLimit)..<progress
        var plan = await RingArchive(parts).plan(times, offsets: new)
        var late: [Series: UnixTime] = [:]
        while case let part = plan.removeFirst(readings: 65_536, before: progress), part.blocks > 0 {
            _ = part.forEach(on: parts.disk, where: { !$0.isDownsampled }) { _, _, reading in
                let time = part.clocks.time(of: reading.stamp).time
                guard times.contains(time) else { return }
                late.merge(
                    [Series(device: reading.series.device, metric: reading.series.metric): time], uniquingKeysWith: min)
            }
            await Task.yield()
        }
        return late
    }

    /// Returns the number of stored readings, when they are durable.
    private func store(
        _ work: Work, _ windows: TimeWindows, in times: Range<UnixTime>, where isWanted: (WindowRow) -> Bool
    ) async throws -> Int {
        guard !times.isEmpty else { return 0 }
        let wanted = Set(work.uploads.flatMap { $0.windows?.aggregates ?? UploadConfiguration.Windows.automatic })
        let query = WindowQuery(
            windows, .listed(Aggregate.allCases.filter(wanted.contains)), since: times.lowerBound,
            until: times.upperBound,
            now: parts.clock.stamp.wall)
        let globs = work.uploads.contains(where: \.filter.only.isEmpty) ? [] : work.uploads.flatMap(\.filter.only)
        let rows = try WindowRows(query, of: WindowRows.Subject(globs: globs), parts: parts)
        let board = work.isCommon ? nil : parts.name
        var count = 0
        while let page = try await rows.next() {
            let own = page.rows.filter { $0.identity.board == board }.filter(isWanted)
            let entries = own.map { Entry(readings(of: $0, for: work)) }.filter { !$0.readings.isEmpty }
            guard !entries.isEmpty else { continue }
            await parts.gateway.commit(Submission(entries: entries, window: .zero))
            count += entries.count
        }
        return count
    }

    private func readings(of row: WindowRow, for work: Work) -> [Reading] {
        let series = row.identity.series
        guard !series.device.isReport, !series.isDownsampled else { return [] }
        let now = parts.clock.stamp
        let stamp = now.earlier(
            by: Microseconds(now.uptime.rawValue + now.wallOffset.rawValue - row.window.lowerBound.rawValue * 1000))
        let uploads = work.uploads.filter { $0.filter.selects(series) }.compactMap(\.windows)
        let usual = row.isText ? .last : Aggregate.fitting(row.meaning.kind)[0]
        let aggregates = Set(uploads.flatMap { $0.aggregates ?? [usual] })
        return Aggregate.allCases.filter(aggregates.contains).compactMap { aggregate in
            guard let value = row.value(aggregate) else { return nil }
            let unit = aggregate.unit(ofSeriesIn: series.unit)
            guard let name = series.uploadWindow(ending: uploads[0].ending(aggregate), unit: unit) else {
                parts.log.line(
                    .warning, source: "windows", "\(series) has too long a name for its windows; rename it with `rules`"
                )
                return nil
            }
            return Reading(series: name, stamp: stamp, value: value)
        }
    }
}
