// Pure.

/// What the gateways promise for a plant. Raw values are the names in reports.
package enum PlantProperty: String, Hashable, Sendable, CaseIterable {
    /// Level and temperature stay within their limits, widened by what the reaction time allows. Schedules and `max_on`
    /// are kept.
    case noHarm = "no harm"
    /// No relay starts against the newest delivered reading, or much more often than without faults. A restart or a
    /// renaming stops none.
    case noNeedlessSwitching = "no needless switching"
    /// The energy total differs from the plant's only by the time in which nobody could read the meter.
    case trueTotals = "true totals"
    /// Every alarm that the delivered readings make due reaches the phone in time, whatever else fails. Every lasting
    /// frost or silence is notified and cleared, and no other one. So is the death of a board, and the failure of a
    /// device that a control needs.
    case phoneIsRight = "the phone is right"
    /// No message accuses a board, a sensor or a relay that has worked for a minute, or reports a leak that does not
    /// exist.
    case noFalseMessage = "no false message"
    case noEarlyEnd = "no end before the repair"
    /// In a scripted scenario, an event costs at most two messages besides its alarms, and a reboot none. A failure
    /// that keeps a relay off after its repair may cost one more for that relay, and so may a Wi-Fi outage that
    /// outlasts `max_age`. Edits and commands count as events. Overruns, and the messages of separated gateways, are
    /// not counted.
    case fewMessages = "two messages for an event"
    /// No heartbeat says `ok` while a relay does not follow, or a control has no sensor.
    case noFalseOK = "no false ok"
    /// No pump or valve runs for longer than the reaction time with a dry source, without its probe, or without a flow.
    case neverDry = "never dry"
    /// No relay changes within its minimum time, runs with one that it must not run with, or starts after its trip.
    case neverEarly = "never early"
    /// A relay with a dead man's timer goes off when no gateway is left.
    case offWithoutGateways = "off without gateways"
    /// An override holds on every board that could learn of it. A relay goes off when its rule or device is removed.
    case ownerIsObeyed = "the owner is obeyed"
}

/// One way to violate a property. Raw values are the names in reports.
package enum PlantCheck: String, Hashable, Sendable, CaseIterable {
    case beyondLimit = "beyond a limit"
    case withoutSensor = "runs without its sensor"
    case overrun = "runs for longer than max_on"
    case neededButOff = "needed, but off"
    case satisfiedButOn = "satisfied, but on"
    case withoutProbes = "runs without its probes"
    case outsideHours = "runs outside its hours"
    case missedDefrost = "misses its defrost"

    case startAgainstReading = "starts against a reading"
    case tooManyStarts = "starts too often"
    case needlessStop = "stops without a cause"
    case timerRunsOut = "its timer runs out"

    case wrongTotal = "wrong total"

    case missedAlarm = "the phone lacks an alarm or its end"
    case lateAlarm = "the phone lacks a due alarm"
    case missedDevice = "the phone lacks a failed device"
    case lostAlarm = "an outage loses an alarm"
    case falseAlarm = "false alarm"
    case missedDeath = "the phone lacks a board's death"
    case missedReturn = "the phone lacks a board's return"
    case missedFailure = "the phone lacks a failed proof"
    case missedTrip = "the phone lacks a trip"

    case falseMessage = "accuses sound equipment"
    case earlyEnd = "ends before the repair"
    case tooManyMessages = "too many messages"

    case falseOK = "false ok"

    case dryRun = "runs dry"
    case dryStart = "starts dry"
    case withoutSourceProbe = "runs without its source's probe"
    case withoutFlow = "runs without a flow"

    case earlyStart = "starts within min_off"
    case earlyStop = "stops within min_on"
    case startBesidePartner = "starts while its partner is on"
    case runBesidePartner = "runs beside its partner"
    case startAfterTrip = "starts after a trip"

    case onWithoutGateways = "stays on without gateways"

    case startAgainstOverride = "starts against an override"
    case overrideIgnored = "ignores an override"
    case onAfterRemoval = "stays on after a removal"

    package var property: PlantProperty {
        switch self {
        case .beyondLimit, .withoutSensor, .overrun, .neededButOff, .satisfiedButOn, .withoutProbes, .outsideHours,
            .missedDefrost:
            .noHarm
        case .startAgainstReading, .tooManyStarts, .needlessStop, .timerRunsOut: .noNeedlessSwitching
        case .wrongTotal: .trueTotals
        case .missedAlarm, .lateAlarm, .missedDevice, .lostAlarm, .falseAlarm, .missedDeath, .missedReturn,
            .missedFailure, .missedTrip:
            .phoneIsRight
        case .falseMessage: .noFalseMessage
        case .earlyEnd: .noEarlyEnd
        case .tooManyMessages: .fewMessages
        case .falseOK: .noFalseOK
        case .dryRun, .dryStart, .withoutSourceProbe, .withoutFlow: .neverDry
        case .earlyStart, .earlyStop, .startBesidePartner, .runBesidePartner, .startAfterTrip: .neverEarly
        case .onWithoutGateways: .offWithoutGateways
        case .startAgainstOverride, .overrideIgnored, .onAfterRemoval: .ownerIsObeyed
        }
    }

    /// `true` if it is about the time after a repair.
    var followsRepair: Bool { self == .missedReturn || self == .lostAlarm }
}
