import Catalogue
import Model

/// Keeps readings that are not current away from the alarms, and reports what they would have raised as history. Pure.
///
/// | reading | result |
/// |---|---|
/// | older than `max_age` of its alarms | history |
/// | from a broker's queue, so that it may be old or superseded | the last of a burst counts, and the others are history |
///
/// Without stamps, queued messages that carry their own time are no burst, so each of them counts.
struct Backlog: Sendable {
    /// A burst is over after this time without a reading.
    private static let quietTime = Duration.seconds(1)

    private struct Episodes: Sendable {
        let rule: AlarmRule
        var window = Window()
        var violatedSince: Duration?
        /// `true` once the present violation has lasted long enough.
        var isBeyond = false
        /// The number of violations since the last report.
        var count = 0
        var last: (measurement: AlarmChange.Measurement, word: String?)?
    }

    private struct Track: Sendable {
        let series: Series
        var episodes: [Episodes]
        var newest: Duration?
        var held: Observation?
        /// The first current value after the burst.
        var successor: Value?
        var heardAt: Duration?
    }

    private var rules: [AlarmRule] = []
    private var states: @Sendable (Series) -> StateNames = { _ in .plain }
    private var shortestAge = Duration.zero
    private var tracks: [Track] = []
    private var places: [Series: Int] = [:]

    var hasOpenBurst: Bool { tracks.contains { $0.heardAt != nil } }

    mutating func setRules(_ new: [AlarmRule], states: @escaping @Sendable (Series) -> StateNames) {
        self.states = states
        guard new != rules else { return }
        rules = new
        shortestAge = new.map(\.maximumAge).min() ?? .zero
        for index in tracks.indices { tracks[index].episodes = episodes(of: tracks[index].series) }
    }

    private func episodes(of series: Series) -> [Episodes] {
        rules.filter { $0.matches(series) }.map { Episodes(rule: $0) }
    }

    /// Returns `true` if the alarms get the reading now.
    mutating func admit(_ reading: Observation, isQueued: Bool, now: Duration) -> Bool {
        let isDoubtful = isQueued || now - reading.time > shortestAge
        guard !rules.isEmpty, isDoubtful || !tracks.isEmpty, let place = place(of: reading.series, adds: isDoubtful),
            let maximumAge = tracks[place].episodes.map(\.rule.maximumAge).max()
        else { return true }
        if let held = tracks[place].held.take() { record(held, in: place) }
        let isOld = now - reading.time > maximumAge
        if isOld {
            record(reading, in: place)
        } else if isQueued {
            tracks[place].held = reading
        } else {
            if tracks[place].episodes.contains(where: { now - reading.time > $0.rule.maximumAge }) {
                record(reading, in: place) { now - reading.time > $0.maximumAge }
                tracks[place].heardAt = now
                tracks[place].successor = nil
            } else if tracks[place].successor == nil {
                tracks[place].successor = reading.value
            }
            tracks[place].newest = max(tracks[place].newest ?? reading.time, reading.time)
            return true
        }
        tracks[place].heardAt = now
        tracks[place].successor = nil
        return false
    }

    /// Returns the last readings of the bursts that are over, and one change for each alarm that their history has
    /// raised.
    mutating func tick(now: Duration) -> (current: [Observation], history: [AlarmChange]) {
        var current: [Observation] = []
        var history: [AlarmChange] = []
        for place in tracks.indices where tracks[place].heardAt.map({ now - $0 >= Self.quietTime }) ?? false {
            tracks[place].heardAt = nil
            let held = tracks[place].held.take()
            let present = held?.value ?? tracks[place].successor
            current += [held].compactMap(\.self)
            for index in tracks[place].episodes.indices {
                let entry = tracks[place].episodes[index]
                tracks[place].episodes[index].count = 0
                // The alarm itself tells of a violation that lasts.
                let number = present.flatMap {
                    entry.rule.number(of: $0, states: states(tracks[place].series))
                }
                let lasts = entry.isBeyond && number.map { entry.rule.isViolated(by: $0, isActive: true) } ?? false
                guard entry.count > (lasts ? 1 : 0), let (last, word) = entry.last else { continue }
                let detail = entry.rule.detail(of: (last.value, last.unit), word: word, isBeyond: true, isPast: true)
                history.append(
                    AlarmChange(
                        rule: entry.rule, series: tracks[place].series.description, isActive: true,
                        detail: detail + (entry.count > 1 ? ", the last of \(entry.count) times" : ""),
                        measurement: last))
            }
        }
        return (current, history)
    }

    private mutating func place(of series: Series, adds: Bool) -> Int? {
        if let place = places[series] { return place }
        guard adds, tracks.count < Limits.series, rules.contains(where: { $0.matches(series) }) else { return nil }
        places[series] = tracks.count
        tracks.append(Track(series: series, episodes: episodes(of: series)))
        return tracks.count - 1
    }

    /// Adds a reading to the history of its alarms. One that is not later than the newest is ignored, as when a pack is
    /// sent again.
    private mutating func record(
        _ reading: Observation, in place: Int, where isHistory: (AlarmRule) -> Bool = { _ in true }
    ) {
        guard tracks[place].newest.map({ $0 + .milliseconds(1) < reading.time }) ?? true,
            reading.value.number(comparedWith: []) != nil
        else {
            return
        }
        tracks[place].newest = reading.time
        for index in tracks[place].episodes.indices where isHistory(tracks[place].episodes[index].rule) {
            var entry = tracks[place].episodes[index]
            defer { tracks[place].episodes[index] = entry }
            let rule = entry.rule
            guard let number = rule.number(of: reading.value, states: states(reading.series)),
                let value = rule.window.map({ entry.window.add(number, at: reading.time, length: $0, rule.aggregate) })
                    ?? number
            else { continue }
            guard rule.isViolated(by: value, isActive: entry.isBeyond) else {
                entry.violatedSince = nil
                entry.isBeyond = false
                continue
            }
            let since = entry.violatedSince ?? reading.time
            entry.violatedSince = since
            guard !entry.isBeyond, reading.time - since >= rule.hold else { continue }
            entry.isBeyond = true
            entry.count += 1
            let word = rule.word(for: reading.value, states: states(reading.series))
            let measured = word == nil ? value : reading.value.number(comparedWith: []) ?? value
            entry.last = (AlarmChange.Measurement(value: measured, unit: reading.series.unit, time: reading.time), word)
        }
    }
}
