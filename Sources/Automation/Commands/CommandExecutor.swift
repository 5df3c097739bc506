// Pure.
import Model
import SharedState

/// Runs the commands of one device, one at a time: claim, record and announce, send once, wait for the report, release.
///
/// The claims are on this gateway's disk. For a shared device, its live peers note the id before the command is sent.
/// So an id runs twice only on a gateway that has missed it, and that hears no peer which has not.
///
/// | the key of the device has | action |
/// |---|---|
/// | no claim | add the ids of peers; answer as before if the id is finished; otherwise claim it |
/// | this command's claim, whose answer was lost | continue |
/// | a claim of this run that is over | finish it with its outcome |
/// | a claim of an earlier run | finish it as unknown |
struct CommandExecutor: Sendable {
    struct Job: Sendable {
        let ticket: UInt64
        let command: Command
        let deadline: Duration
        var isClaimed: Bool = false
        var isRecorded: Bool = false
        /// The peers that have yet to note its id, while they have time to.
        var awaited: (peers: Set<String>, until: Duration)?
        var remark: String?
    }

    private enum Phase: Sendable {
        case idle
        case waiting(until: Duration)
        /// A read or write of the claims is under way. `abandoned` is the claim that it finishes as unknown.
        case asking(abandoned: Claims.Claim?)
        case recording(Claims, until: Duration)
        case sent(Claims, until: Duration)
    }

    let target: CommandTarget
    /// Why the device cannot be reached now.
    var notReadyReason: String? = "not connected yet"
    private(set) var queue: [Job] = []
    /// The first read finishes a claim that a crash has left.
    private var phase = Phase.waiting(until: .zero)
    /// As last read or written.
    private var stored = Claims(nil)
    /// Ids that peers have announced, until they are stored.
    private var announced: [String] = []
    /// The last command that this run has claimed, or tried to.
    private var last: (id: String, state: CommandOutcome.State)?

    init(_ target: CommandTarget) { self.target = target }

    /// Commands that may have a claim end by their phases.
    private var expiries: [Duration] { queue.dropFirst(isFirstClaimed ? 1 : 0).map(\.deadline) }

    private var isFirstClaimed: Bool {
        switch phase {
        case .recording, .sent: true
        case .idle, .waiting, .asking: false
        }
    }

    var nextTick: Duration? {
        switch phase {
        case .recording(_, let until): (expiries + [until, queue[0].awaited?.until ?? until]).min()
        case .waiting(let until), .sent(_, let until): (expiries + [until]).min()
        case .idle, .asking: expiries.min()
        }
    }

    mutating func add(_ job: Job, in context: inout CommandContext) {
        queue.append(job)
        switch phase {
        case .idle, .waiting: read(in: &context)
        default: break
        }
    }

    /// Stores the id of a peer's command. Returns `true` if this gateway has had that id before.
    mutating func note(announced id: String, in context: inout CommandContext) -> Bool {
        let isOwn = last?.id == id || queue.first.map { $0.isClaimed && $0.command.id == id } == true
        guard !isOwn, stored.state(of: id) == nil, !announced.contains(id) else { return true }
        announced = (announced + [id]).suffix(CommandLimits.rememberedIDs)
        if case .idle = phase { read(in: &context) }
        return false
    }

    mutating func noted(_ ticket: UInt64, by peer: String, isKnown: Bool, in context: inout CommandContext) {
        guard case .recording(let claims, _) = phase, queue[0].ticket == ticket else { return }
        if isKnown {
            return release(
                claims, CommandOutcome(.unknown, "\(peer) knows an earlier command with this id"), in: &context)
        }
        queue[0].awaited?.peers.remove(peer)
        sendIfReady(in: &context)
    }

    mutating func tick(in context: inout CommandContext) {
        for index in queue.indices.dropFirst(isFirstClaimed ? 1 : 0).reversed()
        where queue[index].deadline <= context.now {
            end(
                at: index, CommandOutcome(.expired, notReadyReason ?? "the device was busy"), in: &context)
        }
        switch phase {
        case .waiting(let until) where until <= context.now: read(in: &context)
        case .recording(let claims, let until) where until <= context.now:
            let state: CommandOutcome.State = queue[0].deadline <= context.now ? .expired : .failed
            release(claims, CommandOutcome(state, "the attempt was not stored in time"), in: &context)
        case .recording: sendIfReady(in: &context)
        case .sent(let claims, let until) where until <= context.now:
            release(
                claims,
                CommandOutcome(
                    .unknown,
                    "sent, but the device did not report the result within \(target.timeout.text)"
                        + (queue[0].remark.map { ": " + $0 } ?? "")),
                in: &context)
        default: break
        }
    }

    /// Ends all commands, as a reload has changed or removed the device.
    func abandon(in context: inout CommandContext) {
        for (index, job) in queue.enumerated() {
            let isSent = if case .sent = phase { index == 0 } else { false }
            let outcome = CommandOutcome(isSent ? .unknown : .failed, "the configuration of the device has changed")
            context.audit(job.command.summary, outcome.state, of: target.device)
            context.finished.append((job.ticket, outcome))
        }
    }

    mutating func receive(_ result: StateResult, in context: inout CommandContext) {
        guard case .asking(let abandoned) = phase else { return }
        switch result {
        case .success(let response):
            if let abandoned { context.audit(abandoned.summary, .unknown, of: target.device) }
            decide(Claims(response.entry), in: &context)
        case .failure(let error) where error.code == .conflict: read(in: &context)
        case .failure(let error):
            if !queue.isEmpty, error.code != .unknown {
                end(at: 0, CommandOutcome(.failed, "not sent, as it cannot be claimed: \(error)"), in: &context)
            }
            phase = .waiting(until: context.now + (queue.isEmpty ? .seconds(5) : .milliseconds(50)))
        }
    }

    mutating func recorded(_ ticket: UInt64, in context: inout CommandContext) {
        guard case .recording = phase, queue[0].ticket == ticket else { return }
        queue[0].isRecorded = true
        sendIfReady(in: &context)
    }

    private mutating func sendIfReady(in context: inout CommandContext) {
        guard case .recording(let claims, let until) = phase else { return }
        guard context.now < until else { return tick(in: &context) }
        if let awaited = queue[0].awaited, awaited.peers.isEmpty || awaited.until <= context.now {
            context.silentPeers.formUnion(awaited.peers)
            queue[0].awaited = nil
        }
        guard queue[0].isRecorded, queue[0].awaited == nil else { return }
        let deadline = min(until, context.now + target.timeout)
        context.directives.append(.perform(queue[0].ticket, queue[0].command, before: deadline))
        phase = .sent(claims, until: context.now + target.timeout)
    }

    mutating func note(_ remark: String, on ticket: UInt64) {
        if queue.first?.ticket == ticket { queue[0].remark = remark }
    }

    mutating func reported(_ ticket: UInt64, _ outcome: CommandOutcome, in context: inout CommandContext) {
        if case .sent(let claims, _) = phase, queue[0].ticket == ticket { release(claims, outcome, in: &context) }
    }

    private mutating func decide(_ claims: Claims, in context: inout CommandContext) {
        stored = claims
        if let claim = claims.current { return resolve(claim, of: claims, in: &context) }
        announced.removeAll { claims.state(of: $0) != nil }
        if !announced.isEmpty {
            var extended = claims
            for id in announced { extended.add(id, as: .unknown) }
            return write(extended, in: &context)
        }
        while let job = queue.first, let state = claims.state(of: job.command.id) {
            context.finished.append(
                (job.ticket, CommandOutcome(state, "the outcome of an earlier command with this id")))
            queue.removeFirst()
        }
        guard let job = queue.first, notReadyReason == nil else {
            phase = queue.isEmpty ? .idle : .waiting(until: context.now + .milliseconds(500))
            return
        }
        var claimed = claims
        claimed.current = Claims.Claim(gateway: context.name, run: context.run, summary: job.command.summary)
        queue[0].isClaimed = true
        write(claimed, in: &context)
    }

    private mutating func resolve(_ claim: Claims.Claim, of claims: Claims, in context: inout CommandContext) {
        var finished = claims
        guard claim.run == context.run else {
            finished.finish(as: .unknown)
            return write(finished, abandoned: claim, in: &context)
        }
        guard let job = queue.first, job.isClaimed, job.command.id == claim.id else {
            finished.finish(as: last.flatMap { $0.id == claim.id ? $0.state : nil } ?? .unknown)
            return write(finished, in: &context)
        }
        context.directives.append(.audit(device: target.device, job.command.summary + " attempt", ticket: job.ticket))
        phase = .recording(claims, until: min(job.deadline, context.now + CommandLimits.recordTime))
        guard target.isShared else { return }
        for peer in context.peers {
            context.send(.announcement(device: target.device, id: job.command.id), job.ticket, to: peer)
        }
        let awaited = Set(context.peers).subtracting(context.silentPeers)
        queue[0].awaited = (awaited, context.now + CommandLimits.announcementTime)
    }

    private mutating func release(_ claims: Claims, _ outcome: CommandOutcome, in context: inout CommandContext) {
        end(at: 0, outcome, in: &context)
        var finished = claims
        finished.finish(as: outcome.state)
        write(finished, in: &context)
    }

    private mutating func end(at index: Int, _ outcome: CommandOutcome, in context: inout CommandContext) {
        let job = queue.remove(at: index)
        if job.isClaimed { last = (job.command.id, outcome.state) }
        context.audit(job.command.summary, outcome.state, of: target.device)
        context.finished.append((job.ticket, outcome))
    }

    private mutating func read(in context: inout CommandContext) {
        context.directives.append(.claims(device: target.device, StateRequest(.get, Claims.key(of: target.device))))
        phase = .asking(abandoned: nil)
    }

    private mutating func write(_ claims: Claims, abandoned: Claims.Claim? = nil, in context: inout CommandContext) {
        context.directives.append(
            .claims(
                device: target.device,
                StateRequest(.put(claims.text), Claims.key(of: target.device), if: claims.condition)))
        phase = .asking(abandoned: abandoned)
    }
}
