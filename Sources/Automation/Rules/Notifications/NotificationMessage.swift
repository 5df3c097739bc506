import Duties
package import Model

/// The content of a notification, as its receiver gets it. ``members`` is its form in JSON and in the fact set.
package struct NotificationMessage: Hashable, Sendable {
    /// Raw values are the words that receivers get.
    enum State: String, Sendable {
        case active
        case cleared
        /// The event is over, and needs no action.
        case history
    }

    /// The name that messages about faults have in place of an alarm's.
    static let faultsName: String = "(faults)"

    /// The name of the alarm's rule, or ``faultsName``.
    package var alarm: String = ""
    /// The series of the alarm, or the codes of the faults.
    package var series: String = ""
    var state: State?
    package var severity: AlarmRule.Severity?
    /// The sentence for people.
    package var text: String = ""

    /// The compared value, rounded for people; `nil` for a silence and for faults.
    package var value: String?
    package var unit: String?
    /// The limit that is nearest to the value, rounded for people.
    package var limit: String?
    /// When the value was measured; `nil` if that is not known.
    package var measuredAt: UnixTime?
    /// When the alarm has begun. Only a reminder has it.
    var activeSince: UnixTime?

    // The ``Outbox`` sets the rest.

    var gateway: String?
    var site: String?
    /// When the notification was made.
    var time: UnixTime?
    /// Identifies the notification for its receiver. It is the same in all attempts.
    var id: String?
    /// In the copy for a fallback notifier, the name of the primary one.
    var fallbackFor: String?

    /// The members that this version does not understand. They are passed on unchanged.
    var unknownMembers: [String: String] = [:]

    var isAboutFaults: Bool { alarm == Self.faultsName }

    /// The name of the sender, with which the text of a waiting notification begins.
    var senderPrefix: String { "\(site ?? gateway ?? ""): " }
}

/// What gateways need to know about a notification besides its message. No receiver gets these notes.
struct NotificationNotes: Hashable, Sendable {
    /// Raw values are part of the format.
    enum AlarmCause: String, Sendable {
        case limit
        case silence
    }

    /// The duration of the faults when the notification was made, in whole seconds.
    var lasted: Duration?
    /// The delay between the repair of the faults and this notification, in whole seconds.
    var waited: Duration?
    /// The sentences about the faults that last, in a notification about the end of others.
    var stillWrong: String?
    /// `true` for faults that a possibly isolated gateway has found. See ``ProvisionalEntries``.
    var isProvisional: Bool = false
    /// Why the alarm was active. Only the records of ``LastNotifications`` have it, and not those of earlier versions.
    var cause: AlarmCause?
    var digest = DigestHints()
}

/// The notes that only a notifier for people gets, as it joins and delays notifications.
struct DigestHints: Hashable, Sendable {
    /// `true` for a change of an alarm that has begun again and again.
    var isFlapping: Bool = false
    /// `true` for the end of an alarm that somebody had acknowledged.
    var wasAcknowledged: Bool = false
    /// The time in which other sensors are expected to follow. Only the beginning and the end of a silence have it.
    var gatherTime: Duration?
    /// What people call the silent sensor.
    var sensorTitle: String?
    /// The number of further silent sensors that the notification stands for.
    var otherSensors: Int = 0
}
