import Commands
import ConnectorKit
import Environment
import GatewaySetup
import Outputs
import Synchronization

/// A device whose driver sends the commands, one at a time.
final class DriverActuator: Actuator {
    private typealias Order = (command: Command, ticket: UInt64, deadline: MonotonicInstant)

    let source: any DriverConnector
    private let taker: any CommandTaker
    private let report: @Sendable (DeviceNews) -> Void
    /// The first is under way.
    private let orders = Mutex<[Order]>([])

    /// Rules repeat a wanted state while a bus is slow. More than a plain command and a few of those never wait.
    private static let orderLimit = 8

    init?(_ source: any DriverConnector, report: @escaping @Sendable (DeviceNews) -> Void) {
        guard let taker = source.commandTaker else { return nil }
        self.source = source
        self.taker = taker
        self.report = report
    }

    var timeout: Duration { taker.terms.timeout }
    var remark: String? { nil }

    func check(_ command: Command) throws(CommandRefusal) {
        try taker.check(verb: command.verb, argument: command.argument)
    }

    func level(after command: Command) -> Bool? { taker.level(afterVerb: command.verb, argument: command.argument) }

    func send(_ command: Command, ticket: UInt64, before: MonotonicInstant) -> Bool {
        orders.withLock { orders in
            guard orders.count < Self.orderLimit else { return false }
            orders.append((command, ticket, before))
            if orders.count == 1 { Task.detached { await self.performOrders() } }
            return true
        }
    }

    private func performOrders() async {
        var next = orders.withLock(\.first)
        while let (command, ticket, deadline) = next {
            let outcome =
                switch await taker.perform(verb: command.verb, argument: command.argument, before: deadline) {
                case .done: CommandOutcome(.done)
                case .failed(let reason): CommandOutcome(.failed, reason)
                case .unknown(let reason): CommandOutcome(.unknown, reason)
                }
            report(.outcome(ticket: ticket, outcome))
            next = orders.withLock { orders in
                orders.removeFirst()
                return orders.first
            }
        }
    }
}
