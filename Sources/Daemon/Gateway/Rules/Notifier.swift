import Supervision
import ConnectorKit
import Duties
import Environment
import GatewayLog
import GatewaySetup
import Logging
import Model
import Rules
import Synchronization
import TOMLConfiguration
import Uploads

/// Delivers the notifications of one `[[notify]]`, and its heartbeats, while this gateway holds their duties.
final class Notifier: Sendable {
    private struct State {
        var configuration: NotifierConfiguration
        var lastFailure: NotifierAnswer?
        var responder = Responder.unknown(signatures: [])
        /// `true` while this gateway watches over messages that were only answered with a web page.
        var hasUnconfirmed = false
        /// The duty of the last attempt; `nil` for a test.
        var lastDuty: Duty?
        var givenUp: UInt64 = 0
        /// Why this board cannot send at all.
        var obstacle: String?
        var memory = NotifierMemory()
    }

    private static let checkInterval = Duration.seconds(60)
    /// Between two looks at messages that wait for a pause, a budget or a retry.
    private static let queueInterval = Duration.milliseconds(250)

    private let site: SiteSurroundings
    private let outbox: RuleRunner
    private let state: Mutex<State>

    init(_ configuration: NotifierConfiguration, _ site: SiteSurroundings, outbox: RuleRunner) {
        self.site = site
        self.outbox = outbox
        state = Mutex(State(configuration: configuration))
    }

    /// Start the task again after a change.
    var configuration: NotifierConfiguration {
        get { state.withLock { $0.configuration } }
        set {
            state.withLock { state in
                state.configuration = newValue
                state.lastFailure = nil
                state.obstacle = nil
                state.memory = NotifierMemory()
            }
        }
    }

    var problem: Condition? {
        let name = configuration.name
        return state.withLock { state in
            let failure = state.lastFailure?.outcome.failure
            if let reason = state.obstacle ?? (state.lastFailure?.doubt == nil ? failure : nil) {
                return Condition(.notifierFailing, name, "notifications to \(name) fail: \(reason)")
            }
            guard failure != nil || state.hasUnconfirmed else { return nil }
            let reason = failure ?? "they were answered with a web page"
            return Condition(.notifierUnconfirmed, name, "notifications to \(name) may not have arrived: \(reason)")
        }
    }

    /// Those that the receiver has refused, or that some recipients have not got.
    var lost: UInt64 { state.withLock { $0.givenUp } }

    /// `heartbeat` returns the content of one. They are never queued: a late one would hide an outage.
    func run(heartbeat: @escaping @Sendable () async -> [String: String]) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { [self] in
                try await site.duties.perform({ self.duty }, whileWaiting: forgetFailure) { try await self.deliver() }
            }
            group.addTask { [self] in
                try await site.duties.perform({ self.heartbeatDuty }, whileWaiting: forgetFailure) {
                    try await self.sendHeartbeats(heartbeat)
                }
            }
        }
    }

    /// Makes one attempt from this gateway. Returns why it has failed; `nil` for success.
    func sendTest() async -> String? {
        let names = site.context.names
        var members = [
            "alarm": "(test)", "series": "", "state": "test", "severity": "info", "gateway": names.gateway,
            "time": site.clock.timestamp.wall.iso8601, "id": String(UInt64.random(in: .min ... .max), radix: 36),
            "text": "\(names.name ?? names.gateway): this is a test of the notifier \(configuration.name)",
        ]
        members["site"] = names.name
        return await send(members, for: nil).outcome.failure
    }

    private var duty: Duty { site.context.configuration.duty(of: configuration) }
    private var heartbeatDuty: Duty? { site.context.configuration.heartbeatDuty(of: configuration) }

    /// Forgets the failure of a duty that has moved. The gateway that tries now reports its own failures.
    private func forgetFailure() {
        let failed = state.withLock { $0.lastDuty } ?? duty
        if !site.duties.mustPerform(failed) { state.withLock { $0.lastFailure = nil } }
        if !site.duties.mustPerform(duty) { state.withLock { $0.obstacle = nil } }
    }

    private func deliver() async throws {
        var schedule = RetrySchedule()
        var checkAt = Duration.zero
        state.withLock { $0.responder = .unknown(signatures: []) }
        defer {
            giveUp(schedule.partialCount)
            state.withLock { $0.hasUnconfirmed = false }
        }
        let changes = Changes(of: [outbox.changes, site.duties.changes], clock: site.clock)
        var hasWaiting = false
        while await changes.next(
            until: hasWaiting ? site.clock.now.nextMultiple(of: Self.queueInterval) : MonotonicInstant(uptime: checkAt))
        {
            if site.clock.uptime >= checkAt {
                let isReady = await checkBoard()
                checkAt = site.clock.uptime + (isReady ? Self.checkInterval : .seconds(1))
            }
            while case let duty = duty, site.duties.mustPerform(duty) {
                let now = site.clock.uptime
                if let delivery = await outbox.nextDelivery(for: duty.id), schedule.permits(delivery, now: now) {
                    await outbox.prepare(delivery)
                    guard let isDelivered = try await attempt(delivery, for: duty, &schedule) else { continue }
                    await outbox.handle(.finished(delivery, isDelivered: isDelivered))
                } else if let delivery = await nextRepeat(for: duty, &schedule), schedule.permits(delivery, now: now) {
                    _ = try await attempt(delivery, for: duty, &schedule)
                } else {
                    break
                }
            }
            hasWaiting = await outbox.hasWaiting(for: duty.id) || schedule.partialCount > 0
        }
    }

    /// A message that only some recipients have got, or that a captive portal may have taken.
    private func nextRepeat(for duty: Duty, _ schedule: inout RetrySchedule) async -> Delivery? {
        if let delivery = schedule.duePartial(now: site.clock.uptime) { return delivery }
        let hasUnconfirmed = await outbox.hasUnconfirmed(for: duty.id)
        state.withLock { $0.hasUnconfirmed = hasUnconfirmed }
        guard hasUnconfirmed else { return nil }
        if state.withLock({ $0.responder != .receiver }), schedule.beginServerCheck(now: site.clock.uptime) {
            await identifyResponder(page: nil)
        }
        return await outbox.nextUnconfirmed(for: duty.id, after: state.withLock { $0.responder })
    }

    @discardableResult
    private func identifyResponder(page: UInt64?) async -> Responder {
        let server = await configuration.target.serverSignature(site.context.sinkContext)
        let responder = Responder.unknown(signatures: [page, server].compactMap(\.self))
        state.withLock { $0.responder = responder }
        return responder
    }

    /// Returns whether anybody has got the message; `nil` if it must go on waiting.
    private func attempt(_ delivery: Delivery, for duty: Duty, _ schedule: inout RetrySchedule) async throws -> Bool? {
        let answer = await send(delivery.members, for: duty)
        if case .page(let signature) = answer.doubt {
            // If a repeat gets a page right after a receipt, that is the receiver's own answer to such messages.
            let isReceiver = delivery.isRepeat && state.withLock { $0.responder == .receiver }
            let responder = isReceiver ? .receiver : await identifyResponder(page: signature)
            await outbox.handle(.responded(delivery, notifier: duty.id, responder))
            giveUp(schedule.finished(delivery))
            return false
        }
        let outcome = answer.outcome
        let isDelivered = outcome.failure == nil || hasReachedSome(with: delivery.id)
        guard case .unavailable(_, let wait) = outcome else {
            await outbox.handle(.responded(delivery, notifier: duty.id, .receiver))
            giveUp(schedule.finished(delivery) + (outcome.failure == nil ? 0 : 1))
            return isDelivered
        }
        guard isDelivered else {
            try Task.checkCancellation()
            state.withLock { $0.responder = .unknown(signatures: []) }
            schedule.failed(delivery, retryAfter: wait, now: site.clock.uptime)
            return nil
        }
        giveUp(schedule.deliveredPartly(delivery, now: site.clock.uptime))
        return true
    }

    private func giveUp(_ count: Int) { state.withLock { $0.givenUp += UInt64(count) } }

    /// Passes the duty on before the first alarm, if this board lacks what the notifier needs.
    private func checkBoard() async -> Bool {
        let obstacle = await configuration.target.obstacle()
        let earlier = state.withLock { exchange(&$0.obstacle, with: obstacle) }
        if obstacle != nil || earlier != nil { site.duties.record(obstacle == nil, for: duty) }
        return obstacle == nil
    }

    private func hasReachedSome(with id: String?) -> Bool { state.withLock(\.memory).hasReachedSome(with: id) }

    private func sendHeartbeats(_ content: () async -> [String: String]) async throws {
        var failures = 0
        while let interval = configuration.heartbeat {
            var pause = interval
            let answer = await send(content(), for: heartbeatDuty)
            if case .unavailable(_, let wait) = answer.outcome, answer.doubt == nil {
                pause = max(
                    Duration.seconds(5).doubled(failures, upTo: interval), min(wait ?? .zero, RetrySchedule.longestWait)
                )
                failures += 1
            } else {
                failures = 0
            }
            try await site.clock.sleep(for: pause)
        }
    }

    private func send(_ members: [String: String], for duty: Duty?) async -> NotifierAnswer {
        let content = NotificationContent(
            members, hasTrouble: await outbox.hasTrouble(for: self.duty.id), pageURL: site.context.pageURL)
        var context = site.context.sinkContext
        context.memory = state.withLock(\.memory)
        let answer = await configuration.target.send(content, context)
        guard !Task.isCancelled else { return answer }
        let outcome = answer.outcome
        let earlier = state.withLock { state in
            state.lastDuty = duty
            if outcome.failure == nil { state.responder = .receiver }
            return exchange(&state.lastFailure, with: outcome.failure == nil ? nil : answer)
        }
        let source = "notifier \(configuration.name)"
        if let reason = outcome.refusal {
            site.log.line(.warning, source: source, "\(source): a notification is given up: \(reason)")
        } else if (earlier == nil) != (outcome.failure == nil) {
            site.log.line(
                earlier == nil ? .warning : .notice, source: source, "\(source): \(outcome.failure ?? "it works again")"
            )
        }
        if outcome.failure == nil { await outbox.handle(.answered) }
        // Another gateway would not wait as long as the receiver has asked.
        if case .unavailable(_, nil) = outcome, !hasReachedSome(with: members["id"]) {
            site.duties.record(false, for: duty)
        } else {
            site.duties.record(true, for: duty)
        }
        return answer
    }
}
