import Commands
import Environment
import GatewaySetup
import Model
import OutputService
import Outputs
import Rules
import SharedState
import StateRuntime
import Supervision
import Synchronization

/// Performs the directives of the ``CommandMachine``.
final class CommandService: Sendable {
    static let channel = "commands"

    struct Target {
        let actuator: any Actuator
        var isShared = false
    }

    private struct State {
        var machine: CommandMachine
        var targets: [String: Target] = [:]
        var callers: [UInt64: @Sendable (CommandOutcome) -> Void] = [:]
        var outcomes: [String: Int] = [:]
        var timer = TickTimer()
        /// For each relay, the last wanted state that was sent.
        var switches: [String: (ticket: UInt64, isOn: Bool)] = [:]
        /// The ticket of each device's last command, if that switches it.
        var plainSwitches: [String: UInt64] = [:]
        /// A command may switch these only if the rules permit it.
        var relays: [Relay] = []
        var orderHandler = CommandHub.noRules
    }

    /// For the rules. They repeat a state whose report was dropped.
    let relayReports = Mailbox<(device: String, report: RelayReport)>(capacity: 1024, overflow: .dropOldest)

    private let link: PeerChannels
    private let audit: AuditTrail
    private let claims: Bucket
    private let state: Mutex<State>

    init(gateway: String, link: PeerChannels, audit: AuditTrail, claims: Bucket) {
        self.claims = claims
        self.link = link
        self.audit = audit
        state = Mutex(State(machine: CommandMachine(name: gateway, run: .random(in: .min ... .max), targets: [])))
    }

    /// Removes the first devices, and adds the others.
    func replace(_ removed: [String], with targets: [String: Target]) {
        let described = targets.map { device, target in
            CommandTarget(device: device, isShared: target.isShared, timeout: target.actuator.timeout) { command in
                do throws(CommandRefusal) { try target.actuator.check(command) } catch {
                    return "device \(device): \(error)"
                }
                return nil
            }
        }
        state.withLock { state in
            for device in removed { state.targets[device] = nil }
            state.targets.merge(targets) { $1 }
            step(.targets(removed: removed, added: described), &state)
        }
    }

    var relays: [Relay] {
        get { state.withLock { $0.relays } }
        set { state.withLock { $0.relays = newValue } }
    }

    var orderHandler: CommandHub.OrderHandler {
        get { state.withLock { $0.orderHandler } }
        set { state.withLock { $0.orderHandler = newValue } }
    }

    var notReadyReasons: [(key: String, value: String)] { state.withLock { $0.machine.notReadyReasons } }
    /// The commands that this gateway has accepted, by their final states.
    var outcomes: [String: Int] { state.withLock { $0.outcomes } }
    var ignoredMessages: Int { state.withLock { $0.machine.ignoredMessages } }

    /// `answer` is called once, under a lock.
    func submit(_ order: CommandRequest, answer: @escaping @Sendable (CommandOutcome) -> Void) {
        let ticket = UInt64.random(in: .min ... .max)
        state.withLock { state in
            state.callers[ticket] = answer
            step(.submit(order.command, ticket: ticket, expiry: order.expiry), &state)
        }
    }

    func handle(_ event: CommandMachine.Event) {
        if case .notReadyReason(let device, let reason) = event {
            relayReports.offer((device, .notReadyReason(reason)))
        }
        state.withLock { step(event, &$0) }
    }

    /// Adds a wanted state to the audit trail, and counts it like a command.
    func record(_ line: RelayAudit) {
        audit.record(line.text, of: line.device) {}
        if line.stage != .attempt { state.withLock { $0.outcomes[line.stage.rawValue, default: 0] += 1 } }
    }

    /// Polled relays report their state by themselves.
    func askRelay(_ device: String) {
        let actuator = state.withLock { $0.targets[device]?.actuator }
        (actuator as? MQTTActuator)?.askState()
        if let isOn = (actuator as? OutputDriver)?.level { relayReports.offer((device, .state(isOn: isOn))) }
    }

    func renewTimer(of device: String) {
        guard let actuator = state.withLock({ $0.targets[device]?.actuator }) as? MQTTActuator else { return }
        actuator.renewTimer(before: Self.deadline(for: actuator))
    }

    func send(_ order: TimerOrder, to device: String) {
        guard let actuator = state.withLock({ $0.targets[device]?.actuator }) as? MQTTActuator else { return }
        actuator.send(order, before: Self.deadline(for: actuator))
    }

    private static func deadline(for actuator: any Actuator) -> MonotonicInstant {
        MonotonicInstant(nanoseconds: (TickTimer.now + actuator.timeout).nanoseconds)
    }

    /// Sends a wanted state. It needs no claim, as it may be sent any number of times.
    ///
    /// - Parameter isForced: `true` for an `off` that must not wait for the `min_on` of a GPIO output.
    func switchRelay(_ device: String, isOn: Bool, isForced: Bool) {
        let ticket = UInt64.random(in: .min ... .max)
        state.withLock { state in
            guard let actuator = state.targets[device]?.actuator else { return }
            state.switches[device] = (ticket, isOn)
            let command = Command(id: "", device: device, verb: isOn ? "on" : "off")
            let isSent =
                if isForced, let output = actuator as? OutputDriver {
                    output.stop(ticket: ticket)
                } else {
                    actuator.send(command, ticket: ticket, before: Self.deadline(for: actuator))
                }
            if let reason = isSent ? actuator.remark : "the connection was lost" {
                relayReports.offer((device, .refused(reason)))
            }
        }
    }

    func receive(_ news: DeviceNews, of device: String) {
        let (sent, plain) = state.withLock { ($0.switches[device], $0.plainSwitches[device]) }
        for report in news.reports(sent: sent, plain: plain) { relayReports.offer((device, report)) }
        switch news {
        case .remark(let ticket, let text): handle(.remark(device: device, ticket: ticket, text))
        case .outcome(let ticket, let outcome, _) where ticket != sent?.ticket:
            handle(.reported(device: device, ticket: ticket, outcome))
        default: break
        }
    }

    private func step(_ event: CommandMachine.Event, _ state: inout State) {
        if case .tick = event { state.timer.clear() }
        for directive in state.machine.step(event, now: TickTimer.now) {
            switch directive {
            case .send(let message, let peer): link.send(message, on: Self.channel, to: peer)
            case .answer(let ticket, let outcome):
                state.outcomes[outcome.state.rawValue, default: 0] += 1
                state.callers.removeValue(forKey: ticket)?(outcome)
            case .claims(let device, let request):
                Task.detached { self.handle(.claims(device: device, await self.claims.perform(request))) }
            case .audit(let device, let text, let ticket):
                audit.record(text, of: device) {
                    if let ticket { self.handle(.recorded(device: device, ticket: ticket)) }
                }
            case .perform(let ticket, let command, let before):
                let deadline = MonotonicInstant(nanoseconds: before.nanoseconds)
                let actuator = state.targets[command.device]?.actuator
                let isOn = actuator?.level(after: command)
                // Any verb of an MQTT device may switch it, as `toggle` does.
                guard state.relays.contains(where: { $0.device == command.device }),
                    isOn != nil || actuator is MQTTActuator
                else {
                    send(command, ticket: ticket, before: deadline, &state)
                    continue
                }
                Task.detached { await self.sendIfPermitted(command, isOn: isOn, ticket: ticket, before: deadline) }
            }
        }
        state.timer.set(state.machine.nextTick) { [weak self] in self?.handle(.tick) }
    }

    private func sendIfPermitted(_ command: Command, isOn: Bool?, ticket: UInt64, before: MonotonicInstant) async {
        let refusal = await orderHandler(.command(device: command.device, isOn: isOn))
        state.withLock { state in
            guard let refusal else { return send(command, ticket: ticket, before: before, &state) }
            step(
                .reported(device: command.device, ticket: ticket, CommandOutcome(.failed, refusal.description)), &state)
        }
    }

    private func send(_ command: Command, ticket: UInt64, before: MonotonicInstant, _ state: inout State) {
        let actuator = state.targets[command.device]?.actuator
        state.plainSwitches[command.device] = actuator?.level(after: command) == nil ? nil : ticket
        guard actuator?.send(command, ticket: ticket, before: before) == true else {
            let outcome = CommandOutcome(.failed, "not sent: the connection was lost")
            return step(.reported(device: command.device, ticket: ticket, outcome), &state)
        }
        if let remark = actuator?.remark { step(.remark(device: command.device, ticket: ticket, remark), &state) }
    }
}
