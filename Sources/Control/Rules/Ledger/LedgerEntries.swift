import Duties
import Model

/// Identifies an alarm.
struct AlarmKey: Hashable, Sendable {
    let duty: DutyID
    /// The series in words, or `no PATTERN` for a rule that no series has matched.
    let subject: String
    /// Without a site, the gateway that evaluates it.
    var owner: String?
}

/// An alarm that has begun and not ended.
struct ActiveAlarm: Hashable, Sendable {
    let key: AlarmKey
    let source: SiteSeries?
    let isSilence: Bool
    /// They are also told of its end, whatever becomes of the rule.
    let notifiers: [DutyID]
    /// A notifier whose settings have changed has another duty.
    let notifierNames: [String]
    /// Those of its first notification.
    var members: [String: String]
    /// The state in which it wants a relay.
    var demand: Demand?
    /// For the case that its rule is removed.
    var clearCommand: [String]

    /// Marks an alarm from a stored value whose command waits for a live reading.
    static let commandWaitsKey: String = "command_waits"

    var name: String { members["alarm"] ?? "" }
    var isCommandWaiting: Bool { members[Self.commandWaitsKey] != nil }
    /// Its metric in the device `(alarms)`.
    var metric: String { AlarmRule.metric(name: name, subject: key.subject) }

    /// The pattern may match the name of its rule, or its metric.
    func matches(_ pattern: String) -> Bool { [name, metric].contains(where: Glob(pattern).matches) }
}

/// What has happened to an active alarm.
struct AlarmMark: Hashable, Sendable {
    /// Raw values are part of the format.
    enum Kind: UInt8, Sendable {
        /// It began during a silence, and nobody has been told.
        case withheld
        case reminded
        case escalated
        case acknowledged
    }

    let key: AlarmKey
    let kind: Kind
}

/// A line of the history.
package struct AlarmEvent: Hashable, Sendable {
    /// `active`, `cleared`, `history`, `escalated`, `acknowledged`, `silenced` or `overridden`.
    package let state: String
    package let alarm: String
    package let series: String
    package let text: String
}

/// A message for one notifier.
package struct SiteNotification: Hashable, Sendable {
    let notifier: DutyID
    let notifierName: String
    /// `nil` for history and for faults.
    let alarm: AlarmKey?
    package let members: [String: String]
    /// Those that have begun or ended.
    var faults: [Fault] = []

    /// Marks a change of an alarm that has begun again and again.
    static let flappingKey = "flapping"
    /// Marks the copy for a fallback, and has the name of its primary.
    static let primaryKey = "fallback_for"
    /// For how many seconds its faults had lasted when it was made.
    static let lastedKey = "lasted"
    /// Marks faults of a gateway that heard nothing.
    static let guessKey = "guess"
    /// Marks the beginning or end of a silence, and has the seconds for which others are expected to follow.
    static let gatherKey = "gather"
    /// What people call the sensor of such a notification.
    static let sensorKey = "sensor"
    /// The number of further sensors that such a notification stands for.
    static let othersKey: String = "others"
    /// In the end of faults, the seconds for which that message has waited after their repair.
    static let waitedKey: String = "waited"
    /// In the end of faults, the sentences about the faults that last.
    static let stillWrongKey: String = "still_wrong"
    /// Marks the end of an alarm that somebody had acknowledged.
    static let acknowledgedKey: String = "acknowledged"
    /// No receiver gets these members.
    static let internalKeys: [String] = [
        flappingKey, lastedKey, guessKey, gatherKey, sensorKey, othersKey, stillWrongKey, acknowledgedKey,
        waitedKey, ActiveAlarm.commandWaitsKey,
    ]

    var saysActive: Bool { members["state"] == "active" }
    var isFlapping: Bool { members[Self.flappingKey] != nil }
    var isReminder: Bool { members["since"] != nil }
    var primary: String? { members[Self.primaryKey] }
    var isGuess: Bool { members[Self.guessKey] != nil }
    var lasted: Duration? { seconds(in: Self.lastedKey) }
    var waited: Duration { seconds(in: Self.waitedKey) ?? .zero }
    var gatherTime: Duration? { seconds(in: Self.gatherKey) }
    var otherSensors: Int { members[Self.othersKey].flatMap { UInt16($0) }.map(Int.init) ?? 0 }
    var wasAcknowledged: Bool { members[Self.acknowledgedKey] != nil }

    private func seconds(in key: String) -> Duration? { members[key].flatMap { UInt32($0) }.map { .seconds($0) } }

    /// `true` if both go to one notifier, and have an alarm or a fault in common.
    func concernsSame(as other: SiteNotification) -> Bool {
        notifier == other.notifier
            && (alarm != nil && alarm == other.alarm || faults.contains { other.faults.contains(where: $0.isSame) })
    }
}

/// A state that somebody wants a relay to have.
struct Demand: Hashable, Sendable {
    var device: String
    /// The gateway whose relay is meant, if several may have one of that name.
    var board: String?
    let isOn: Bool
    var maintains = false
    /// For people: `alarm frost`.
    let source: String
}

/// A run of a control that has not ended. The age of the entry is the time in its state.
struct ControlPhase: Hashable, Sendable {
    /// Raw values are part of the format.
    enum State: UInt8, Sendable {
        case running
        /// Something else keeps the relay off, such as a silent sensor.
        case interrupted
        case resting
    }

    var control: String
    var device: String
    /// `nil` for a relay that several gateways reach.
    var board: String?
    var state = State.running
    /// The time that it has run, or rested, before this entry.
    var used = Duration.zero
    /// `true` from the end of the longest run until the limit is reached.
    var hasOverrun = false
}

/// A relay as the gateway that switches it sees it.
package struct RelayState: Hashable, Sendable {
    package internal(set) var device: String
    /// `nil` while nobody wants a state.
    package let wanted: Bool?
    /// Who wants it, and why.
    package let reason: String?
    /// `nil` if the device has not reported a state.
    package let reported: Bool?
    /// Why the wanted state is not confirmed yet; `nil` if it is.
    package let obstacle: String?
}
