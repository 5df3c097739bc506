/// The part of ``RelayKnowledge`` that says when a relay has answered, to this gateway or to the peer that switches it.
/// ``Diagnosis`` ends its faults by these times.
struct RelayAnswers: Sendable {
    /// Since when the relay owes a report; `nil` if it owes none.
    private(set) var awaitedSince: Duration?
    /// The last times at which it has answered `on` and `off`.
    private(set) var lastOn: Duration?
    private(set) var lastOff: Duration?
    /// `true` if the peer has last shown no level, so that its next one is a new answer.
    private var isUnknownToPeer = false

    init(now: Duration) { awaitedSince = now }

    /// The time of its last answer.
    var last: Duration? { [lastOn, lastOff].compactMap(\.self).max() }

    /// Records that the relay owes a report from now on, unless it owes one already.
    mutating func expect(now: Duration) { awaitedSince = awaitedSince ?? now }

    /// Takes the answers from the state that the peer which switches the relay shows.
    mutating func follow(_ state: RelayState, isPolled: Bool, now: Duration) {
        let wasUnknown = exchange(&isUnknownToPeer, with: state.reported == nil)
        guard let isOn = state.reported else { return expect(now: now) }
        // The report of a relay that nobody addresses may be from before a silent failure.
        let isWatchedByPeer = state.wanted != nil || isPolled
        if wasUnknown || isWatchedByPeer && state.obstacle == nil { add(isOn: isOn, now: now) }
    }

    /// Forgets what the last peer has shown, as the next one may have an old report.
    mutating func forgetPeer() { isUnknownToPeer = false }

    mutating func add(isOn: Bool, now: Duration) {
        awaitedSince = nil
        if isOn { lastOn = now } else { lastOff = now }
    }
}
