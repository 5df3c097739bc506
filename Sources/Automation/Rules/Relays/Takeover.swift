/// The question that a gateway puts to a running relay when it takes that over from a peer.
///
/// The gateway may itself be the one that has lost its network. An `on` would then wait in its connection, and start
/// the relay when the network returns, although the peers have stopped it meanwhile. A question does no harm.
///
/// | state | event | next |
/// |---|---|---|
/// | any | a peer switches the relay, and it runs | due |
/// | due | the relay is in reach | asked, again after each timeout |
/// | asked | a report | answered |
/// | asked | no report for 20 s or a quarter of its dead man's timer, although the network works | over |
/// | any | the relay is wanted off | over |
struct Takeover: Sendable {
    private enum State {
        case over
        case due
        case asked(first: Duration, last: Duration)
        case answered
    }

    private var state: State = .over

    /// `true` while the relay must get no `on`.
    var awaitsAnswer: Bool {
        switch state {
        case .due, .asked: true
        case .over, .answered: false
        }
    }

    /// - Parameter states: What peers show of the relay. There is none during a takeover.
    mutating func follow(_ states: [RelayState]) {
        guard !states.isEmpty else { return }
        state = states.contains { $0.wanted ?? $0.reported ?? false } ? .due : .over
    }

    mutating func receiveReport() { if case .asked = state { state = .answered } }

    mutating func end() { state = .over }

    /// Returns `true` once after the relay has answered.
    mutating func takeAnswer() -> Bool {
        guard case .answered = state else { return false }
        state = .over
        return true
    }

    /// Returns `true` if the relay must be asked now. Call it only while that is possible.
    ///
    /// - Parameter hasNetwork: `true` if a peer or another device answers this gateway.
    mutating func scheduleQuestion(to relay: Relay, hasNetwork: Bool, now: Duration) -> Bool {
        // Not every device answers the question of its dialect, and nothing renews its timer meanwhile.
        var patience = RuleTiming.takeoverQuestionTime
        if let timer = relay.protections.deadManTimer { patience = min(patience, timer / 4) }
        switch state {
        case .due: state = .asked(first: now, last: now)
        case .asked(let first, _) where hasNetwork && now - first >= patience:
            state = .over
            return false
        case .asked(let first, let last) where now - last >= relay.timeout: state = .asked(first: first, last: now)
        case .asked, .over, .answered: return false
        }
        return true
    }
}
