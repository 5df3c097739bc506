// Pure.

/// The reference evaluator of one alarm. It computes from the delivered readings when the alarm is due, and checks that
/// the phone gets each incident in time, whatever else fails.
///
/// Only the time with a steady gateway counts towards the hold, so a gateway may always be earlier than this check.
struct AlarmCheck: Sendable {
    /// A delivered reading, and the boards that must have it.
    private struct Receipt: Sendable {
        /// A peer processes and stores the message of a failed gateway within this time.
        private static let storeTime: Duration = .seconds(10) + Judge.crossingTime

        private let boards: [Int]
        private var knowledge: Knowledge
        private var mayBeLost: Bool

        init(in plant: Plant) {
            boards = plant.capableBoards
            knowledge = Knowledge(of: plant.steadyBoards, in: plant)
            mayBeLost = plant.steadyBoards.isEmpty
        }

        /// `true` if gateways have always had a way to know the reading.
        var isBinding: Bool { !mayBeLost }

        mutating func advance(by elapsed: Duration, in plant: Plant) {
            guard !mayBeLost else { return }
            knowledge.advance(by: elapsed, in: plant)
            if knowledge.age <= Self.storeTime, plant.capableBoards != boards { mayBeLost = true }
            if !plant.capableBoards.isEmpty, !knowledge.isShared(byOneOf: plant.capableBoards) { mayBeLost = true }
        }
    }

    /// The readings beyond the limit since the last one within it.
    private struct Violation: Sendable {
        var first: Receipt
        /// The reading that has ended the last gap. A gateway that lacks it cannot count that gap.
        var resumption: Receipt?
        /// The time that counts towards the hold.
        var counted: Duration = .zero
        /// The part of ``counted`` that all cards have.
        var saved: Duration = .zero
        /// The time since the value has ended. It counts if the next reading is still beyond the limit.
        var gap: Duration?
    }

    /// What gateways can remember of the last end that the phone has got.
    private enum End: Sendable {
        case unsaved, saved
        /// They have restarted without a card, and take the alarm for active until a reading ends it again.
        case forgotten
    }

    /// A message may cross the end of its alarm by this time.
    private static let crossingTime: Duration = Judge.reactionTime * 2

    let alarm: PlantAlarm
    private var violation: Violation?
    /// An incident that was due, and of which the phone has not heard. It may be over by now.
    private var debt: Receipt?
    private var isActiveOnPhone: Bool = false
    private var lastEnd: End = .saved
    /// The time of the first reading beyond the limit after the last one within it.
    private var violatedSince: Duration?
    /// The first reading within the limit after a violation. A gateway that lacks it may raise the alarm.
    private var recovery: Receipt?
    /// The time since gateways have last had a reason for the alarm; `nil` if they never had.
    private var soundTime: Duration?

    init(_ alarm: PlantAlarm) { self.alarm = alarm }

    private var subject: String { "\(alarm.name): \(alarm.sensor.series)" }

    mutating func delivered(_ value: Double, in plant: Plant) {
        guard alarm.isViolated(by: value) else {
            if violatedSince != nil || recovery?.isBinding == false { recovery = Receipt(in: plant) }
            if lastEnd == .forgotten, !plant.steadyBoards.isEmpty { lastEnd = .unsaved }
            violatedSince = nil
            violation = nil
            return
        }
        violatedSince = violatedSince ?? plant.now
        var lasting = violation ?? Violation(first: Receipt(in: plant))
        if let gap = lasting.gap.take() {
            lasting.counted += gap
            lasting.resumption = Receipt(in: plant)
        }
        violation = lasting
    }

    mutating func valueEnded() { violation?.gap = .zero }

    mutating func advance(by elapsed: Duration, in plant: Plant, _ verdicts: inout Verdicts) {
        countHold(elapsed, in: plant, &verdicts)
        if lastEnd == .unsaved, plant.hasCard { lastEnd = .saved }
        if lastEnd == .unsaved, plant.capableBoards.isEmpty {
            lastEnd = .forgotten
            verdicts.excuse(.lateAlarm, "no gateway has had a card to remember the last end")
        }
        let overdueTime = lastEnd == .forgotten ? nil : violation.map { $0.counted - alarm.hold }
        debt?.advance(by: elapsed, in: plant)
        if debt?.isBinding == false {
            debt = nil
            verdicts.excuse(.lateAlarm, "no running gateway has had a card for the waiting message")
        }
        if let overdueTime, overdueTime > Judge.reactionTime, !isActiveOnPhone, debt == nil,
            !plant.steadyBoards.isEmpty
        {
            debt = Receipt(in: plant)
        }
        let isDue = overdueTime.map { $0 >= .zero } == true && violation?.gap == nil
        verdicts.limit(
            .lateAlarm, of: subject, to: Judge.reactionTime, while: (isDue || debt != nil) && plant.owesMessages,
            isWrong: !isActiveOnPhone, "the phone has not got the alarm \(subject)")
        countSoundTime(elapsed, in: plant)
    }

    private mutating func countHold(_ elapsed: Duration, in plant: Plant, _ verdicts: inout Verdicts) {
        guard var lasting = violation.take() else { return }
        lasting.first.advance(by: elapsed, in: plant)
        lasting.resumption?.advance(by: elapsed, in: plant)
        guard lasting.first.isBinding, lasting.resumption?.isBinding != false else {
            return verdicts.excuse(.lateAlarm, "no running gateway has had a way to store the reading")
        }
        if plant.steadyBoards.isEmpty {
            // Gateways save a hold in steps of a tenth, and each save may wait as long.
            lasting.counted = min(lasting.counted, max(.zero, lasting.saved - alarm.hold / 5))
            lasting.gap = lasting.gap.map { _ in .zero }
        } else if lasting.gap != nil {
            lasting.gap? += elapsed
        } else {
            lasting.counted += elapsed
            if plant.isWhole { lasting.saved = lasting.counted }
        }
        violation = lasting
    }

    private mutating func countSoundTime(_ elapsed: Duration, in plant: Plant) {
        recovery?.advance(by: elapsed, in: plant)
        if plant.canNotify { soundTime? += elapsed }
        let hasLasted = violatedSince.map { plant.now - $0 >= alarm.hold - Judge.crossingTime } ?? false
        if hasLasted || recovery?.isBinding == false || plant.isSplit { soundTime = .zero }
    }

    mutating func notified(_ text: String, _ verdicts: inout Verdicts) {
        if text.contains("ALARM \(subject) ") {
            isActiveOnPhone = true
            debt = nil
            // The alarms of the other sensors are also raised by silence, and outlast a violation by a hysteresis.
            guard Yard.sensors.contains(alarm.sensor) else { return }
            let isFalse = soundTime.map { $0 > Self.crossingTime } ?? true
            verdicts.forbid(.falseAlarm, of: subject, isWrong: isFalse, "\"\(text)\" was not due")
        } else if text.contains("cleared \(subject) ") {
            isActiveOnPhone = false
            lastEnd = .unsaved
            if text.contains("(active from ") || text.contains("(it began ") { debt = nil }
        }
    }
}
