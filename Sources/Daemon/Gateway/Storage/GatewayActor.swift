import Environment
import GatewayCore
import History
import LogFormat
import Membership
import Model
import RingLog
import Supervision
import Threads
import Uploads

/// Owns the core: steps it, performs its directives, and resumes waiting sources. Everything that blocks runs
/// elsewhere, so the actor is never busy for long.
actor GatewayActor {
    /// A send and the source of its readings.
    struct SendOrder: Sendable {
        let request: SendRequest
        let source: SendSource
    }

    /// Some thousand readings, and a small part of the smallest ring.
    private static let growthBytes = 32 << 10

    /// Sent after each write to the ring.
    nonisolated let commits = ChangeSignal()
    /// Sent whenever the ring has grown by ``growthBytes``.
    nonisolated let growth = ChangeSignal()
    nonisolated let newSeries = ChangeSignal()
    /// Also for the node id and the address of this gateway.
    nonisolated let memberChanges = ChangeSignal()
    /// For the members, and for all that they gossip. Under load, each commit of a peer sends it.
    nonisolated let gossipChanges = ChangeSignal()

    private(set) var core: GatewayCore
    private let disk: any Disk
    private let history: HistoryIndex?
    nonisolated let blocks = SharedBlockCache()
    private let clock: any Environment.Clock
    private let threads: StorageThreads
    private let outlets: DirectiveHandlers

    private var waiting: [Ticket: CheckedContinuation<Void, Never>] = [:]
    private var waitingForRoom: [CheckedContinuation<Void, Never>] = []
    private var waitingForQuiet: [CheckedContinuation<Void, Never>] = []
    private var nextTicket: UInt64 = 0
    /// The key of each of the core's sinks. Unlike its index, it stays the same when another sink is removed.
    private var sinkKeys: [Int]
    /// By the key of the sink.
    private var inFlight: [Int: Set<SendID>] = [:]
    private var retiring: Set<Int> = []
    private var waker: ScheduledAction?
    /// As of the last step.
    private var outline = CoreOutline()
    private var grownBytes = 0
    private var writeBegan: MonotonicInstant?
    private var writtenReadings = 0

    /// Handlers for directives that other parts perform.
    struct DirectiveHandlers: Sendable {
        let send: @Sendable (_ sinkKey: Int, SendOrder) -> Bool
        let stored: @Sendable ([StoredReading], ClockTable) -> Void
        let report: @Sendable (Report) -> Void
        let committed: @Sendable (_ readings: Int, Duration) -> Void
        var datagram: @Sendable ([UInt8], PeerAddress) -> Void = { _, _ in }
        /// Returns `false` if there is no link to peers.
        var frame: @Sendable ([UInt8], PeerAddress) -> Bool = { _, _ in false }
        /// The cluster has the announcement that this gateway leaves.
        var left: @Sendable () -> Void = {}
        /// Stores keys and uses them. Returns the error; `nil` for success. Blocks.
        var storeKeys: @Sendable (KeyState) -> String? = { _ in "there is no link" }
        var peersWithPrimaryKey: @Sendable ([PeerAddress]) -> Void = { _ in }
        var observed: @Sendable ([StoredReading], LatestTable) -> Void = { _, _ in }
        var notStored: @Sendable ([Reading]) -> Void = { _ in }
        var brokers: @Sendable (BrokerNews) -> Void = { _ in }
        var query: @Sendable (QueryNews) -> Void = { _ in }
        /// The part of the ring with readings that some sink lacks, in percent.
        var pressure: @Sendable (Int) -> Void = { _ in }
    }

    init(
        core: GatewayCore, disk: any Disk, history: HistoryIndex? = nil, clock: any Environment.Clock,
        threads: StorageThreads,
        outlets: DirectiveHandlers
    ) {
        self.core = core
        sinkKeys = Array(core.sinks.indices)
        self.disk = disk
        self.history = history
        self.clock = clock
        self.threads = threads
        self.outlets = outlets
    }

    /// Submits the input of a source, and returns when all of it is durable.
    func commit(_ submission: Submission) async {
        var submission = submission
        let ticket = Ticket(nextTicket)
        nextTicket += 1
        submission.ticket = ticket
        await withCheckedContinuation { continuation in
            waiting[ticket] = continuation
            step(.submitted(submission))
        }
    }

    /// As ``commit(_:)`` for a submission that depends on the present core. Returns at once if it is empty.
    func commit(_ make: @Sendable (GatewayCore) -> Submission) async {
        let submission = make(core)
        if !submission.entries.isEmpty || !submission.counts.isEmpty { await commit(submission) }
    }

    /// Submits the input of a source that cannot wait for the disk. Waits only while the intake is full.
    func submit(_ submission: Submission) async {
        while core.isFull {
            await withCheckedContinuation { waitingForRoom.append($0) }
        }
        step(.submitted(submission))
    }

    /// Writes the remaining readings, and returns when they are durable.
    func stop() async {
        step(.stopping)
        while !core.isQuiet {
            await withCheckedContinuation { waitingForQuiet.append($0) }
        }
        waker?.cancel()
    }

    /// How long the disk has been busy with the present commit; `nil` while it is idle.
    var commitAge: Duration? { writeBegan.map { $0.duration(to: clock.now) } }

    func handle(_ event: GatewayEvent) { step(event) }

    /// Handles all events without another one in between.
    func handle(_ events: [GatewayEvent]) { for event in events { step(event) } }

    /// Performs the directives that the core returned when it was made.
    func begin(_ directives: [GatewayDirective]) {
        let hasNewerTimer = waker != nil
        for directive in directives {
            // Parts may have sent events while they were made. The core does not ask for the same tick twice.
            if case .wake = directive, hasNewerTimer { continue }
            perform(directive)
        }
    }

    // MARK: Sinks, by their keys. Those of the start have their indexes as keys.

    /// The child of the sink was started. Sends that its predecessor had begun are repeated.
    ///
    /// - Parameter waiting: The sends that it has not begun.
    func sinkRestarted(_ key: Int, waiting: Mailbox<SendOrder>) {
        // The first sends of a new sink wait for its child.
        guard inFlight[key]?.count ?? 0 > waiting.counts.waiting else { return }
        let outcome = SendOutcome.unavailable(reason: "the uploader was restarted", retryAfter: nil)
        for id in (inFlight[key] ?? []).sorted() { handle(sink: key) { .sent(sink: $0, id, outcome) } }
    }

    /// Handles the event that `make` returns for the sink's present index. Does nothing if the sink was removed.
    func handle(sink key: Int, _ make: @Sendable (Int) -> GatewayEvent) {
        if let index = sinkKeys.firstIndex(of: key) { step(make(index)) }
    }

    /// Begins no more sends of these sinks, which must be removed next. Waits for those under way, as their readings
    /// would be sent again if a sink returns with other settings.
    func waitForSends(of keys: [Int], within limit: Duration) async {
        retiring.formUnion(keys)
        let end = clock.now.advanced(by: limit)
        while keys.contains(where: { inFlight[$0]?.isEmpty == false }), clock.now < end, !Task.isCancelled {
            try? await clock.sleep(for: .milliseconds(10))
        }
    }

    /// Removes and adds sinks without another event in between.
    func replaceSinks(_ removed: [Int], with added: [(key: Int, setup: GatewayCore.SinkSetup, id: SinkID)]) {
        for key in removed {
            guard let index = sinkKeys.firstIndex(of: key) else { continue }
            sinkKeys.remove(at: index)
            inFlight[key] = nil
            retiring.remove(key)
            step(.sinkRemoved(index))
        }
        for (key, setup, id) in added {
            sinkKeys.append(key)
            step(.sinkAdded(setup, id))
        }
    }

    /// See ``GatewayCore/recall(_:of:)``. The oldest must come first.
    func recall(_ readings: [StoredReading], of owner: NodeID? = nil) {
        for stored in readings { core.recall(stored, of: owner) }
    }

    /// See ``GatewayCore/recall(ends:)``.
    func recall(ends: [ValueEnd]) { core.recall(ends: ends) }

    /// See ``GatewayCore/forgetBrokerSessions()``.
    func forgetBrokerSessions() { core.forgetBrokerSessions() }

    func read<Result: Sendable>(_ body: @Sendable (GatewayCore) -> Result) -> Result { body(core) }

    private func step(_ event: GatewayEvent) {
        switch event {
        case .written:
            if let writeBegan { outlets.committed(writtenReadings, writeBegan.duration(to: clock.now)) }
            writeBegan = nil
        case .sent(let sink, let id, _, _), .unreadable(let sink, let id, _, _, _): inFlight[sinkKeys[sink]]?.remove(id)
        default: break
        }
        for directive in core.step(event, now: clock.now) { perform(directive) }
        if case .written = event { announceCommit() }
        announceChanges()
        if !waitingForRoom.isEmpty, !core.isFull {
            let waiters = waitingForRoom
            waitingForRoom.removeAll()
            for waiter in waiters { waiter.resume() }
        }
        if !waitingForQuiet.isEmpty, core.isQuiet {
            let waiters = waitingForQuiet
            waitingForQuiet.removeAll()
            for waiter in waiters { waiter.resume() }
        }
    }

    private func announceCommit() {
        commits.send()
        guard grownBytes >= Self.growthBytes else { return }
        grownBytes = 0
        growth.send()
    }

    private func announceChanges() {
        let earlier = exchange(&outline, with: CoreOutline(&core))
        if outline.pressure != earlier.pressure { outlets.pressure(outline.pressure) }
        if outline.series != earlier.series { newSeries.send() }
        if outline.clusterRevision != earlier.clusterRevision { gossipChanges.send() }
        if (outline.members, outline.node, outline.address) != (earlier.members, earlier.node, earlier.address) {
            memberChanges.send()
        }
    }

    private func perform(_ directive: GatewayDirective) {
        switch directive {
        case .write(let plan):
            writeBegan = clock.now
            writtenReadings = plan.readings
            grownBytes += plan.bytes
            Task(executorPreference: threads.writer) { [disk] in
                let result = plan.perform(on: disk)
                await self.step(.written(plan.id, result))
            }
        case .maintain(let plan):
            Task(executorPreference: threads.reader) { [disk] in
                let result = plan.perform(on: disk)
                await self.step(.maintained(result))
            }
        case .tally(let plan):
            Task(executorPreference: threads.reader) { [disk] in
                let result = plan.perform(on: disk)
                await self.step(.tallied(result))
            }
        case .read(let work):
            Task(executorPreference: threads.reader) { [disk, blocks] in
                let result = blocks.use { work.perform(on: disk, cache: &$0, index: self.history) }
                await self.step(.readCompleted(result))
            }
        case .datagram(let bytes, let peer): outlets.datagram(bytes, peer)
        case .frame(let bytes, let peer):
            // In a step of its own, as the core expects the answers of a network.
            if !outlets.frame(bytes, peer) { Task { self.step(.unreachable(peer)) } }
        case .left: outlets.left()
        case .storeKeys(let keys, let version):
            // Not on the thread that reads for uploads, as a disk may hang for minutes.
            Task(executorPreference: threads.writer) { [outlets] in
                let failure = outlets.storeKeys(keys)
                await self.step(.keysStored(version: version, failure: failure))
            }
        case .peersWithPrimaryKey(let peers): outlets.peersWithPrimaryKey(peers)
        case .brokers(let news): outlets.brokers(news)
        case .query(let news): outlets.query(news)
        case .acknowledge(let tickets):
            for ticket in tickets { waiting.removeValue(forKey: ticket)?.resume() }
        case .stored(let readings): outlets.stored(readings, core.ring.clock)
        case .observed(let readings): outlets.observed(readings, core.latest)
        case .notStored(let readings): outlets.notStored(readings)
        case .send(let sink, let request, let source):
            guard !retiring.contains(sinkKeys[sink]) else { break }
            inFlight[sinkKeys[sink], default: []].insert(request.id)
            if !outlets.send(sinkKeys[sink], SendOrder(request: request, source: source)) {
                step(
                    .sent(sink: sink, request.id, .unavailable(reason: "the uploader is not running", retryAfter: nil)))
            }
        case .wake(let moment): wake(at: moment)
        case .report(let report): outlets.report(report)
        }
    }

    private func wake(at moment: MonotonicInstant) {
        waker?.cancel()
        waker = clock.schedule(at: moment) { Task { await self.step(.tick) } }
    }
}

/// The two threads that may block on the disk. One commits, the other reads, merges and evicts.
struct StorageThreads: Sendable {
    let writer: ThreadExecutor
    let reader: ThreadExecutor
    /// For this gateway's own queries, so that they delay neither uploads nor copies.
    let queries: ThreadExecutor

    init() throws(ThreadError) {
        writer = try ThreadExecutor(name: "covey-commit")
        reader = try ThreadExecutor(name: "covey-read")
        queries = try ThreadExecutor(name: "covey-query")
    }

    func retire() {
        writer.retire()
        reader.retire()
        queries.retire()
    }
}
