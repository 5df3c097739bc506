/// The keys of a `[[device]]` that protect the equipment at its relay.
package struct Protections: AgeLimited, Hashable, Sendable {
    package var minimumOn = Duration.zero
    package var minimumOff = Duration.zero
    /// The relays that must be off while this one is on.
    package var interlock: [String] = []
    /// How long the interlocked relays must have been off.
    package var interlockPause = Duration.zero
    /// The relay is off unless all of them hold.
    package var requirements: [Comparison] = []
    /// The conditions that must all hold while the relay is on. They may be false for up to ``proofTime``.
    package var proof: [Comparison] = []
    package var proofTime = Duration.seconds(30)
    /// The pause after a failed proof or a trip; `nil` waits for a person.
    package var retryDelay: Duration? = .seconds(1200)
    /// An older value in a condition is unknown.
    package var declaredAge: Duration?
    /// The device switches off by itself this long after the last `on`.
    package var deadManTimer: Duration?

    package init() {}

    package var isEmpty: Bool { self == Protections() }

    package var comparisons: [Comparison] { requirements + proof }

    /// `true` if it matters since when the relay has had its state.
    var needsTimes: Bool { minimumOn > .zero || minimumOff > .zero || !interlock.isEmpty || !proof.isEmpty }
}
