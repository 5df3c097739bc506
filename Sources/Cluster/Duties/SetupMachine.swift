import Model

/// Decides when a gateway asks the privileged unit to update or repair the files of mosquitto and keepalived. Pure.
///
/// It asks at its start, whenever the settings change, and when a service has not worked for some seconds. Repairs are
/// asked for at growing intervals. It also asks once an hour, as a service reads its files only at its start.
package struct SetupMachine: Sendable {
    package enum State: Hashable, Sendable {
        /// The unit has done its work, or there is none to do.
        case settled
        case asked(at: Duration)
        /// The board has no such unit.
        case unanswered
        /// The board has kept its earlier set-up.
        case failed(String)
    }

    /// mosquitto restarts within this time.
    private static let faultPatience = Duration.seconds(5)
    /// A unit that has not begun by then does not exist.
    private static let startPatience = Duration.seconds(30)
    /// systemd ends the unit before that.
    private static let workPatience = Duration.seconds(660)
    private static let shortestPause = Duration.seconds(10)
    /// Also the pause after a failure, as each attempt may restart the broker twice.
    private static let longestPause = Duration.seconds(600)

    private static let checkInterval = Duration.seconds(3600)

    package private(set) var state = State.settled
    /// Those of the last request.
    package private(set) var settings: String?
    private var faultySince: Duration?
    private var askedAt = Duration.zero
    private var nextRepair = Duration.zero
    private var pause = Self.shortestPause

    package init() {}

    /// Returns `true` if the gateway must ask now.
    ///
    /// - Parameters:
    ///   - wanted: Any text that changes with the settings; `nil` if Covey has no broker on this board.
    ///   - isWorking: `true` if the services work with these settings.
    ///   - isUnitBusy: `true` while the unit has taken a request, and not answered it.
    package mutating func step(wanted: String?, isWorking: Bool, isUnitBusy: Bool, now: Duration) -> Bool {
        faultySince = isWorking ? nil : faultySince ?? now
        if case .asked(let time) = state, now - time >= (isUnitBusy ? Self.workPatience : Self.startPatience) {
            state = .unanswered
        }
        if isWorking, now >= nextRepair || wanted != settings { pause = Self.shortestPause }
        guard exchange(&settings, with: wanted) == wanted else { return ask(if: wanted != nil, now: now) }
        if case .asked = state { return false }
        guard wanted != nil, let faultySince else {
            state = .settled
            return now - askedAt >= Self.checkInterval && ask(if: wanted != nil, now: now)
        }
        guard now - faultySince >= Self.faultPatience, now >= nextRepair else { return false }
        pause = pause.doubled(upTo: Self.longestPause)
        return ask(if: true, now: now)
    }

    private mutating func ask(if isNeeded: Bool, now: Duration) -> Bool {
        state = isNeeded ? .asked(at: now) : .settled
        askedAt = now
        nextRepair = now + pause
        return isNeeded
    }

    /// Takes the answer to the last request.
    package mutating func answered(error: String?, now: Duration) {
        state = error.map(State.failed) ?? .settled
        faultySince = nil
        if error != nil { nextRepair = now + Self.longestPause }
    }
}
