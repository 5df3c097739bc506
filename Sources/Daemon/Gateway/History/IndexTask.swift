import Supervision
import Environment
import GatewayCore
import GatewayLog
import History
import Logging
import Model
import Posix
import TOMLConfiguration

/// Keeps the index of the history up to date. It blocks, so it needs a thread of its own.
struct IndexTask: Sendable {
    private let history: HistoryStore
    private let directory: String
    private let size: Int

    /// The ring's file is allocated, but the key-value store, the state and the system need room.
    private static let reserve = 256 << 20
    /// In less room, files would be removed as soon as they are written.
    private static let leastSize = 16 << 20
    /// Nothing announces a missing file, or less free space.
    private static let pollInterval = Duration.seconds(10)
    private static let shortestPause = Duration.seconds(2)
    private static let longestPause = Duration.seconds(3600)

    private var context: GatewayContext { history.context }

    init(_ history: HistoryStore) {
        self.history = history
        let configuration = history.context.configuration
        directory = configuration.gateway.dataDirectory
        size = VolatileStorage.holds(directory) ? 0 : Int(configuration.storage.indexSize.rawValue)
    }

    func run() async throws {
        let index = history.index
        index.load()
        var planner = IndexPlanner()
        var failurePause = Self.shortestPause
        var damagedFiles = 0
        // A query may have found a damaged file.
        let changes = Changes(
            of: [context.core.growth, history.queries.ends], pause: Self.shortestPause, clock: context.clock)
        while true {
            index.forgetMissingFiles()
            let status = index.status
            let began = context.clock.now
            if let damage = status.lastDamage, exchange(&damagedFiles, with: status.damagedFiles) < status.damagedFiles
            {
                warn("a file of the index is damaged and will be rebuilt: \(damage)")
            }
            let room = min(size, status.bytes + VolatileStorage.freeBytes(directory) - Self.reserve)
            planner.byteLimit = room < Self.leastSize ? 0 : room
            if room < size, status.bytes > planner.byteLimit / 8 * 7 {
                warn("the file system is nearly full, so the oldest files of the index are removed")
            }
            let job: IndexJob?
            (planner, job) = await context.core.read { [planner] core in
                var planner = planner
                planner.expect(series: core.latest.count)
                let job = planner.nextJob(for: index, of: core.ring)
                return (planner, job)
            }
            guard let job else {
                guard await changes.next(every: Self.pollInterval) else { return }
                continue
            }
            let outcome = index.perform(job, on: history.disk)
            try Task.checkCancellation()
            await context.core.handle(.indexWritten(bytes: outcome.writtenBytes))
            if !outcome.damage.isEmpty { await context.core.handle(.damageFound(outcome.damage)) }
            if outcome.isUnreadable { planner.skip(job) }
            if let failure = outcome.failure {
                warn("the index cannot be written, so queries may be slow: \(failure)")
                failurePause = failurePause.doubled(upTo: Self.longestPause)
                try await context.clock.sleep(for: failurePause)
            } else {
                // A card that spoils what is written must not be worn by endless attempts, so success shortens the
                // pause slowly.
                failurePause = max(failurePause * 0.95, Self.shortestPause)
                // It takes half a core at most.
                try await context.clock.sleep(for: began.duration(to: context.clock.now))
            }
        }
    }

    private func warn(_ text: String) { context.log.line(.warning, source: "index", text) }
}
