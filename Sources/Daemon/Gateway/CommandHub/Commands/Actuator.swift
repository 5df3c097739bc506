import Commands
import Devices
import Environment
import MQTTLink
import Model
import OutputService
import Outputs
import Rules
import Synchronization

/// Sends the commands of one device.
protocol Actuator: AnyObject, Sendable {
    /// How long the device may take to report a result.
    var timeout: Duration { get }
    /// Why it will probably not answer; `nil` if nothing is known.
    var remark: String? { get }
    /// Throws if the device has no such verb, or the argument does not fit it.
    func check(_ command: Command) throws(CommandRefusal)
    /// The level to which the command switches the relay; `nil` if it does something else.
    func level(after command: Command) -> Bool?
    /// Sends the command once. Returns `false` if it is certain that nothing was sent.
    func send(_ command: Command, ticket: UInt64, before: MonotonicInstant) -> Bool
}

extension OutputDriver: Actuator {
    var timeout: Duration { .seconds(5) }
    var remark: String? { nil }

    func check(_ command: Command) throws(CommandRefusal) {
        _ = try OutputAction(verb: command.verb, argument: command.argument)
    }

    func level(after command: Command) -> Bool? { command.verb != "off" }

    func send(_ command: Command, ticket: UInt64, before: MonotonicInstant) -> Bool {
        perform(ticket: ticket, verb: command.verb, argument: command.argument, before: before)
    }
}

/// A device with a command topic. It confirms a command by reporting the expected state after it, or by its answer.
final class MQTTActuator: Actuator {

    private struct State {
        var awaited: (ticket: UInt64, state: String)?
        var isOffline = false
    }

    let output: MQTTOutput
    let link: PublishLink
    /// A timer that Covey has never set is the owner's, and stays.
    private let hasHadTimer: Bool
    private let state = Mutex(State())

    /// - Parameter earlier: That of the device before a reload.
    init(_ output: MQTTOutput, link: PublishLink, after earlier: MQTTActuator?) {
        let isSameRelay = earlier?.output.relayIdentity == output.relayIdentity
        hasHadTimer = output.deadManTimer != nil || isSameRelay && earlier?.hasHadTimer == true
        self.output = output
        self.link = link
    }

    var timeout: Duration { output.timeout }

    var remark: String? { state.withLock { $0.isOffline } ? "it is offline" : nil }

    func check(_ command: Command) throws(CommandRefusal) {
        _ = try output.message(verb: command.verb, argument: command.argument)
    }

    func level(after command: Command) -> Bool? {
        (try? output.message(verb: command.verb, argument: command.argument)).flatMap {
            output.level(of: .text($0.state))
        }
    }

    /// Shelly's firmware keeps ids as signed numbers of 32 bits.
    private static func request(of ticket: UInt64) -> UInt32 { UInt32(ticket & 0x7FFF_FFFF) }

    func send(_ command: Command, ticket: UInt64, before: MonotonicInstant) -> Bool {
        guard
            let message = try? output.message(
                verb: command.verb, argument: command.argument, request: Self.request(of: ticket))
        else { return false }
        state.withLock { $0.awaited = (ticket, message.state) }
        return publish(message, isOn: level(after: command) == true, before: before)
    }

    /// Repeats `on`, and leaves a command that waits for its answer alone.
    func renewTimer(before: MonotonicInstant) {
        guard let message = try? output.message(verb: "on", argument: nil, request: 0) else { return }
        _ = publish(message, isOn: true, before: before)
    }

    func send(_ order: TimerOrder, before: MonotonicInstant) {
        let requests =
            switch order {
            case .probe: output.timerProbes
            case .start: [output.timerStart]
            case .cancel(let isOn): [output.timerCancellation(isOn: isOn)]
            }
        for case let (topic, payload)? in requests {
            _ = link.sendOnce(topic: topic, payload: Array(payload.utf8), before: before)
        }
    }

    private func publish(_ message: MQTTOutput.Verb, isOn: Bool, before: MonotonicInstant) -> Bool {
        if hasHadTimer, let (topic, payload) = output.timerRemoval ?? (isOn ? output.timerSetting : nil) {
            guard link.sendOnce(topic: topic, payload: Array(payload.utf8), before: before) else { return false }
        }
        return link.sendOnce(topic: output.topic, payload: Array(message.payload.utf8), before: before)
    }

    func askState() {
        if let (topic, payload) = output.question { link.sendOnce(topic: topic, payload: Array(payload.utf8)) }
    }

    func receive(_ message: Message) -> [DeviceNews] {
        // The rules must know of a trip before they see that the relay is off.
        guard !message.isRetained else { return stateNews(in: message) }
        let earlier: [DeviceNews?] = [
            output.endedTrip(in: message).map { .tripEnded($0) }, output.trip(in: message).map { .tripped($0) },
            output.hasOwnTimer(by: message).map { .timer(.own($0)) },
            output.supportsTimer(by: message).map { .timer(.supported($0)) },
        ]
        return earlier.compactMap(\.self) + stateNews(in: message)
    }

    private func stateNews(in message: Message) -> [DeviceNews] {
        state.withLock { state in
            if let isOffline = output.isOffline(by: message) {
                return exchange(&state.isOffline, with: isOffline) != isOffline || !message.isRetained
                    ? [.presenceChanged] : []
            }
            // A retained state may be older than the command.
            guard !message.isRetained else { return [] }
            let reported = output.state(in: message)
            let level = reported.flatMap(output.level).map { [DeviceNews.level($0)] } ?? []
            guard let (ticket, expected) = state.awaited else { return level }
            switch output.answer(to: Self.request(of: ticket), in: message) {
            case .success?:
                state.awaited = nil
                return [.outcome(ticket: ticket, CommandOutcome(.done))]
                    + (output.level(of: .text(expected)).map { [.level($0)] } ?? [])
            case .failure(let refusal)?:
                state.awaited = nil
                return [.outcome(ticket: ticket, CommandOutcome(.failed, refusal.description))]
            case nil:
                guard let reported else { return [] }
                guard MQTTOutput.isEqual(reported, to: expected) else {
                    let text = String(decoding: reported.plainText.prefix(64), as: UTF8.self)
                    return level + [.remark(ticket: ticket, "it reports \"\(text)\"")]
                }
                state.awaited = nil
                return [.outcome(ticket: ticket, CommandOutcome(.done))] + level
            }
        }
    }
}

/// What a message of a device means.
enum DeviceNews {
    case outcome(ticket: UInt64, CommandOutcome, awaited: CommandRefusal.MinimumTime? = nil)
    case remark(ticket: UInt64, String)
    case level(Bool)
    case presenceChanged
    case tripped(String)
    case tripEnded(TripKind)
    case timer(TimerNews)
}
