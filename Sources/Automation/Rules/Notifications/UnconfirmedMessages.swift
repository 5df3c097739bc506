import Duties
import Model

/// Who has last answered in the place of a notifier's receiver.
package enum Responder: Sendable, Equatable {
    /// The receiver has confirmed or refused a message.
    case receiver
    /// The receiver or a captive portal, known by the signatures of its answers.
    case unknown(signatures: [UInt64])
}

/// A message that was answered with a web page, and so may or may not have arrived.
struct UnconfirmedMessage: Hashable, Sendable {
    var notifier: DutyID
    var notifierName: String
    let message: NotificationMessage
    /// The place of the message among the unconfirmed ones of its notifier.
    let order: Int
    var attempts: Int = 0
    /// The signatures of all who have answered it.
    var signatures: [UInt64] = []
    /// `true` if an earlier message about its alarm is sent after it, so that it must be sent once more.
    var isOvertaken: Bool = false

    /// Returns `true` if both are about one alarm, or both about faults.
    fileprivate func concernsSame(as other: UnconfirmedMessage) -> Bool {
        guard message.alarm == other.message.alarm else { return false }
        // Faults that begin in one message may end in several.
        return message.isAboutFaults || message.series == other.message.series
    }
}

/// Decides when the unconfirmed messages of one notifier are sent again. They leave the queue, so that they hold
/// nothing back, and stay in the fact set, so that they outlast a restart or a takeover.
///
/// | a message is sent again | |
/// |---|---|
/// | after 5 and 30 more seconds | unless a later one about its alarm has been sent |
/// | when somebody else answers | as a captive portal may have ended |
/// | after an earlier one about its alarm was sent again | so that the last message is right |
struct UnconfirmedMessages {
    private typealias Item = FactIndex.Item<UnconfirmedMessage>

    /// An unconfirmed message is given up after this time.
    static let lifetime: Duration = .seconds(7 * 86_400)
    private static let pauses: [Duration] = [.seconds(5), .seconds(30)]
    /// A receiver that always answers with a page never confirms a message, so the oldest make room.
    private static let limit: Int = 64
    /// A receiver whose page keeps changing must not get a message for ever.
    private static let attemptLimit: Int = 6

    private let notifier: DutyID
    /// The messages of the notifier, the oldest first.
    private let items: [Item]

    init(of notifier: DutyID, _ index: FactIndex) {
        self.notifier = notifier
        items = index.unconfirmed.filter { $0.content.notifier == notifier }.sorted {
            $0.content.order < $1.content.order
        }
    }

    var isEmpty: Bool { items.isEmpty }

    /// Returns the message to send again; `nil` if none is due.
    func next(for responder: Responder, age: (FactSet.Entry) -> Duration) -> Delivery? {
        let due = items.first { entry, message in
            guard case .unknown(let signatures) = responder, !message.isOvertaken else { return true }
            let isNewResponder = !signatures.allSatisfy(message.signatures.contains)
            if isNewResponder { return message.attempts < Self.attemptLimit }
            guard Self.pauses.indices.contains(message.attempts - 1) else { return false }
            return age(entry) >= Self.pauses[message.attempts - 1] && successors(of: message).isEmpty
        }
        return due.map { Delivery(ids: [], message: $0.content.message, isCritical: false, alarms: [], faults: []) }
    }

    /// Records who has answered a delivery. Call it for each message that has got an answer.
    func record(_ delivery: Delivery, answeredBy responder: Responder, _ step: inout Step) {
        let earlierAttempts = items.filter { $0.content.message.id == delivery.id }
        let nextOrder = (items.last?.content.order ?? 0) &+ 1
        var answered =
            earlierAttempts.first?.content
            ?? UnconfirmedMessage(notifier: notifier, notifierName: "", message: delivery.message, order: nextOrder)
        step.remove(earlierAttempts.map(\.entry))
        for (entry, var later) in successors(of: answered) where !later.isOvertaken {
            step.remove([entry])
            later.isOvertaken = true
            keep(later, &step)
        }
        answered.isOvertaken = responder == .receiver
        switch responder {
        case .unknown(let signatures):
            answered.attempts = min(answered.attempts, Self.attemptLimit) + 1
            answered.signatures += signatures.filter { !answered.signatures.contains($0) }
        case .receiver:
            // A confirmed message is kept only if it must follow the earlier ones about its alarm once more.
            guard earlierAttempts.isEmpty, items.contains(where: { $0.content.concernsSame(as: answered) }) else {
                return
            }
        }
        if earlierAttempts.isEmpty { step.remove(items.dropLast(Self.limit - 1).map(\.entry)) }
        keep(answered, &step)
    }

    /// Returns the later messages about the same alarm.
    private func successors(of earlier: UnconfirmedMessage) -> [Item] {
        items.filter { _, other in
            other.order > earlier.order && other.concernsSame(as: earlier) && other.message.id != earlier.message.id
        }
    }

    private func keep(_ message: UnconfirmedMessage, _ step: inout Step) {
        var named = message
        named.notifierName = step.rules.notifier(notifier)?.name ?? ""
        step.add(.unconfirmed(named))
    }
}
