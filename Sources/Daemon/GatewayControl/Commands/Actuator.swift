import Commands
import Devices
import Environment
import MQTTLink
import OutputService
import Outputs
import Synchronization

/// Sends the commands of one device.
protocol Actuator: Sendable {
    /// How long the device may take to report a result.
    var timeout: Duration { get }
    /// Throws if the device has no such verb, or the argument does not fit it.
    func check(_ command: Command) throws(Refusal)
    /// Sends the command once. Returns `false` if it is certain that nothing was sent.
    func send(_ command: Command, ticket: UInt64, before: MonotonicInstant) -> Bool
}

extension OutputDriver: Actuator {
    var timeout: Duration { .seconds(5) }

    func check(_ command: Command) throws(Refusal) {
        _ = try OutputAction(verb: command.verb, argument: command.argument)
    }

    func send(_ command: Command, ticket: UInt64, before: MonotonicInstant) -> Bool {
        perform(ticket: ticket, verb: command.verb, argument: command.argument, before: before)
    }
}

/// A device with a command topic. It confirms a command by reporting the expected state after it.
final class MQTTActuator: Actuator {
    let output: MQTTOutput
    let link: PublishLink
    private let awaited = Mutex<(ticket: UInt64, state: String)?>(nil)

    init(_ output: MQTTOutput, link: PublishLink) {
        self.output = output
        self.link = link
    }

    var timeout: Duration { output.timeout }

    func check(_ command: Command) throws(Refusal) {
        _ = try output.message(verb: command.verb, argument: command.argument)
    }

    func send(_ command: Command, ticket: UInt64, before: MonotonicInstant) -> Bool {
        guard let message = try? output.message(verb: command.verb, argument: command.argument) else { return false }
        awaited.withLock { $0 = (ticket, message.state) }
        return link.sendOnce(topic: output.topic, payload: Array(message.payload.utf8), before: before)
    }

    /// The ticket of the command that this message confirms. A retained state is older than the command.
    func confirmed(by message: Message) -> UInt64? {
        awaited.withLock { awaited in
            guard let (ticket, state) = awaited, !message.isRetained,
                output.confirms(state, topic: message.topic, payload: message.payload)
            else { return nil }
            awaited = nil
            return ticket
        }
    }
}
