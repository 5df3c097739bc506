import Duties
import Model

/// Makes the notifications about faults, and passes them to the history and the ``Outbox``.
enum FaultMessage {
    /// The most codes that a message lists for programs.
    private static let listedCodes: Int = 32

    /// Sends the beginning of these faults.
    ///
    /// - Parameters:
    ///   - lasted: The time since the first of them began; `nil` if that is not known.
    ///   - mayBeIsolated: `true` if this gateway may have lost its network, so that the faults may be its own.
    static func sendBeginning(
        of all: [Fault], lasted: Duration? = nil, mayBeIsolated: Bool = false, to notifier: DutyID, _ step: inout Step
    ) {
        let faults = all.distinct(by: \.id)
        guard !faults.isEmpty else { return }
        var message = message(
            .active, codesOf: faults, FaultText(step.rules).beginning(of: faults))
        addToHistory(message, &step)
        var notes = NotificationNotes(lasted: lasted?.wholeSeconds)
        notes.isProvisional = mayBeIsolated && faults.contains { $0.kind == .peerMissing || $0.mayComeFromIsolation }
        if let lasted { message.text += " (for \(lasted.wholeUnits.text))" }
        Outbox.notify([notifier], message, about: nil, faults: faults, notes: notes, &step)
    }

    /// Sends the end of these faults. Each has a sentence in the past tense.
    ///
    /// - Parameters:
    ///   - lasted: The time since the first of them began; `nil` if that is not known.
    ///   - waited: The time since the last of them was over.
    ///   - stillWrong: The incidents that last.
    static func sendEnd(
        of all: [Fault], lasted: Duration? = nil, waited: Duration = .zero, stillWrong: [Incident] = [],
        to notifier: DutyID, _ step: inout Step
    ) {
        let faults = all.filter(\.hasEnd).distinct(by: \.id)
        guard !faults.isEmpty else { return }
        // For a program, a condition lasts while any device causes it.
        let open = Set(step.index.faults(notifiedTo: notifier).map(\.content.conditionID))
        let closed = faults.filter { !open.contains($0.conditionID) }
        var message = message(.cleared, codesOf: closed, FaultText(step.rules).end(of: faults))
        addToHistory(message, &step)
        var notes = NotificationNotes(lasted: lasted?.wholeSeconds)
        if waited > .zero { notes.waited = waited.wholeSeconds }
        if !stillWrong.isEmpty { notes.stillWrong = FaultText.joined(stillWrong.map(\.headline).distinct) }
        if let lasted { message.text += " (after \((lasted - waited).wholeUnits.text))" }
        message.text += FaultText.remainder(notes.stillWrong)
        Outbox.notify([notifier], message, about: nil, faults: faults, notes: notes, &step)
    }

    private static func message(_ state: NotificationMessage.State, codesOf faults: [Fault], _ text: String)
        -> NotificationMessage
    {
        let codes = faults.map { $0.subject.isEmpty ? $0.kind.code : "\($0.kind.code) \($0.subject)" }
            .distinct
        return NotificationMessage(
            alarm: NotificationMessage.faultsName, series: codes.prefix(listedCodes).joined(separator: ", "),
            state: state, severity: .warning, text: text)
    }

    /// Adds a line to the history, unless its last one is equal. Each notifier gets a message of its own for the same
    /// incident.
    private static func addToHistory(_ message: NotificationMessage, _ step: inout Step) {
        if step.index.events.last?.content.text != message.text { step.record(message) }
    }
}
