import Duties
import Model

/// A message for one notifier, as the fact set has it. Its fields are behind one reference, as each choice of the next
/// message passes over all that wait.
struct SiteNotification: Hashable, Sendable {
    private struct Fields: Hashable, Sendable {
        var notifier: DutyID
        var notifierName: String
        var alarm: AlarmKey?
        var message: NotificationMessage
        var notes: NotificationNotes
        var faults: [Fault]
    }

    private final class Box: Sendable {
        let fields: Fields

        init(_ fields: Fields) { self.fields = fields }
    }

    private var box: Box

    init(
        notifier: DutyID, notifierName: String, alarm: AlarmKey? = nil, message: NotificationMessage,
        notes: NotificationNotes = NotificationNotes(), faults: [Fault] = []
    ) {
        box = Box(
            Fields(
                notifier: notifier, notifierName: notifierName, alarm: alarm, message: message, notes: notes,
                faults: faults))
    }

    static func == (left: Self, right: Self) -> Bool { left.box === right.box || left.box.fields == right.box.fields }

    func hash(into hasher: inout Hasher) { hasher.combine(box.fields) }

    private mutating func change(_ body: (inout Fields) -> Void) {
        var fields = box.fields
        body(&fields)
        box = Box(fields)
    }

    var notifier: DutyID {
        get { box.fields.notifier }
        set { change { $0.notifier = newValue } }
    }

    var notifierName: String {
        get { box.fields.notifierName }
        set { change { $0.notifierName = newValue } }
    }

    /// The alarm that it is about; `nil` for history and for faults.
    var alarm: AlarmKey? {
        get { box.fields.alarm }
        set { change { $0.alarm = newValue } }
    }

    var message: NotificationMessage {
        get { box.fields.message }
        set { change { $0.message = newValue } }
    }

    var notes: NotificationNotes {
        get { box.fields.notes }
        set { change { $0.notes = newValue } }
    }

    /// The faults that have begun or ended.
    var faults: [Fault] {
        get { box.fields.faults }
        set { change { $0.faults = newValue } }
    }

    /// `true` if it reports a beginning, or reminds of one.
    var saysActive: Bool { message.state == .active }
    var isReminder: Bool { message.activeSince != nil }
    /// `true` for the copy that a fallback notifier sends if its primary does not.
    var isFallbackCopy: Bool { message.fallbackFor != nil }

    /// `true` for the beginning or end of a silence that may share a message with those of other sensors.
    var isJoinableSilence: Bool { notes.digest.gatherTime != nil && !notes.digest.isFlapping }

    /// Returns `true` if both go to one notifier, and have an alarm or a fault in common.
    func concernsSame(as other: SiteNotification) -> Bool {
        guard notifier == other.notifier else { return false }
        if alarm != nil, alarm == other.alarm { return true }
        return faults.contains { other.faults.contains(where: $0.isSame) }
    }

    /// Returns `true` if the other is a copy or a record of this notification, for the same notifier.
    func isSameDelivery(as other: SiteNotification) -> Bool {
        notifier == other.notifier && message.id == other.message.id
    }
}
