/// What a control or an alarm wants of a relay.
struct Wish: Sendable {
    enum Source {
        case control(String, ControlCause)
        /// An alarm, named as in the `source` of its demand.
        case alarm(String)
        /// An alarm whose series this board cannot hear.
        case blindAlarm(String)
    }

    enum ControlCause {
        case running, satisfied, resting, withinSchedule, outsideSchedule
        /// The control runs this other relay.
        case standby(String)
        case unable(InputProblem)
    }

    /// What the rule knows. Knowledge outranks ignorance.
    enum Basis: Equatable {
        /// A control with a current value, from this time.
        case controlValue(Duration)
        /// A rule with an ``Input/Grace``. That keeps a relay on, but starts none.
        case keptValue
        /// An alarm whose series has a current value.
        case alarmValue
        /// A schedule, a rest after `max_on`, or an alarm without a current value.
        case rule
        /// A control that has its sensor and limits, but not the time for its schedule.
        case noTime
        /// A control without its sensor or a limit.
        case noInput
        case outsideSchedule
        /// A control that runs another of its relays.
        case standby
    }

    let isOn: Bool
    let source: Source
    let basis: Basis
    var maintains = true

    /// `true` if the other wish decides instead of this one, and that is no conflict.
    func yields(to other: Wish) -> Bool {
        switch (basis, other.basis) {
        case (.outsideSchedule, .outsideSchedule): false
        case (.standby, .standby), (.standby, .outsideSchedule): false
        case (.outsideSchedule, _), (.standby, _), (.noInput, .alarmValue), (.noTime, .alarmValue),
            (.noTime, .controlValue):
            true
        default: false
        }
    }
}
