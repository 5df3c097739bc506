// Pure.
package import Commands
package import Model
package import Outputs
package import Rules

/// What a message of a device means.
package enum DeviceNews: Sendable {
    case outcome(ticket: UInt64, CommandOutcome, awaited: CommandRefusal.MinimumTime? = nil)
    case remark(ticket: UInt64, String)
    case level(Bool)
    case presenceChanged
    case tripped(String)
    case tripEnded(TripKind)
    case timer(TimerNews)

    /// Returns what the rules learn from it.
    ///
    /// - Parameters:
    ///   - sent: The last state that the rules have sent to the relay.
    ///   - plain: The ticket of the device's last command, if that switches it.
    package func reports(sent: (ticket: UInt64, isOn: Bool)?, plain: UInt64?) -> [RelayReport] {
        switch self {
        case .presenceChanged: return [.presenceChanged]
        case .tripped(let cause): return [.tripped(cause)]
        case .tripEnded(let kind): return [.tripEnded(kind)]
        case .timer(let news): return [.timer(news)]
        case .level(let isOn): return [.state(isOn: isOn)]
        case .remark(let ticket, let text): return ticket == sent?.ticket ? [.refused(text)] : []
        case .outcome(let ticket, let outcome, let awaited):
            if ticket == plain, outcome.state == .done { return [.commanded] }
            guard let sent, sent.ticket == ticket else { return [] }
            if let awaited { return [.postponed("it waits for \(awaited.rawValue)")] }
            return [outcome.reason.map(RelayReport.refused) ?? .state(isOn: sent.isOn)]
        }
    }
}
