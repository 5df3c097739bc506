/// What a relay has answered, to this gateway or to the peer that switches it. Its faults end by this.
struct RelayAnswers: Sendable {
    /// Since when it owes a report; `nil` if it owes none.
    private(set) var awaitedSince: Duration?
    private(set) var lastOn: Duration?
    private(set) var lastOff: Duration?
    private var isUnknownToPeer = false

    init(now: Duration) { awaitedSince = now }

    var last: Duration? { [lastOn, lastOff].compactMap(\.self).max() }

    mutating func expect(now: Duration) { awaitedSince = awaitedSince ?? now }

    /// - Parameter state: What the peer that switches the relay shows.
    mutating func follow(_ state: RelayState, isPolled: Bool, now: Duration) {
        let wasUnknown = exchange(&isUnknownToPeer, with: state.reported == nil)
        guard let isOn = state.reported else { return expect(now: now) }
        // Otherwise the report may be from before a silent failure.
        if wasUnknown || state.obstacle == nil && (state.wanted != nil || isPolled) { add(isOn: isOn, now: now) }
    }

    /// The next peer may have an old report.
    mutating func forgetPeer() { isUnknownToPeer = false }

    mutating func add(isOn: Bool, now: Duration) {
        awaitedSince = nil
        if isOn { lastOn = now } else { lastOff = now }
    }
}
