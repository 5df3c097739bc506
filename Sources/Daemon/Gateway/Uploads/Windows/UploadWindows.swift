import Supervision
import Catalogue
import Duties
import Environment
import GatewayCore
import GatewaySetup
import Membership
import Model
import Posix
import RingLog
import Statistics
import TOMLConfiguration
import Threads
import Uploads

/// Decides when this gateway computes which of the windows that uploads send in place of readings. A ``WindowPass``
/// stores them in the ring, and from there any gateway delivers them like other readings.
///
/// Each gateway computes those of its own hardware, and the holder of a duty those of the other series.
actor UploadWindows {
    private struct State {
        /// `nil` before the first pass of any gateway.
        var checkpoint: WindowCheckpoint?
        /// The value of ``WindowWork/progressKey`` when this gateway began the work.
        let sentUntil: UnixTime?
        var meanings: [Series: SeriesMeaning] = [:]
        /// Those that its windows follow. After a start, the recent ones are checked again.
        var corrections: Set<Correction> = []
        var checkedAt: MonotonicInstant?
        var savedAt: MonotonicInstant?
        /// Passes in a row that a peer has failed.
        var failures = 0
    }

    /// After its end, a window waits for the commits and copies of its last readings: for half of its length, and at
    /// most this.
    private static let grace = Duration.seconds(15)
    /// A gateway that has just started must first learn the progress of its peers.
    private static let learningTime = Duration.seconds(15)
    /// The longest time between two looks for late readings, and the shortest between two saves of a checkpoint.
    private static let interval = Duration.seconds(60)
    /// Afterwards the windows go with the readings that are available, and are corrected later.
    private static let failureLimit = 3

    private let history: HistoryStore
    private let edits: StoredUploadHistory
    private let duties: DutyService
    /// Until when the windows are computed.
    private let bucket: BuiltInBucket
    /// By the key of the work.
    private var states: [String: State] = [:]

    nonisolated var unownedExecutor: UnownedSerialExecutor { history.threads.queries.asUnownedSerialExecutor() }

    private var context: GatewayContext { history.context }

    init(_ uploads: UploadService, progress: BuiltInBucket) {
        history = uploads.history
        edits = uploads.sinks.history
        duties = uploads.site.duties
        bucket = progress
    }

    func run() async throws {
        let changes = Changes(of: [context.live.changes], clock: context.clock)
        // Windows end by the wall clock, which may be set at any time.
        while await changes.next(every: hasWindows ? .seconds(1) : nil) {
            let configuration = context.configuration
            await edits.update(context)
            let isInformed =
                configuration.cluster == nil || context.startedAt.duration(to: context.clock.now) >= Self.learningTime
            guard context.clock.timestamp.isTrusted, isInformed else { continue }
            let works = await works(of: configuration)
            try await prepare(works)
            for work in works { try await perform(work) }
        }
    }

    private var hasWindows: Bool {
        context.configuration.uploads.contains { upload in
            upload.windows != nil
                || edits.former(of: upload.name).contains { $0.selection.windowLength != nil && !isExpired($0.until) }
        }
    }

    /// Windows from before an edit are completed and corrected like the present ones.
    private func works(of configuration: GatewayConfiguration) async -> [WindowWork] {
        var works: [WindowWork] = []
        for upload in configuration.uploads {
            let former = edits.former(of: upload.name).filter { !isExpired($0.until) }
            let selections =
                [(upload.selection, nil)] + former.map { ($0.selection, $0.until) }
            for (selection, until) in selections {
                guard let length = selection.windowLength else { continue }
                var boards: [(name: String, node: NodeID)?] = [(context.name, context.node)]
                if await computesCommonSeries(length, configuration) { boards.append(nil) }
                works += boards.compactMap { WindowWork(selection, since: upload.since, until: until, board: $0) }
            }
        }
        // Of equal selections, the one that ends last includes the others.
        var keys: Set<String> = []
        return works.sorted { $0.until ?? UnixTime(.max) > $1.until ?? UnixTime(.max) }
            .filter { keys.insert($0.key).inserted }
    }

    private func computesCommonSeries(_ length: Duration, _ configuration: GatewayConfiguration) async -> Bool {
        guard configuration.site != nil || !context.sharedCatalogue.sharedBrokers.isEmpty else { return false }
        if configuration.windowLengths.contains(length) {
            return duties.mustPerform(configuration.duty(ofWindows: length))
        }
        // A length that is no longer configured has no duty, so the live gateway with the lowest id computes it.
        return await context.core.read { core in
            guard let cluster = core.cluster else { return true }
            return !cluster.membership.members.contains { $0.state.isPresent && $0.node < cluster.node }
        }
    }

    private func isExpired(_ time: UnixTime) -> Bool {
        time.rawValue < context.clock.timestamp.wall.rawValue - WindowPass.lateLimit
    }

    /// Loads the checkpoints of new works, and deletes those that no gateway has advanced for long.
    private func prepare(_ works: [WindowWork]) async throws {
        states = states.filter { key, _ in works.contains { $0.key == key } }
        guard states.count < works.count else { return }
        let saved = Dictionary(try await bucket.entries().map { ($0.key, $0.text) }) { $1 }
        for work in works where states[work.key] == nil {
            states[work.key] = State(
                checkpoint: saved[work.key].flatMap { WindowCheckpoint(text: $0) },
                sentUntil: saved[work.progressKey].flatMap { Int64($0) }.map(UnixTime.init))
        }
        for (key, text) in saved where key.hasPrefix(WindowWork.keyPrefix) && states[key] == nil {
            if WindowCheckpoint(text: text).map({ isExpired($0.end) }) ?? true { try await bucket.set(key, to: nil) }
        }
    }

    private func end(of work: WindowWork) -> UnixTime {
        let commitTime = context.configuration.storage.commitWindow + .milliseconds(500)
        let wait = max(min(work.settings.length / 2, Self.grace), commitTime)
        let windows = work.windows
        let open = windows.window(of: UnixTime(context.clock.timestamp.wall.rawValue - wait.nanoseconds / 1_000_000))
        return min(open.lowerBound, work.until.map { windows.window(of: $0).upperBound } ?? open.lowerBound)
    }

    private func hasPassed(_ time: Duration, since moment: MonotonicInstant?) -> Bool {
        moment.map { $0.duration(to: context.clock.now) >= time } ?? true
    }

    private func perform(_ work: WindowWork) async throws {
        let end = end(of: work)
        guard var state = states[work.key] else { return }
        let hasAdvanced = state.checkpoint?.end != end
        guard hasAdvanced || hasPassed(min(work.settings.length, Self.interval), since: state.checkedAt) else { return }
        defer { states[work.key] = state }
        let pass = WindowPass(
            work, meanings: state.meanings, acceptsPartialAnswers: state.failures >= Self.failureLimit, history: history
        )
        let corrections = context.catalogue.corrections.filter { !isExpired($0.changedAt) }
        let result: WindowPass.Result
        do {
            result = try await pass.run(
                from: state.checkpoint, to: end, sentUntil: state.sentUntil,
                corrections: corrections.filter { !state.corrections.contains($0) })
        } catch is WindowPass.PeerFailure {
            state.failures += 1
            return
        }
        state.checkpoint = result.checkpoint
        state.meanings = result.meanings
        state.corrections = Set(corrections)
        state.checkedAt = context.clock.now
        state.failures = 0
        if result.hasStored, hasAdvanced, work.until == nil {
            try await bucket.set(work.progressKey, to: "\(end.rawValue)")
        }
        guard hasAdvanced || result.hasStored, hasPassed(Self.interval, since: state.savedAt) else { return }
        let text = await context.core.read { core in result.checkpoint.text { core.ring.lastTime(of: $0) } }
        try await bucket.set(work.key, to: text)
        state.savedAt = context.clock.now
    }
}
