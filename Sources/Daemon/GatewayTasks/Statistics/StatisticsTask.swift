import APIDocuments
import Catalogue
import Environment
import GatewayControl
import GatewayCore
import GatewayLog
import GatewayRuntime
import GatewaySite
import GatewayStatus
import KeyValue
import Logging
import Model
import Posix
import RingLog
import Statistics
import TOMLConfiguration

/// The shell of ``Summarizer`` and ``HourSchedule``. It also expires old readings, once their summaries are on the
/// disk. It blocks, so it needs a thread of its own.
package struct StatisticsTask {
    private static let interval = Duration.seconds(1)
    private static let failurePause = Duration.seconds(30)
    /// For so long a loss is a condition.
    private static let lossTime = Duration.seconds(3600)

    private let parts: GatewayParts
    private let storage: StorageConfiguration
    private var summarizer: Summarizer
    private var schedule: HourSchedule
    private var isLoaded = false
    private var failure: (text: String, at: Duration)?
    private var loss: (text: String, at: Duration)?
    private var reportedFiles = 0
    private var writtenBytes = 0
    private var expiredAt: Duration?
    /// Of the configuration and the catalogue, when the recipes were last checked.
    private var checked: (edition: Int, revision: Int)?
    private let recipes = RecipeCache()

    private var shared: SharedHours { parts.hours }
    private var now: Duration { parts.clock.uptime }

    package init(parts: GatewayParts) {
        self.parts = parts
        storage = parts.live.current.storage
        summarizer = Summarizer(HourStore(parts.hours.file), archive: RingArchive(parts))
        schedule = HourSchedule(ringBytes: parts.disk.size, now: parts.clock.uptime)
    }

    package mutating func run() async throws {
        if parts.crashes.isPaused { shared.withdraw(as: .unreadable(cause: "they wait after repeated crashes")) }
        try await parts.crashes.waitForOptionalParts()
        if storage.statisticsKeep == .zero { shared.withdraw(as: .off) }
        while true {
            var isBusy = false
            if storage.statisticsKeep > .zero, failure.map({ now - $0.at >= Self.failurePause }) ?? true {
                isBusy = try await attemptRound()
            }
            if !isBusy, let limit = expiryLimit {
                expiredAt = now
                await parts.gateway.handle(.expire(before: limit))
            }
            if !isBusy { try await parts.clock.sleep(for: Self.interval) }
        }
    }

    /// Readings before it expire now; `nil` if that is not due. Each expiry walks over the index of the ring, which
    /// takes some milliseconds for a large one.
    private var expiryLimit: UnixTime? {
        let stamp = parts.clock.stamp
        guard let keep = storage.keep, stamp.isTrusted,
            expiredAt.map({ now - $0 >= min(keep / 64, .seconds(600)) }) ?? true
        else { return nil }
        return UnixTime(stamp.wall.rawValue - keep.nanoseconds / 1_000_000)
    }

    /// Returns `true` if more work is waiting.
    private mutating func attemptRound() async throws -> Bool {
        var isBusy = false
        do {
            isBusy = try await round()
            failure = nil
        } catch let damage as HourStore.DamagedChunk {
            shared.report(damage)
        } catch let error as KeyValueError {
            let text = "the hourly statistics cannot be \(isLoaded ? "written" : "read"): \(error.message)"
            if !isLoaded { shared.withdraw(as: .unreadable(cause: error.message)) }
            failure = (text, now)
            parts.log.line(.warning, source: "statistics", text)
        }
        var document = StatisticsDocument()
        document.series = summarizer.hours.seriesCount
        document.bytes = summarizer.hours.bytes
        document.oldest = summarizer.hours.oldest
        document.backlog = Int(clamping: schedule.backlogReadings)
        document.missed = Int(clamping: schedule.missedReadings)
        document.writtenBytes = writtenBytes
        shared.set(document, fault: failure?.text ?? loss.flatMap { now - $0.at < Self.lossTime ? $0.text : nil })
        return isBusy
    }

    private mutating func round() async throws -> Bool {
        try await loadIfNeeded()
        let (logs, clock) = await parts.gateway.read { ($0.ring.heldLogs, $0.ring.clock) }
        let backlog = summarizer.backlog(of: logs, clock: clock)
        let missed = Int(clamping: schedule.missedReadings)
        schedule.observe(
            logs, backlog: backlog, hours: summarizer.hours, alive: parts.control.link.names.alive, now: now)
        if schedule.missedReadings > missed {
            noteLoss("\(schedule.missedReadings) readings left the ring before the hourly statistics had them")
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

    /// A file that SQLite has set aside is empty from then on, so all is computed anew.
    private mutating func loadIfNeeded() async throws {
        let hasNewDamage = await shared.file.setAside.count > reportedFiles
        if !isLoaded || hasNewDamage {
            isLoaded = false
            try await summarizer.hours.load()
            isLoaded = true
            schedule = HourSchedule(ringBytes: parts.disk.size, now: now)
            shared.publish(summarizer.hours, isSaving: true)
            let files = await shared.file.setAside
            if let last = files.last, exchange(&reportedFiles, with: files.count) < files.count {
                noteLoss("the file of the hourly statistics was damaged, and is \(last)")
            }
        }
        for chunk in shared.takeDamage() {
            summarizer.hours.discard(chunk)
            shared.publish(summarizer.hours)
            checked = nil
            schedule.compareSoon(now: now)
            noteLoss("six weeks of the hourly statistics of \(chunk.series.series) were damaged")
        }
    }

    private mutating func noteLoss(_ text: String) {
        loss = (text, now)
        parts.log.line(.warning, source: "statistics", text)
    }

    private var meanings: Summarizer.Meanings {
        get async {
            let context = parts.context
            recipes.update(edition: parts.live.edition, revision: context.sharedCatalogue.revision, now: now)
            let catalogue = parts.context.catalogue
            let owners = await parts.gateway.read { [node = parts.node] in context.owners(of: $0, node: node) }
            return Summarizer.Meanings(storer: { owners[$0].node }) { series, node in
                StoredSeries(series, node: context.board(of: series.device, storedBy: owners[node]) == nil ? nil : node)
            } recipe: { [recipes] stored in
                let board = stored.node.flatMap { context.board(of: stored.series.device, storedBy: owners[$0]) }
                return recipes.recipe(of: stored.series, on: board, in: catalogue)
            }
        }
    }

    private mutating func refresh() async throws -> Bool {
        let present = (edition: parts.live.edition, revision: parts.context.sharedCatalogue.revision)
        guard checked.map({ $0 != present }) ?? true else { return false }
        let hasChanged = try await summarizer.refresh(await meanings)
        if hasChanged { shared.publish(summarizer.hours) } else { checked = present }
        return hasChanged
    }

    private mutating func compareWithPeer(_ held: Set<LogID>) async throws -> Bool {
        guard schedule.isComparisonDue(now: now) else { return false }
        let summarized = summarizer.hours.summarized
        let lacksCopies = await parts.gateway.read { core in
            core.cluster?.remoteRanges(of: nil).contains { $0.subtracting(summarized[$0.log.log]) != nil } ?? false
        }
        guard let (peer, mustSave) = schedule.nextComparison(lacksCopies: lacksCopies, now: now) else { return false }
        var hours = summarizer.hours
        var hasAdopted = false
        defer { summarizer.hours = hours }
        do {
            try await hours.fetch { [calls = parts.control.calls] in
                try await calls.ask(peer, .statistics($0)).get()
            } adopted: { hours in
                hasAdopted = true
                if hours.unsavedRows >= HourSchedule.unsavedRowLimit { try await save(&hours, held) }
            }
        } catch let error where !(error is KeyValueError || error is HourStore.DamagedChunk) {
            // The peer is busy or has an earlier version. The next comparison goes on from here.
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
        await parts.gateway.handle(.indexWritten(bytes: 2 * bytes))
        let stamp = parts.clock.stamp
        repeat {
            shared.publish(hours, isSaving: true)
        } while try await hours.removeOldest(
            keeping: storage.statisticsKeep, now: stamp.isTrusted ? stamp.wall : nil,
            byteLimit: Int(storage.statisticsSize.rawValue))
    }
}
