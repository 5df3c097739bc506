import Duties
import Model

/// Who has last answered in the place of a notifier's receiver.
package enum Responder: Sendable, Equatable {
    /// The receiver has confirmed or refused a message.
    case receiver
    /// The receiver or a captive portal, known by the signatures of its answers.
    case unknown(signatures: [UInt64])
}

/// The messages of one notifier that were answered with a web page, and so may or may not have arrived. They leave the
/// queue, so that they hold nothing back, and stay in the ledger, so that they outlast a restart or a takeover.
///
/// | a message is sent again | |
/// |---|---|
/// | after 5 and 30 more seconds | unless a later one about its alarm has been sent |
/// | when somebody else answers | as a captive portal may have ended |
/// | after an earlier one about its alarm was sent again | so that the last word is right |
///
/// Each is a ``SiteNotification`` among the sent ones, whose members have a prefix. Earlier versions ignore it, and
/// remove it after a day.
struct UnconfirmedMessages {
    fileprivate struct Message {
        let members: [String: String]
        /// Its place among the messages of its notifier.
        let order: Int
        var attempts = 0
        /// Of those who have answered it.
        var signatures: [UInt64] = []
        /// `true` if an earlier one about its alarm is sent after it.
        var isOvertaken = false

        func concernsSame(as other: Message) -> Bool {
            guard members["alarm"] == other.members["alarm"] else { return false }
            // Faults that begin in one message may end in several.
            return members["alarm"] == FaultMachine.name || members["series"] == other.members["series"]
        }
    }

    static let memory = Duration.seconds(7 * 86_400)
    private static let pauses: [Duration] = [.seconds(5), .seconds(30)]
    /// A receiver that always answers with a page never confirms one, so the oldest make room.
    private static let limit = 64
    /// A receiver whose page keeps changing must not get a message for ever.
    private static let attemptLimit = 6

    private let notifier: DutyID
    /// The oldest first.
    private let items: [(entry: RuleLedger.Entry, message: Message)]

    init(of notifier: DutyID, _ index: LedgerIndex) {
        self.notifier = notifier
        items = index.sent.filter { $0.content.notifier == notifier && $0.content.isUnconfirmed }
            .map { (entry: $0.entry, message: Message(stored: $0.content.members)) }
            .sorted { $0.message.order < $1.message.order }
    }

    var isEmpty: Bool { items.isEmpty }

    func next(for responder: Responder, age: (RuleLedger.Entry) -> Duration) -> Delivery? {
        let due = items.first { entry, message in
            guard case .unknown(let signatures) = responder, !message.isOvertaken else { return true }
            if !signatures.allSatisfy(message.signatures.contains) { return message.attempts < Self.attemptLimit }
            guard Self.pauses.indices.contains(message.attempts - 1) else { return false }
            return age(entry) >= Self.pauses[message.attempts - 1] && successors(of: message).isEmpty
        }
        return due.map { Delivery(ids: [], members: $0.message.members, isCritical: false, alarms: [], faults: []) }
    }

    /// Call it for each message that has got an answer.
    func record(_ delivery: Delivery, answeredBy responder: Responder, _ step: inout Step) {
        let own = items.filter { $0.message.members["id"] == delivery.id }
        var message =
            own.first?.message ?? Message(members: delivery.members, order: (items.last?.message.order ?? 0) &+ 1)
        step.remove(own.map(\.entry))
        for var later in successors(of: message) where !later.message.isOvertaken {
            step.remove([later.entry])
            later.message.isOvertaken = true
            keep(later.message, &step)
        }
        message.isOvertaken = responder == .receiver
        switch responder {
        case .unknown(let signatures):
            message.attempts = min(message.attempts, Self.attemptLimit) + 1
            message.signatures += signatures.filter { !message.signatures.contains($0) }
        case .receiver:
            // It must follow the earlier ones once more.
            guard own.isEmpty, items.contains(where: { $0.message.concernsSame(as: message) }) else { return }
        }
        if own.isEmpty { step.remove(items.dropLast(Self.limit - 1).map(\.entry)) }
        keep(message, &step)
    }

    private func successors(of message: Message) -> [(entry: RuleLedger.Entry, message: Message)] {
        items.filter {
            $0.message.order > message.order && $0.message.concernsSame(as: message)
                && $0.message.members["id"] != message.members["id"]
        }
    }

    private func keep(_ message: Message, _ step: inout Step) {
        let name = step.rules.notifiers.first { $0.duty == notifier }?.name ?? ""
        step.add(.sent(SiteNotification(notifier: notifier, notifierName: name, alarm: nil, members: message.stored)))
    }
}

extension UnconfirmedMessages.Message {
    private static let prefix = "?"

    fileprivate init(stored: [String: String]) {
        let own = stored.filter { $0.key.hasPrefix(Self.prefix) }
        self.init(
            members: Dictionary(own.map { (String($0.key.dropFirst()), $0.value) }) { $1 },
            order: Int(stored["order"] ?? "") ?? 0, attempts: Int(UInt8(stored["attempts"] ?? "") ?? 0),
            signatures: (stored["signatures"] ?? "").split(separator: " ").compactMap { UInt64($0, radix: 36) },
            isOvertaken: stored["overtaken"] != nil)
    }

    fileprivate var stored: [String: String] {
        var stored = Dictionary(members.map { (Self.prefix + $0.key, $0.value) }) { $1 }
        stored["order"] = String(order)
        stored["attempts"] = String(attempts)
        stored["signatures"] = signatures.map { String($0, radix: 36) }.joined(separator: " ")
        if isOvertaken { stored["overtaken"] = "true" }
        return stored
    }
}

extension SiteNotification {
    /// `true` for a record of ``UnconfirmedMessages``.
    var isUnconfirmed: Bool { alarm == nil && members["signatures"] != nil }
}
