import Model

/// When a series has last had a usable value, how often it has one, and what has come in its place.
struct SeriesHealth: Sendable {
    struct Loss: Sendable {
        let since: Duration
        /// When the device has last sent something unusable; `nil` if it is only offline.
        var rejectedAt: Duration?
    }

    private enum Content {
        case unknown, texts, values
    }

    /// Longer than a reconnection.
    private static let shortestAbsence = Duration.seconds(30)
    /// So many gaps make a rhythm.
    private static let regularCount = 2
    /// A sensor is erratic with so many losses, each within that time of the one before.
    private static let erraticCount = 3
    private static let calmTime = Duration.seconds(600)

    /// `nil` if it has had none since this gateway started.
    private(set) var usableAt: Duration?
    private(set) var loss: Loss?
    private var content = Content.unknown
    /// The longest of the last gaps between two values.
    private var gap = Duration.zero
    private var gapCount = 0
    private var rhythm = Rhythm()
    /// The last series of returns from unusable values.
    private var recoveries: (count: Int, last: Duration) = (0, .zero)

    /// `true` if it has only ever had texts that are no states.
    var hasOnlyTexts: Bool { content == .texts }

    /// A sensor that works sends again within this time; `nil` if that is not known.
    var longestPause: Duration? { gapCount == 0 ? nil : max(gap * 2, Self.shortestAbsence) }

    func isOverdue(now: Duration) -> Bool {
        guard let usableAt, let longestPause, gapCount >= Self.regularCount else { return false }
        return now - usableAt > longestPause
    }

    /// `true` if a sensor that sends by a timer has stopped, without any sign of a loss.
    func hasStopped(now: Duration) -> Bool {
        guard loss == nil, let usableAt, let limit = rhythm.silenceLimit else { return false }
        return now - usableAt > limit
    }

    /// `true` if it has lost its value again and again, as with a loose contact.
    func isErratic(now: Duration) -> Bool { recentRecoveries(at: now) + (loss == nil ? 0 : 1) >= Self.erraticCount }

    private func recentRecoveries(at time: Duration) -> Int {
        time - recoveries.last < Self.calmTime ? recoveries.count : 0
    }

    /// `true` if the reading after the loss was due, and has not ended it.
    func isLossLasting(maximumAge: Duration, now: Duration) -> Bool {
        guard let loss else { return false }
        let interval = max(gap, loss.since - (usableAt ?? loss.since))
        return now - loss.since >= min(interval * 1.25, maximumAge)
    }

    /// - Parameter previous: The value before it.
    mutating func observe(_ observation: Observation, after previous: Value?) {
        let time = observation.time
        guard let value = observation.unendedValue else { return lose(at: time) }
        guard value.number(comparedWith: []) != nil else {
            // The ring has that word for a reading of bad quality.
            if content == .unknown, value != .text("bad") { content = .texts }
            if observation.origin != .ring { reject(at: time) }
            return
        }
        content = .values
        guard observation.origin != .ring, time >= loss?.since ?? usableAt ?? time else { return }
        if let usableAt, loss == nil, observation.kind != .undated, time - usableAt > CurrentValues.tolerance {
            gap = max(time - usableAt, gap * 0.8)
            gapCount = min(gapCount + 1, Self.regularCount)
            rhythm.observe(time - usableAt, isRepeated: value == previous)
        }
        if loss?.rejectedAt != nil { recoveries = (recentRecoveries(at: time) + 1, time) }
        usableAt = time
        loss = nil
    }

    mutating func reject(at time: Duration) {
        lose(at: time)
        loss?.rejectedAt = time
    }

    private mutating func lose(at time: Duration) {
        if loss == nil, time >= usableAt ?? time { loss = Loss(since: time) }
    }
}
