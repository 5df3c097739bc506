// Pure.
import Model
package import SharedState

/// The commands of one gateway: those that it has accepted (``CommandRouter``), and those that it sends to its devices
/// (``CommandExecutor``). All times are monotonic.
package struct CommandMachine: Sendable {
    package enum Event: Sendable {
        /// `ticket` must be random.
        case submit(Command, ticket: UInt64, expiry: Duration)
        case message([UInt8], from: String)
        case peers(alive: [String], known: [String])
        /// A reload has removed or changed the first devices, and added or changed the others.
        case targets(removed: [String], added: [CommandTarget])
        /// Why the device cannot be reached; `nil` if it can.
        case notReadyReason(device: String, String?)
        /// The shared devices whose duties this gateway does not hold.
        case delegated(Set<String>)
        case claims(device: String, StateResult)
        /// The audit record with this ticket is durable.
        case recorded(device: String, ticket: UInt64)
        case reported(device: String, ticket: UInt64, CommandOutcome)
        /// What is known of a device that has not confirmed the command so far.
        case remark(device: String, ticket: UInt64, String)
        case tick
    }

    package enum Directive: Sendable {
        case send([UInt8], to: String)
        /// Comes exactly once for each submission.
        case answer(UInt64, CommandOutcome)
        /// A request to this gateway's store of claims.
        case claims(device: String, StateRequest)
        /// A line of the audit trail. With a ticket, ``Event/recorded(device:ticket:)`` must follow. Each gateway
        /// records its own view, so `unknown` may appear beside the real outcome.
        case audit(device: String, String, ticket: UInt64?)
        /// Send the command to its device once, and not at all after `before`.
        case perform(UInt64, Command, before: Duration)
    }

    /// An offer is valid this long, and outcomes are kept as long, so that a repeated message never starts a command
    /// again.
    private static let offerTime = Duration.seconds(30)
    private static let servedLimit = 32_768

    /// Messages that could not be read.
    package private(set) var ignoredMessages = 0
    private var context: CommandContext
    private var router = CommandRouter()
    private var executors: [String: CommandExecutor] = [:]
    private var delegated: Set<String> = []
    private var served: [UInt64: (origin: String, outcome: CommandOutcome?)] = [:]
    /// Finished tickets, the oldest first.
    private var retention: [(ticket: UInt64, until: Duration)] = []

    /// The last ids that peers have announced, also for devices that this gateway lacks.
    private var announcements: [(ticket: UInt64, device: String, id: String, isKnown: Bool)] = []

    /// `run` must be random.
    package init(name: String, run: UInt64, targets: [CommandTarget]) {
        context = CommandContext(name: name, run: run)
        for target in targets { executors[target.device] = CommandExecutor(target) }
    }

    package var nextTick: Duration? { (executors.values.map(\.nextTick) + [router.nextTick]).compactMap(\.self).min() }

    /// The devices that cannot be reached, with the reason.
    package var notReadyReasons: [(key: String, value: String)] {
        executors.compactMapValues(\.notReadyReason).sortedByKey
    }

    package mutating func step(_ event: Event, now: Duration) -> [Directive] {
        context.now = now
        switch event {
        case .submit(let command, let ticket, let expiry):
            router.submit(command, ticket: ticket, expiry: expiry, in: &context)
        case .message(let bytes, let peer):
            if let message = try? CommandMessage(encoded: bytes) {
                receive(message, from: peer)
            } else {
                ignoredMessages += 1
            }
        case .peers(let alive, let known): (context.peers, router.members) = (alive, known)
        case .targets(let removed, let added):
            for device in removed { executors.removeValue(forKey: device)?.abandon(in: &context) }
            for target in added { executors[target.device] = CommandExecutor(target) }
        case .notReadyReason(let device, let reason): executors[device]?.notReadyReason = reason
        case .delegated(let devices): delegated = devices
        case .claims(let device, let result): executors[device]?.receive(result, in: &context)
        case .recorded(let device, let ticket): executors[device]?.recorded(ticket, in: &context)
        case .reported(let device, let ticket, let outcome): executors[device]?.reported(ticket, outcome, in: &context)
        case .remark(let device, let ticket, let text): executors[device]?.note(text, on: ticket)
        case .tick:
            router.tick(in: &context)
            for device in executors.keys.sorted() { executors[device]?.tick(in: &context) }
        }
        while !context.finished.isEmpty || !context.toSelf.isEmpty {
            if context.finished.isEmpty {
                receive(context.toSelf.removeFirst(), from: context.name)
            } else {
                finish(context.finished.removeFirst())
            }
        }
        defer { context.directives = [] }
        return context.directives
    }

    private mutating func receive(_ message: CommandMessage, from peer: String) {
        let expired = retention.prefix { $0.until < context.now }.map(\.ticket)
        for ticket in expired { served[ticket] = nil }
        retention.removeFirst(expired.count)
        switch message.body {
        case .locate(let command): context.send(offer(for: command), message.ticket, to: peer)
        case .execute(let command, let offer, let remaining):
            let offeredAt = Duration.nanoseconds(offer.time)
            if let known = served[message.ticket] {
                context.send(known.outcome.map { .outcome($0) } ?? .running, message.ticket, to: peer)
            } else if offer.run != context.run || context.now - offeredAt > Self.offerTime {
                let outcome = CommandOutcome(.unknown, "\(context.name) has restarted, or got the command too late")
                context.send(.outcome(outcome), message.ticket, to: peer)
            } else {
                served[message.ticket] = (peer, nil)
                let job = CommandExecutor.Job(
                    ticket: message.ticket, command: command, deadline: offeredAt + .nanoseconds(remaining))
                if executors[command.device]?.add(job, in: &context) == nil {
                    context.finished.append((job.ticket, CommandOutcome(.failed, "not sent: the device was removed")))
                }
            }
        case .announcement(let device, let id):
            context.send(
                .noted(device: device, isKnown: note(id, of: device, message.ticket)), message.ticket, to: peer)
        case .noted(let device, let isKnown):
            context.silentPeers.remove(peer)
            executors[device]?.noted(message.ticket, by: peer, isKnown: isKnown, in: &context)
        default: router.receive(message, from: peer, in: &context)
        }
    }

    /// Returns `true` if another command has had the id.
    private mutating func note(_ id: String, of device: String, _ ticket: UInt64) -> Bool {
        if let repeated = announcements.last(where: { $0.ticket == ticket }) { return repeated.isKnown }
        let isKnown =
            executors[device]?.target.isShared == true
            ? executors[device]?.note(announced: id, in: &context) == true
            : announcements.contains { $0.device == device && $0.id == id }
        announcements = (announcements + [(ticket, device, id, isKnown)]).suffix(CommandLimits.rememberedIDs)
        return isKnown
    }

    private func offer(for command: Command) -> CommandMessage.Body {
        guard let executor = executors[command.device] else { return .devices(executors.keys.sorted()) }
        if let defect = executor.target.defect(command) { return .outcome(CommandOutcome(.invalid, defect)) }
        let isShared = executor.target.isShared
        if let notReadyReason = executor.notReadyReason { return .notReady(notReadyReason, isShared: isShared) }
        if delegated.contains(command.device) {
            return .notReady("another gateway has its duty", isShared: true)
        }
        guard executor.queue.count < CommandLimits.queued, served.count < Self.servedLimit else {
            return .notReady("too many commands", isShared: isShared)
        }
        return .offer(CommandMessage.Offer(run: context.run, time: context.now.nanoseconds), isShared: isShared)
    }

    private mutating func finish(_ job: (ticket: UInt64, outcome: CommandOutcome)) {
        guard let origin = served[job.ticket]?.origin else { return }
        served[job.ticket]?.outcome = job.outcome
        retention.append((job.ticket, context.now + Self.offerTime))
        context.send(.outcome(job.outcome), job.ticket, to: origin)
    }
}

/// The time and the output of one step.
struct CommandContext: Sendable {
    let name: String
    let run: UInt64
    var now = Duration.zero
    /// The peers that are alive.
    var peers: [String] = []
    /// The peers that have missed an announcement. No command waits for them until they answer one.
    var silentPeers: Set<String> = []
    var directives: [CommandMachine.Directive] = []
    var toSelf: [CommandMessage] = []
    var finished: [(ticket: UInt64, outcome: CommandOutcome)] = []

    mutating func send(_ body: CommandMessage.Body, _ ticket: UInt64, to peer: String) {
        let message = CommandMessage(ticket: ticket, body: body)
        if peer == name { toSelf.append(message) } else { directives.append(.send(message.encoded, to: peer)) }
    }

    mutating func audit(_ summary: String, _ state: CommandOutcome.State, of device: String) {
        directives.append(.audit(device: device, "\(summary) \(state.rawValue)", ticket: nil))
    }
}
