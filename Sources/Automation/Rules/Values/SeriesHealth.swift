import Model

/// When a series has last had a usable value, whether it has one regularly, and what has come in its place.
struct SeriesHealth: Sendable {
    struct Loss: Sendable {
        let since: Duration
        /// When the device has last sent something unusable; `nil` if it is only offline.
        var rejectedAt: Duration?
        /// When the device has connected again after its last will.
        var onlineAt: Duration?

        var isOnline: Bool { onlineAt != nil }
    }

    private enum Content {
        case unknown, texts, values
    }

    /// A sensor is erratic with so many losses, each within that time of the one before.
    private static let erraticCount = 3
    private static let calmTime = Duration.seconds(600)

    /// When the series has last had a usable value; `nil` if it has had none since this gateway started.
    private(set) var usableAt: Duration?
    private(set) var loss: Loss?
    private var content = Content.unknown
    private(set) var rhythm = Rhythm()
    /// The rhythm of the stored readings, which serves until ``rhythm`` is known; `nil` until they were read.
    var storedRhythm: Rhythm?
    /// The last time at which no gateway could hear the series.
    private var unheardAt: Duration?
    /// The last series of returns from unusable values.
    private var recoveries: (count: Int, last: Duration) = (0, .zero)

    /// `true` if it has only ever had texts that are no states.
    var hasOnlyTexts: Bool { content == .texts }

    /// Since when gateways have listened without getting a value.
    private var quietSince: Duration? { [usableAt, unheardAt].compactMap(\.self).max() }

    /// `true` if a sensor that sends by a timer has stopped, without any sign of a loss.
    func hasStopped(forAtLeast shortestPause: Duration = .zero, now: Duration) -> Bool {
        guard loss == nil, let limit = rhythm.silenceLimit ?? storedRhythm?.silenceLimit, let quietSince
        else { return false }
        return now - quietSince > max(limit, shortestPause)
    }

    /// `true` if the series has been quiet for this time, before this process could learn whether that is normal.
    func needsStoredRhythm(after quietTime: Duration, now: Duration) -> Bool {
        guard loss == nil, storedRhythm == nil, rhythm.silenceLimit == nil, let quietSince else { return false }
        return now - quietSince > quietTime
    }

    /// `true` if it has lost its value again and again, as with a loose contact.
    func isErratic(now: Duration) -> Bool { recentRecoveries(at: now) + (loss == nil ? 0 : 1) >= Self.erraticCount }

    private func recentRecoveries(at time: Duration) -> Int {
        time - recoveries.last < Self.calmTime ? recoveries.count : 0
    }

    /// `true` if the loss is a failure. A sensor that is offline has failed at once. If it is back, it may lack a
    /// value for `maximumAge`. One unusable value may be a glitch, so that failure begins when the next value is due.
    func isLossLasting(maximumAge: Duration, now: Duration) -> Bool {
        guard let loss else { return false }
        guard loss.rejectedAt != nil else { return !loss.isOnline || now - loss.since >= maximumAge }
        let interval = loss.since - (usableAt ?? loss.since)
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
        if let usableAt, usableAt == quietSince, loss == nil, observation.kind != .undated {
            rhythm.observe(milliseconds: (time - usableAt).nanoseconds / 1_000_000, isRepeated: value == previous)
        }
        if loss?.rejectedAt != nil { recoveries = (recentRecoveries(at: time) + 1, time) }
        usableAt = time
        loss = nil
    }

    mutating func reject(at time: Duration) {
        lose(at: time)
        loss?.rejectedAt = time
    }

    mutating func noteOnline(at time: Duration) {
        if let since = loss?.since, time >= since { loss?.onlineAt = time }
    }

    /// Records that the silence until this time says nothing about the sensor.
    mutating func noteUnheard(at time: Duration) { unheardAt = time }

    private mutating func lose(at time: Duration) {
        if loss == nil, time >= usableAt ?? time { loss = Loss(since: time) }
        loss?.onlineAt = nil
    }
}
