import APIDocuments
import HTTPAPI
import Environment
import GatewayCore
import GatewaySetup
import GatewayStatus
import KeyValue
import Model
import Posix
import RingLog
import SavedFiles
import Settings
import TOMLConfiguration
import Uploads

/// Sends readings of this gateway's ring to one sink again, beside the regular upload: its refused ones, or those of a
/// time range. Readings that are still pending are left to the regular upload.
///
/// The store has the rest of the order until it has ended, so that a restart goes on with it.
struct ResendTask: Sendable {
    private struct Failure: Error {
        let reason: String
    }

    private let uploads: UploadService
    /// An edit of the upload replaces it.
    private var runner: SinkRunner
    /// The upload's selection when the order began.
    private let filter: SeriesFilter
    private let order: ResendOrder
    private let number = UInt32.random(in: .min ... .max)
    private var progress = ResendDocument()
    private var resolution = RefusalResolution([])
    private var window: SendWindow
    /// `true` if nobody waits for the result, as after a restart. Then no outage ends it.
    private var isUnattended = false
    private var savedAt: MonotonicInstant?
    /// Set if it delivers what waited before an edit.
    private var former: [UploadHistory.Former] = []
    /// Requests that were refused since the last accepted one.
    private var refusalsInRow = 0

    /// Enough to split a chunk down to a good reading.
    private static let maxRefusalsInRow = 64
    /// Attempts for one request. The pauses between them add up to half a minute.
    private static let attempts = 6
    private static let saveInterval = Duration.seconds(10)

    private var context: GatewayContext { uploads.context }

    init(_ order: ResendOrder, to runner: SinkRunner, uploads: UploadService) {
        self.uploads = uploads
        self.runner = runner
        filter = runner.upload.filter
        self.order = order
        window = SendWindow(runner.upload.setup.settings)
    }

    private static func key(of upload: String) -> String { "resend/" + upload }

    /// Goes on with an order of an earlier process, if there is one.
    static func resume(for runner: SinkRunner, uploads: UploadService) {
        let name = runner.upload.name
        guard let json = uploads.store.get(key(of: name), in: .identity).flatMap({ JSONValue($0) }),
            uploads.context.uploads.beginResend(to: name, now: uploads.context.clock.now)
        else { return }
        let order = ResendOrder(
            upload: name, since: json["since"]?.integer.map { UnixTime($0) },
            until: json["until"]?.integer.map { UnixTime($0) },
            globs: (json["globs"]?.elements ?? []).compactMap(\.string).map(Glob.init), discards: false)
        var task = ResendTask(order, to: runner, uploads: uploads)
        task.progress.sent = Int(clamping: max(json["sent"]?.integer ?? 0, 0))
        if json["former"] != nil { task.former = uploads.sinks.history.former(of: name) }
        task.startUnattended()
    }

    /// Sends the stored readings of a period again. Returns `false` while another resend runs.
    ///
    /// - Parameter until: Exclusive; `nil` for the present.
    static func begin(since: UnixTime, until: UnixTime? = nil, to runner: SinkRunner, uploads: UploadService) -> Bool {
        let name = runner.upload.name
        guard uploads.context.uploads.beginResend(to: name, now: uploads.context.clock.now) else { return false }
        let until = until ?? UnixTime(uploads.context.clock.timestamp.wall.rawValue + 1)
        let order = ResendOrder(upload: name, since: since, until: until, globs: [], discards: false)
        var task = ResendTask(order, to: runner, uploads: uploads)
        task.former = uploads.sinks.history.former(of: name)
        task.save(rest: order.since, until: until)
        task.startUnattended()
        return true
    }

    private func startUnattended() {
        Task {
            var task = self
            task.isUnattended = true
            await task.run()
        }
    }

    /// Refused readings are few, and are all sent again.
    private mutating func save(rest: UnixTime?, until: UnixTime) {
        guard savedAt.map({ $0.duration(to: context.clock.now) >= Self.saveInterval }) ?? true else { return }
        savedAt = context.clock.now
        let record = Self.record(of: order, rest: rest, until: until, sent: progress.sent, hasFormer: !former.isEmpty)
        uploads.store.apply([record])
    }

    static func record(of order: ResendOrder, rest: UnixTime?, until: UnixTime, sent: Int, hasFormer: Bool)
        -> KeyValueWrite
    {
        var json = JSONWriter()
        json.object { json in
            json.list("globs", order.globs.map(\.pattern))
            guard order.since != nil else { return }
            json.member("since", rest?.rawValue)
            json.member("until", until.rawValue)
            json.member("sent", sent)
            if hasFormer { json.member("former", true) }
        }
        return .put(.identity, key: key(of: order.upload), value: json.bytes)
    }

    mutating func run() async {
        let name = runner.upload.name
        if order.since == nil {
            resolution.groups = await context.core.read { $0.sinks.first { $0.name == name }?.refusals.groups } ?? []
        }
        do throws(Failure) {
            if !order.discards { try await sendAll() }
            let wanted = resolution.groups.reduce(0) { $0 + $1.count }
            // The times of a group may include readings that the sink has had all along.
            let found = min(wanted, UInt64(progress.sent + progress.refused))
            progress.missing = Int(clamping: wanted - found)
            resolution.delivered = found - min(found, UInt64(progress.refused))
            if order.since == nil, let key = uploads.sinks[name]?.key {
                await context.core.handle(sink: key) { [resolution] in .refusalsResolved(sink: $0, resolution) }
            }
            progress.state = .done
        } catch {
            progress.state = .failed
            progress.reason = error.reason
        }
        uploads.store.apply([.delete(.identity, key: Self.key(of: name))])
        context.uploads.report(progress, to: name)
    }

    private mutating func sendAll() async throws(Failure) {
        let groups = resolution.groups
        guard let since = order.since ?? groups.map(\.times.lowerBound).min() else { return }
        let last = groups.map(\.times.upperBound).max().map { UnixTime($0.rawValue + 1) }
        let until = last ?? order.until ?? UnixTime(context.clock.timestamp.wall.rawValue + 1)
        var pager = QueryPager(from: since)
        while !pager.isDone {
            save(rest: pager.from, until: until)
            let page = pager.accept(try await read(from: pager.from, to: until, limit: pager.limit)).filter { reading in
                let series = reading.stored.reading.series
                guard
                    filter.includes(series)
                        || former.contains(where: { $0.includes(series, at: reading.time) })
                else { return false }
                // A sink names a refused window without its mark.
                return groups.isEmpty
                    || groups.contains {
                        $0.includes(series, at: reading.time) || $0.includes(series.asUploaded, at: reading.time)
                    }
            }
            var logs: [LogID] = []
            for reading in page where !logs.contains(reading.stored.log) { logs.append(reading.stored.log) }
            for log in logs {
                try await send(page.map(\.stored).filter { $0.log == log }.sorted { $0.offset < $1.offset })
            }
        }
    }

    private func read(from: UnixTime?, to until: UnixTime, limit: Int) async throws(Failure) -> QueryResult {
        let filters = [filter] + former.map(\.selection.filter)
        let globs = order.globs
        let groups = resolution.groups
        for _ in 0..<Self.attempts {
            let plan = await context.core.read {
                $0.ring.queryPlan(from: from, to: until, newestFirst: false, limit: limit, copies: true)
            }
            let result = await uploads.history.onReader { disk in
                plan.perform(on: disk) { series in
                    filters.contains { $0.includes(series) }
                        && (globs.isEmpty || globs.contains { $0.matches(series) || $0.matches(series.asUploaded) })
                        && (groups.isEmpty || groups.contains { ($0.series ?? series).asUploaded == series.asUploaded })
                }
            }
            if let failure = result.failure { throw Failure(reason: failure.message) }
            if !result.damage.isEmpty { await context.core.handle(.damageFound(result.damage)) }
            if !result.overwritten { return result }
        }
        throw Failure(reason: "the ring is overwritten faster than it can be read")
    }

    /// - Parameter readings: At least one, of one log, ascending.
    private mutating func send(_ readings: [StoredReading]) async throws(Failure) {
        let name = runner.upload.name
        let log = readings[0].log
        let span = readings[0].offset..<readings[readings.count - 1].offset.advanced(by: 1)
        let (pending, owner) = await context.core.read { core in
            (core.sinks.first { $0.name == name }?.machine.pending(log, in: span) ?? [], core.owner(of: log))
        }
        let open = readings.filter { reading in !pending.contains { $0.contains(reading.offset) } }
        let size = Limits.chunkReadings * runner.upload.chunksPerRequest
        var stack = stride(from: 0, to: open.count, by: size).map { open[$0...].prefix(size) }.reversed().map(\.self)
        while var part = stack.popLast() {
            if part.count > window.readings {
                stack.append(part.dropFirst(window.readings))
                part = part.prefix(window.readings)
            }
            var batch = await runner.batch(of: Array(part), owner: owner)
            batch.repetition = number
            let refused: [Verdict.Entry]
            switch try await deliver(batch) {
            case .partial(let verdict): refused = verdict.refused
            case .refused(let reason), .tooLarge(let reason):
                refusalsInRow += 1
                guard refusalsInRow < Self.maxRefusalsInRow else {
                    throw Failure(reason: "the sink still refuses them: \(reason)")
                }
                if part.count > 1 {
                    stack += [part.dropFirst(part.count / 2), part.prefix(part.count / 2)]
                    continue
                }
                refused = [Verdict.Entry(batch.items[0], reason: reason)]
            case .accepted, .omitted, .unavailable, .deferred: refused = []
            }
            if refused.count < part.count { refusalsInRow = 0 }
            for entry in refused { resolution.refusedAgain.add(entry.subject, reason: entry.reason) }
            progress.sent += part.count - refused.count
            progress.refused += refused.count
            progress.reason = refused.last?.reason ?? progress.reason
            context.uploads.report(progress, to: name)
            if let rate = runner.upload.maximumRate { try await pause(.seconds(Double(part.count) / rate.perSecond)) }
        }
    }

    /// Returns the first answer of the sink.
    private mutating func deliver(_ batch: NativeBatch) async throws(Failure) -> SendOutcome {
        var attempt = 1
        while true {
            guard let present = uploads.sinks[runner.upload.name] else {
                throw Failure(reason: "a reload has removed the upload")
            }
            runner = present
            let mark = window.mark(load: batch.count, now: context.clock.now)
            let outcome = await runner.destination.send(batch)
            window.record(outcome, of: mark, now: context.clock.now)
            if outcome == .accepted { runner.recordAccepted(batch) }
            guard outcome.needsRetry else { return outcome }
            var waiting = progress
            waiting.obstacle = outcome.failure
            context.uploads.report(waiting, to: runner.upload.name)
            guard case .unavailable(let reason, let retryAfter) = outcome else {
                try await pause(SendOutcome.deferral)
                continue
            }
            guard isUnattended || attempt < Self.attempts && retryAfter ?? .zero <= .seconds(60) else {
                throw Failure(reason: reason)
            }
            let usual = Duration.seconds(1).doubled(attempt - 1, upTo: .seconds(64))
            try await pause(max(usual, min(retryAfter ?? .zero, .seconds(3600))))
            attempt += 1
        }
    }

    private func pause(_ duration: Duration) async throws(Failure) {
        do { try await context.clock.sleep(for: duration) } catch { throw Failure(reason: "stopped") }
    }
}
