import GatewaySetup
import Supervision
import APIDocuments
import Catalogue
import Environment
import GatewayCore
import GatewayLog
import GatewayStatus
import KeyValue
import Logging
import Model
import Posix
import RingLog
import SQLiteStore
import SavedFiles
import Statistics
import TOMLConfiguration

/// The shell of ``Summarizer`` and ``HourSchedule``. It also expires old readings, once their summaries are on the
/// disk. It blocks, so it needs a thread of its own.
struct StatisticsTask {
    private enum Outcome {
        /// The disk has the hours of all readings that may expire.
        case done
        case busy
        case failed
    }

    private static let shortestPause = Duration.seconds(1)
    /// For the daily save, and the end of the condition about a loss.
    private static let longestPause = Duration.seconds(60)
    /// While readings wait for their summary, the status gets their number at this interval.
    private static let backlogInterval = Duration.seconds(10)
    private static let failurePause = Duration.seconds(10)
    /// For so long a loss is a condition.
    private static let lossTime = Duration.seconds(3600)

    private let history: HistoryStore
    private let crashes: CrashRecord
    private let files: DataDirectory
    private let storage: StorageConfiguration
    private var summarizer: Summarizer
    private var schedule: HourSchedule
    private var isLoaded = false
    private var failure: (text: String, at: Duration)?
    private var loss: (text: String, at: Duration)?
    /// How many of the file's findings of damage are reported.
    private var reportedDamage = 0
    private var writtenBytes = 0
    private var expiredAt: Duration?
    /// Of the configuration and the catalogue, when the recipes were last checked.
    private var checked: (edition: Int, revision: Int)?
    private let recipes = RecipeCache()

    private var context: GatewayContext { history.context }
    private var shared: SharedHours { history.hours }
    private var now: Duration { context.clock.uptime }

    init(_ history: HistoryStore, crashes: CrashRecord, files: DataDirectory) {
        self.history = history
        self.crashes = crashes
        self.files = files
        storage = history.context.configuration.storage
        summarizer = Summarizer(HourStore(history.hours.file), archive: RingArchive(history))
        schedule = HourSchedule(ringBytes: history.disk.size, now: history.clock.uptime)
    }

    mutating func run() async throws {
        if crashes.isPaused { shared.withdraw(as: .unreadable(cause: "they wait after repeated crashes")) }
        try await crashes.waitForOptionalParts()
        if storage.statisticsKeep == .zero { shared.withdraw(as: .off) }
        let core = context.core
        // The end of a query is among these because it may have found damage in the file.
        let reasons = [
            core.growth, context.live.changes, context.sharedCatalogue.changes, context.channels.changes,
            history.queries.ends, shared.damageReports,
        ]
        let changes = Changes(of: reasons, pause: Self.shortestPause, clock: context.clock)
        let changesOrCommits = Changes(of: reasons + [core.commits], pause: Self.shortestPause, clock: context.clock)
        while true {
            let outcome = try await attemptRound()
            if outcome == .done, let limit = expiryLimit {
                expiredAt = now
                await context.core.handle(.expire(before: limit))
            }
            guard outcome != .busy else { continue }
            // Commits wake this task only while it has no backlog. With one, the schedule has a deadline.
            let awaitsFirstReading = schedule.backlogReadings == 0 && storage.statisticsKeep > .zero
            let awaited = awaitsFirstReading ? changesOrCommits : changes
            guard await awaited.next(until: nextRound(after: outcome)) else { return }
        }
    }

    private func nextRound(after outcome: Outcome) -> MonotonicInstant {
        guard outcome != .failed else { return context.clock.now }
        let regular = context.clock.now.nextMultiple(
            of: schedule.backlogReadings > 0 ? Self.backlogInterval : Self.longestPause)
        let expiry = storage.keep.map { (expiredAt ?? now) + Self.expiryInterval(keep: $0) }
        return [schedule.deadline, expiry].compactMap { $0.map(MonotonicInstant.init(uptime:)) }.reduce(regular, min)
    }

    private static func expiryInterval(keep: Duration) -> Duration { min(keep / 64, .seconds(600)) }

    /// Readings before it expire now; `nil` if that is not due. Each expiry walks over the index of the ring, which
    /// takes some milliseconds for a large one.
    private var expiryLimit: UnixTime? {
        let timestamp = context.clock.timestamp
        guard let keep = storage.keep, timestamp.isTrusted,
            expiredAt.map({ now - $0 >= Self.expiryInterval(keep: keep) }) ?? true
        else { return nil }
        return UnixTime(timestamp.wall.rawValue - keep.nanoseconds / 1_000_000)
    }

    private mutating func attemptRound() async throws -> Outcome {
        guard storage.statisticsKeep > .zero else { return .done }
        if let failure, now - failure.at < Self.failurePause { return .failed }
        var outcome = Outcome.failed
        do {
            outcome = try await round() ? .busy : .done
            failure = nil
        } catch let damage as HourStore.DamagedChunk {
            shared.report(damage)
        } catch let error as KeyValueError where error.code == .damaged && isLoaded {
            // The file has been rebuilt, and the next round reports what it has lost.
        } catch let error as KeyValueError {
            let text = "the hourly statistics cannot be \(isLoaded ? "written" : "read"): \(error.message)"
            if !isLoaded { shared.withdraw(as: .unreadable(cause: error.message)) }
            failure = (text, now)
            context.log.line(.warning, source: "statistics", text)
        }
        var document = StatisticsDocument()
        document.series = summarizer.hours.seriesCount
        document.bytes = summarizer.hours.bytes
        document.oldest = summarizer.hours.oldest
        document.backlog = Int(clamping: schedule.backlogReadings)
        document.missed = Int(clamping: schedule.missedReadings)
        document.writtenBytes = writtenBytes
        shared.set(document, fault: failure?.text ?? loss.flatMap { now - $0.at < Self.lossTime ? $0.text : nil })
        files.setFailure(failure?.text, of: StatisticsFile.name)
        return outcome
    }

    /// Returns `true` if more work is waiting.
    private mutating func round() async throws -> Bool {
        try await loadIfNeeded()
        let (logs, clock) = await context.core.read { ($0.ring.heldLogs, $0.ring.clock) }
        let backlog = summarizer.backlog(of: logs, clock: clock)
        let missed = Int(clamping: schedule.missedReadings)
        schedule.observe(
            logs, backlog: backlog, hours: summarizer.hours, alive: context.channels.names.alive, now: now)
        if schedule.missedReadings > missed {
            let text = "\(schedule.missedReadings) readings left the ring before the hourly statistics had them"
            loss = (text, now)
            context.log.line(.warning, source: "statistics", text)
        }
        let expiry = expiryLimit
        let held = Set(logs.map(\.log))
        // This comes first, so that nothing is added in memory while the disk fails.
        if schedule.shouldSave(summarizer.hours, now: now) { try await save(held) }
        if schedule.shouldSummarize(now: now) || expiry != nil && !backlog.isEmpty {
            schedule.summarized(now: now)
            let hasRead = try await summarizer.summarize(backlog, await meanings)
            shared.publish(summarizer.hours)
            if hasRead, schedule.backlogReadings >= 4096 { return true }
        }
        if let expiry, summarizer.hours.oldestUnsaved.map({ $0 < expiry }) == true { try await save(held) }
        return try await refresh() ? true : try await compareWithPeer(held)
    }

    private mutating func loadIfNeeded() async throws {
        let hasNewDamage = await shared.file.damage.count > reportedDamage
        if !isLoaded || hasNewDamage {
            isLoaded = false
            shared.withdraw(as: .opening)
            let salvage = try await summarizer.hours.load()
            isLoaded = true
            schedule = HourSchedule(ringBytes: history.disk.size, now: now)
            checked = nil
            let damage = await shared.file.damage
            if let salvage { await recordLoss(of: salvage.chunks, in: salvage, found: damage[reportedDamage...]) }
            shared.publish(summarizer.hours, isSaving: true)
            reportedDamage = damage.count
            // Queries have found these in the file that was replaced.
            _ = shared.takeDamage()
        }
        let chunks = shared.takeDamage()
        guard !chunks.isEmpty else { return }
        for chunk in chunks { summarizer.hours.discard(chunk) }
        await recordLoss(of: Array(chunks), in: nil, found: [])
        shared.publish(summarizer.hours)
        checked = nil
        schedule.compareSoon(now: now)
    }

    /// - Parameter damage: What the file says it has lost. After a restart in between, that is not known.
    private mutating func recordLoss(
        of chunks: [HourStore.DamagedChunk], in salvage: HourStore.Salvage?,
        found damage: ArraySlice<SQLiteStore.Damage>
    ) async {
        let name = StatisticsFile.name
        for found in damage { context.log.line(.warning, source: "statistics", "\(name) is damaged: \(found)") }
        let isExact = salvage == nil || !damage.isEmpty && damage.allSatisfy(\.loss.isExact)
        let (held, oldest) = await context.core.read { ($0.ring.heldLogs, $0.ring.statistics.oldest) }
        let lost = summarizer.hours.recordLoss(
            of: chunks + damage.flatMap(\.loss.keys).compactMap(HourStore.DamagedChunk.init), in: salvage,
            isExact: isExact,
            held: held, oldestReading: oldest, now: context.clock.timestamp.wall)
        schedule.saveSoon()
        guard !lost.isEmpty || !isExact else {
            return files.report(.repairable("\(name) was damaged; no hour is lost"), of: name)
        }
        let more = lost.count > 2 ? ", and \(lost.count - 2) more such periods" : ""
        let extent = isExact ? lost.prefix(2).map(\.text).joined(separator: ", ") + more : "an unknown time"
        files.report(
            .lost("\(name) is damaged: this board has lost the hourly statistics of \(extent)"), of: name)
    }

    private var meanings: Summarizer.Meanings {
        get async {
            let context = self.context
            recipes.update(
                revision: context.live.edition + context.sharedCatalogue.revision + context.directory.changes.revision)
            let catalogue = context.catalogue
            let owners = await context.core.read { [node = context.node] in context.owners(of: $0, node: node) }
            return Summarizer.Meanings(storer: { owners[$0].node }) { series, node in
                StoredSeries(series, node: context.board(of: series.device, storedBy: owners[node]) == nil ? nil : node)
            } recipe: { [recipes] stored in
                let board = stored.node.flatMap { context.board(of: stored.series.device, storedBy: owners[$0]) }
                return recipes.recipe(of: stored.series, on: board, in: catalogue)
            }
        }
    }

    private mutating func refresh() async throws -> Bool {
        let present = (edition: context.live.edition, revision: context.sharedCatalogue.revision)
        guard checked.map({ $0 != present }) ?? true else { return false }
        let hasChanged = try await summarizer.refresh(await meanings)
        if hasChanged { shared.publish(summarizer.hours) } else { checked = present }
        return hasChanged
    }

    private mutating func compareWithPeer(_ held: Set<LogID>) async throws -> Bool {
        guard schedule.isComparisonDue(now: now) else { return false }
        let summarized = summarizer.hours.summarized
        let lacksCopies = await context.core.read { core in
            core.cluster?.remoteRanges(of: nil).contains { $0.subtracting(summarized[$0.log.log]) != nil } ?? false
        }
        guard let (peer, mustSave) = schedule.nextComparison(lacksCopies: lacksCopies, now: now) else { return false }
        var hours = summarizer.hours
        var hasAdopted = false
        defer { summarizer.hours = hours }
        do {
            try await hours.fetch { [calls = context.calls] in
                try await calls.ask(peer, .statistics($0)).get()
            } adopted: { hours in
                hasAdopted = true
                if hours.unsavedRows >= HourSchedule.unsavedRowLimit { try await save(&hours, held) }
            }
        } catch let error where !(error is KeyValueError || error is HourStore.DamagedChunk) {
            // The peer is busy. The next comparison goes on from here.
            try Task.checkCancellation()
        }
        shared.publish(hours)
        if hasAdopted, mustSave { try await save(&hours, held) }
        return true
    }

    private mutating func save(_ held: Set<LogID>) async throws {
        var hours = summarizer.hours
        defer { summarizer.hours = hours }
        try await save(&hours, held)
    }

    private mutating func save(_ hours: inout HourStore, _ held: Set<LogID>) async throws {
        shared.publish(hours, isSaving: true)
        let bytes = try await hours.save(held: held)
        schedule.saved(now: now)
        writtenBytes += bytes
        // SQLite writes each page to its log, and later to the file.
        await context.core.handle(.indexWritten(bytes: 2 * bytes))
        if case let removed = try await hours.removeSurplusSeries(), removed > 0 {
            context.logger.warning("the hourly statistics have too many series, so the \(removed) shortest are removed")
        }
        let timestamp = context.clock.timestamp
        repeat {
            shared.publish(hours, isSaving: true)
        } while try await hours.removeOldest(
            keeping: storage.statisticsKeep, now: timestamp.isTrusted ? timestamp.wall : nil,
            byteLimit: Int(storage.statisticsSize.rawValue))
    }
}
