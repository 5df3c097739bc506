import Duties
import Model
import Rules
import StateSimulator

/// A relay in the network, with a minimum time.
struct SimulatedRelay {
    static let minimumOn = Duration.seconds(20)

    var isOn = false
    var switchedAt = Duration.zero
    /// When it will accept `off`.
    var offFrom: Duration { isOn ? switchedAt + Self.minimumOn : .zero }
}

// The relays, and the conditions that gateways report of themselves.
extension SiteSimulation {
    /// During faults the command or the report may be lost.
    func switchRelay(_ device: String, isOn: Bool, from board: SimulatedBoard) {
        guard board.reachesDevices, !(hasFaults && scheduler.chance(percent: 20)) else { return }
        if !isOn, let relay = relays[device], scheduler.now < relay.offFrom {
            let report =
                bug == .minimumTimeEndsDemand ? RelayReport.state(isOn: false) : .postponed("it waits for min_on")
            return on(board, after: .milliseconds(1)) { [self] in step(board, rules: .relay(device, report)) }
        }
        set(device, isOn: isOn)
    }

    /// The relay takes the state, and tells the gateways that reach it.
    func set(_ device: String, isOn: Bool) {
        if relays[device]?.isOn != isOn {
            note("\(device) goes \(isOn ? "on" : "off")")
            relays[device] = SimulatedRelay(isOn: isOn, switchedAt: scheduler.now)
        }
        for board in boards where board.reachesDevices && !(hasFaults && scheduler.chance(percent: 10)) {
            report(device, isOn: isOn, to: board)
        }
    }

    private func report(_ device: String, isOn: Bool, to board: SimulatedBoard) {
        on(board, after: .milliseconds(5)) { [self] in step(board, rules: .relay(device, .state(isOn: isOn))) }
    }

    /// Each second.
    func lookAtRelays(from board: SimulatedBoard) {
        let obstacles = [SiteFile.heater: "no connection", SiteFile.fan: "no connection"]
        step(board, rules: .readiness(board.reachesDevices ? [:] : obstacles))
    }

    /// Every ten seconds. The fan also reports its state then, as Tasmota does. The heater only answers.
    func reportConditions(of board: SimulatedBoard, _ process: SimulatedBoard.Process) {
        if board.reachesDevices, bug != .relayStatesIgnored {
            report(SiteFile.fan, isOn: relays[SiteFile.fan]?.isOn ?? false, to: board)
        }
        let missing = boards.filter { $0 !== board && !process.alive.contains($0.name) && bug != .deathsNotReported }
        step(
            board,
            rules: .conditions(missing.map { Condition(.peerMissing, $0.name, "") } + process.rules.conditions))
    }
}
