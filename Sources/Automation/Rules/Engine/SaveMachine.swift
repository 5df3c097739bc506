/// Decides when the state of the rules is saved, and holds back the directives that need it on the disk. A relay that
/// is switched or an alarm that is notified before that would never be taken back after a power cut.
///
/// Invariant: no revision is durable before it was requested.
struct SaveMachine: Sendable {
    private enum Disk {
        case responsive
        /// A save has missed its deadline. Nothing waits for further ones until one is done.
        case slow
    }

    private struct Held: Sendable {
        let directive: RuleEngine.Directive
        let revision: UInt64
        let deadline: Duration
    }

    /// A disk that hangs must not keep an alarm from people.
    static let patience = Duration.seconds(5)
    /// A change is saved at once, but a flapping sensor or thousands of alarms must not wear out the card.
    private static let bytesPerSecond = 32 << 10

    private var bytes: [UInt8]?
    private var requestedRevision: UInt64
    private var requestedAt = Duration.zero
    /// The last revision that was written, or could not be.
    private(set) var durableRevision: UInt64
    private var disk = Disk.responsive
    private var held: [Held] = []

    var isConsistent: Bool { durableRevision <= requestedRevision }

    init(saved: [UInt8]?, revision: UInt64) {
        bytes = saved
        requestedRevision = revision
        durableRevision = revision
    }

    private var pause: Duration { .seconds(1 + (bytes?.count ?? 0) / Self.bytesPerSecond) }

    /// Totals and ages change all the time. A power cut without the time costs a run or an override of `limit` up to
    /// this much.
    static func longestPause(limit: Duration?) -> Duration {
        min(.seconds(60), max(.seconds(2), (limit ?? .seconds(600)) / 10))
    }

    func isDue(revision: UInt64, limit: Duration?, now: Duration) -> Bool {
        now - requestedAt >= max(pause, hasRequested(revision) ? Self.longestPause(limit: limit) : .zero)
    }

    func hasRequested(_ revision: UInt64) -> Bool { revision == requestedRevision }

    /// Returns `true` if a notification may cause a save now. A large state is not written for each of them.
    func maySaveAtOnce(now: Duration) -> Bool { pause == .seconds(1) || now - requestedAt >= pause }

    /// Returns the directive that writes the state; `nil` if the disk has it.
    ///
    /// - Parameter changesWithTime: `true` if the state may differ from the last one although the revision does not.
    mutating func save(_ state: [UInt8], revision: UInt64, changesWithTime: Bool, now: Duration) -> RuleEngine
        .Directive?
    {
        let isNew = revision != requestedRevision || changesWithTime && state != bytes
        bytes = state
        requestedRevision = revision
        requestedAt = now
        return isNew ? .save(state, revision: revision) : nil
    }

    mutating func saved(revision: UInt64) {
        durableRevision = max(durableRevision, revision)
        disk = .responsive
    }

    /// Drops the held switchings that these directives reverse. A state must not reach its relay after the opposite one
    /// was decided.
    mutating func cancelSwitchings(reversedBy directives: @autoclosure () -> [RuleEngine.Directive]) {
        guard !held.isEmpty else { return }
        for case .switchRelay(let device, let isOn, _) in directives() {
            held.removeAll {
                switch $0.directive {
                case .switchRelay(device, !isOn, _): true
                case .defaultTimer(device, .start): !isOn
                default: false
                }
            }
        }
    }

    /// Adds directives that wait for the last save, and returns all that need wait no longer, in their order.
    mutating func release(adding new: [RuleEngine.Directive], now: Duration) -> [RuleEngine.Directive] {
        held += new.map { Held(directive: $0, revision: requestedRevision, deadline: now + Self.patience) }
        if held.contains(where: { $0.revision > durableRevision && $0.deadline <= now }) { disk = .slow }
        let ready = held.prefix { disk == .slow || $0.revision <= durableRevision }.map(\.directive)
        held.removeFirst(ready.count)
        return ready
    }
}
