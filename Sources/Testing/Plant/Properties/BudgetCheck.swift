// Pure.

/// Checks ``PlantProperty/fewMessages``. Each event pays for two messages about faults, until some time after its end.
struct BudgetCheck: Sendable {
    private struct Account {
        /// `nil` for an order, and once the fault has ended.
        var fault: PlantFault?
        let begunAt: Duration
        var messages = 2
        var validity = BudgetCheck.endTime
    }

    /// The end of a fault that keeps returning is told after five minutes.
    private static let endTime = Duration.seconds(300) + Judge.reactionTime * 2
    /// A board that is back within this time was only rebooted.
    private static let rebootTime = Duration.seconds(45)
    /// After this time without a network, each board tries once to report that it is cut off. If the network returns
    /// just then, all succeed before they have met, and none can know that it is not the only one with an uplink.
    private static let cutOffReportTime =
        PlantRules.faultDelay * 5 + .seconds(5)...PlantRules.faultDelay * 5 + .seconds(30)

    private var accounts: [Account] = []
    /// `false` if the messages are only counted.
    private let isLimited: Bool

    init(isLimited: Bool) { self.isLimited = isLimited }

    /// - Parameter plant: Before the event.
    mutating func apply(_ event: PlantEvent, in plant: Plant) {
        switch event {
        case .begin(let fault):
            var account = Account(fault: fault, begunAt: plant.now)
            // The relay stays off after the repair. That is news, and so is a lockout.
            if fault.isOfLoad || fault == .deadProbe(ExampleSite.flow.name) {
                account.messages += fault.isOfLoad ? 1 : plant.networkDevices.count
                account.validity += ExampleSite.retryDelay * 2
            }
            accounts.append(account)
        case .end(let fault):
            guard let place = accounts.firstIndex(where: { $0.fault == fault }) else { return }
            accounts[place].fault = nil
            if Self.cutOffReportTime.contains(plant.now - accounts[place].begunAt) {
                accounts[place].messages += Self.crossingReports(after: fault, in: plant)
            }
            // The sensors exceed `max_age` after the relays were announced, and each device is announced once.
            if fault == .noWiFi, plant.now - accounts[place].begunAt > ExampleSite.maximumAge {
                accounts[place].messages += 1
            }
            if accounts.count == 1, !fault.isOfLoad, !fault.isOfDevice,
                plant.now - accounts[place].begunAt <= Self.rebootTime
            {
                accounts[place].messages = 0
            }
        case .order(.edit, _), .order(.command, _), .stateLost: accounts.append(Account(begunAt: plant.now))
        // It may block its partner, or be blocked by it.
        case .order(.override(let relay, true, let seconds), _)
        where ExampleSite.needs(of: relay).isInterlocked && .seconds(seconds) > PlantRules.faultDelay:
            accounts.append(Account(begunAt: plant.now))
        case .order, .set, .load: break
        }
    }

    /// The further messages that a repair at ``cutOffReportTime`` may cause. A single board cannot know either that its
    /// peers have reported it.
    private static func crossingReports(after fault: PlantFault, in plant: Plant) -> Int {
        switch fault {
        case .noNetwork: plant.boards - 1
        case .board(_, .cableOut), .board(_, .deaf), .board(_, .filtered), .board(_, .mute): 1
        default: 0
        }
    }

    mutating func advance(by elapsed: Duration, in plant: Plant) {
        guard plant.canNotify else { return }
        for place in accounts.indices where accounts[place].fault == nil { accounts[place].validity -= elapsed }
        accounts.removeAll { $0.validity < .zero }
    }

    mutating func notified(_ text: String, in plant: Plant, _ verdicts: inout Verdicts) {
        guard text.contains("FAULT: ") || text.contains("fault ended: ") else { return }
        verdicts.countMessage()
        guard isLimited else { return }
        // Separated gateways all notify. A run that is too long comes from the weather.
        guard !plant.wasSplit, !text.contains("without reaching its limit") else {
            return verdicts.excuse(.tooManyMessages, "gateways are separated, or a run is too long")
        }
        let place = accounts.indices.filter { accounts[$0].messages > 0 }.min {
            accounts[$0].validity < accounts[$1].validity
        }
        verdicts.forbid(.tooManyMessages, of: "phone", isWrong: place == nil, "\"\(text)\" is one message too many")
        if let place { accounts[place].messages -= 1 }
    }
}
