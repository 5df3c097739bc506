import Commands
import Devices
import Environment
import GatewaySetup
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

/// The shell of ``MQTTRelay``.
final class MQTTActuator: Actuator {
    let output: MQTTOutput
    let link: PublishLink
    private let relay: Mutex<MQTTRelay>

    /// - Parameter earlier: That of the device before a reload.
    init(_ output: MQTTOutput, link: PublishLink, after earlier: MQTTActuator?) {
        relay = Mutex(MQTTRelay(output, after: earlier?.relay.withLock(\.self)))
        self.output = output
        self.link = link
    }

    var timeout: Duration { output.timeout }
    var remark: String? { relay.withLock { $0.remark } }

    func check(_ command: Command) throws(CommandRefusal) {
        _ = try output.message(verb: command.verb, argument: command.argument)
    }

    func level(after command: Command) -> Bool? {
        (try? output.message(verb: command.verb, argument: command.argument)).flatMap {
            output.level(of: .text($0.state))
        }
    }

    func send(_ command: Command, ticket: UInt64, before: MonotonicInstant) -> Bool {
        let messages = relay.withLock { $0.command(command.verb, argument: command.argument, ticket: ticket) }
        return messages.map { publish($0, before: before) } ?? false
    }

    func renewTimer(before: MonotonicInstant) { _ = publish(relay.withLock { $0.timerRenewal }, before: before) }

    func send(_ order: TimerOrder, before: MonotonicInstant) {
        for message in relay.withLock({ $0.messages(for: order) }) { _ = publish([message], before: before) }
    }

    func askState() {
        guard let question = relay.withLock({ $0.question }) else { return }
        link.sendOnce(topic: question.topic, payload: question.payload)
    }

    func receive(_ message: Message) -> [DeviceNews] { relay.withLock { $0.receive(message) } }

    /// Stops at the first message that the link refuses.
    private func publish(_ messages: [Message], before: MonotonicInstant) -> Bool {
        messages.allSatisfy { link.sendOnce(topic: $0.topic, payload: $0.payload, before: before) }
    }
}
