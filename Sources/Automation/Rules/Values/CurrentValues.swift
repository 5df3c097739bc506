import Catalogue
import Model

/// The newest value of each series that a rule of any gateway reads, whichever gateway has stored it. Alarms, controls,
/// derived series and all displays read it, and keep no values of their own.
///
/// Invariant: a reading is replaced only by a later one, and a confirmation is later than the reading.
struct CurrentValues: Sendable {
    struct Entry: Sendable {
        fileprivate(set) var board: String?
        /// The newest reading whose time is known, or the end of the value.
        fileprivate(set) var dated: Observation?
        /// A later confirmation of that value. It is kept apart, as it overtakes readings that wait for their commit.
        fileprivate var confirmation: Observation?
        fileprivate(set) var undated: Observation?
        /// The last value before the start or a loss, until the series has a usable one again.
        fileprivate(set) var lastUsable: Observation?
        /// The time until which a change of the value may have been lost.
        fileprivate(set) var doubtedAt: Duration?
        /// When this gateway has last begun to listen again, unless a peer is known to have listened meanwhile.
        fileprivate(set) var reconnectedAt: Duration?
        /// The time since which the broker is known to have kept all messages, so that neither that reconnection nor
        /// the start has lost any.
        fileprivate var keptSince: Duration?
        /// Since when no gateway can hear the series; `nil` if one can.
        fileprivate(set) var unheardSince: Duration?
        fileprivate var hasLostBridge: Bool = false
        /// The value that a broker retains, and when that was seen.
        fileprivate var retained: (value: Value, at: Duration)?
        fileprivate(set) var health = SeriesHealth()

        /// The newest value, unless it has ended or a change may have been lost since. That includes the time before
        /// the start.
        var undoubted: Observation? {
            guard let newest, newest.kind != .ended else { return nil }
            // A meter that is no longer idle soon says so, and a total must not wait for one that is.
            if newest.value == .number(0), ["W", "kW"].contains(newest.series.unit) { return newest }
            let retainedAt = retained.flatMap { $0.value == newest.value ? $0.at : nil }
            let isKnown = newest.origin != .ring || newest.hasKnownAge && isKept(after: newest.time)
            guard let time = [isKnown ? newest.time : nil, retainedAt].compactMap(\.self).max() else { return nil }
            return lostAt(after: time) == nil ? newest : nil
        }

        /// Returns the last time at which a change after `time` may have been lost; `nil` if none was.
        func lostAt(after time: Duration) -> Duration? {
            [doubtedAt, unheardSince, isKept(after: time) ? nil : reconnectedAt].compactMap(\.self).max().flatMap {
                $0 >= time ? $0 : nil
            }
        }

        private func isKept(after time: Duration) -> Bool { keptSince.map { $0 <= time } ?? false }

        /// The dated value, with the last time at which it was known to hold.
        var current: Observation? { confirmation ?? dated }

        /// The newest observation, including one of unknown age.
        var newest: Observation? {
            guard let current, let undated else { return current ?? undated }
            // The ring's copy of a reading may overtake it, and has a rounded time.
            let isCopy = undated.origin == .ring && undated.value == current.value
            let margin = isCopy ? CurrentValues.tolerance : .zero
            return undated.time > current.time + margin ? undated : current
        }

        /// `true` if it has nothing but a reading that the ring had at the start.
        var isOnlyRecalled: Bool { current == nil && undated?.origin == .ring }

        /// The observations that a peer needs to have the same current value.
        var forPeers: [Observation] { [dated, confirmation].compactMap(\.self) }

        fileprivate mutating func observe(_ observation: Observation) {
            health.observe(observation, after: current?.value)
            if let since = unheardSince, observation.isUsable, observation.time > since {
                (unheardSince, hasLostBridge) = (nil, false)
            }
            if observation.kind == .undated {
                if observation.time >= undated?.time ?? observation.time { undated = observation }
            } else if observation.kind.isConfirmation {
                guard let newest else { return confirmation = observation }
                // A line that is read again, or a value within its deadband, is proof by itself.
                let fits = observation.value == newest.value || newest.kind == .ended || newest.origin == .ring
                if fits, observation.time > newest.time {
                    confirmation = observation
                    if observation.isUsable { lastUsable = nil }
                }
            } else if observation.time >= dated?.time ?? observation.time {
                if observation.isUsable {
                    lastUsable = nil
                    // Otherwise the value from before the start could return when the sensor goes offline.
                    if let stored = undated, stored.origin == .ring, stored.time < observation.time { undated = nil }
                } else if let current, current.isUsable {
                    lastUsable = current
                }
                dated = observation
                confirmation = nil
            } else if observation.isUsable, let last = lastUsable, observation.time > last.time {
                // A last will overtakes the readings that wait for their commit.
                lastUsable = observation
            }
        }
    }

    /// Times of other gateways are late by the time that a message takes. Smaller differences mean the same reading.
    static let tolerance = Duration.milliseconds(200)
    /// The most boards that may have a series of the same name.
    private static let boardLimit = 4096

    /// The entries by `DEVICE/METRIC`, so that a rule outlives a change of the unit. There is one for each board that
    /// has the series.
    private var entries: [String: [Entry]] = [:]
    /// The keys of ``entries`` by device, so that a will or a sign of life needs no search.
    private var names: [DeviceID: [String]] = [:]

    /// For each series that an edit has given to a rule, the last value of the one that it replaces.
    private var inherited: [String: Observation] = [:]

    /// When each device went offline for what is only guessed to be a sleep. It is kept by device, as the will may
    /// overtake the first readings.
    private var guessedSleeps: [SiteSeries: Duration] = [:]

    /// The newest reading that has come too late to be current, or that waits for the end of its burst.
    private(set) var lateReadings: [SiteSeries: Observation] = [:]
    /// The last value that a broker has retained although it differs from the newest reading.
    private(set) var contradictions: [SiteSeries: Observation] = [:]

    /// `false` without a site, where the table names no boards.
    var isSite: Bool = false
    /// The end of the wait after the start.
    var firstValuesDueAt: Duration = .zero
    var traits: @Sendable (SiteSeries) -> SeriesTraits = { _ in SeriesTraits() }
    var silences: DeviceSilences = DeviceSilences()
    var activity: DeviceActivity = DeviceActivity()

    /// Increases with all that may put a value in doubt, which an ordinary reading does not.
    private(set) var doubtRevision: UInt64 = 0

    var count: Int { entries.count }

    subscript(name: String) -> [Entry] { entries[name] ?? [] }

    subscript(source: SiteSeries) -> Entry? {
        self[source.series.description].first { $0.board == source.board }
    }

    /// The series of a device.
    ///
    /// - Parameter board: `nil` for a device of the site.
    func entries(of device: DeviceID, on board: String?) -> [Entry] {
        (names[device] ?? []).flatMap { self[$0] }.filter { $0.board == board }
    }

    var isConsistent: Bool {
        let isIndexed = names.values.reduce(0) { $0 + $1.count } == entries.count
        return isIndexed
            && entries.values.joined().allSatisfy { entry in
                guard let confirmation = entry.confirmation, let dated = entry.dated else { return true }
                return dated.time < confirmation.time
            }
    }

    /// All entries, in ascending order of their names.
    var all: [Entry] { entries.sorted { $0.key < $1.key }.flatMap(\.value) }

    /// The series that have had a reading, in any order.
    var heardSeries: [Series] { entries.values.flatMap { $0.compactMap { $0.newest?.series } } }

    /// All entries, in any order.
    var unsorted: some Sequence<Entry> { entries.values.joined() }

    func all(where isIncluded: (Entry) -> Bool) -> [Entry] {
        entries.filter { $0.value.contains(where: isIncluded) }.sorted { $0.key < $1.key }.flatMap(\.value).filter(
            isIncluded)
    }

    /// `true` if one of these series has had more than texts.
    func hasValues(where isMeant: (Series) -> Bool) -> Bool {
        entries.values.joined().contains { !$0.health.hasOnlyTexts && $0.newest.map { isMeant($0.series) } == true }
    }

    /// Returns the next time at which a value of the series becomes too old; `nil` if none will.
    func nextExpiry(of name: String, declaredAge: Duration?, now: Duration) -> Duration? {
        let maximumAge = maximumAge(of: name, declared: declaredAge)
        let usable = self[name].flatMap { [$0.current, $0.undated, $0.lastUsable] } + [inherited[name]]
        return usable.compactMap { $0.map { $0.time + maximumAge } }.filter { $0 >= now }.min()
    }

    /// Returns the last value of the series that this one has replaced in an edit; `nil` once it has had a value of its
    /// own.
    func inheritedValue(of name: String, since oldest: Duration) -> Value? {
        guard self[name].isEmpty, let last = inherited[name], last.time >= oldest else { return nil }
        return last.comparedValue
    }

    mutating func inherit(_ replacements: [(old: String, new: String)]) {
        guard !replacements.isEmpty else { return }
        inherited = [:]
        for (old, new) in replacements where self[old].count == 1 { inherited[new] = self[old][0].current }
    }

    /// Sets the last value before the start or a loss, unless a later one is known. A peer that has just returned may
    /// offer the last one of its ring.
    mutating func keep(_ value: Observation) {
        change(value.source) { entry in
            guard entry.current?.isUsable != true else { return }
            if value.isUsable, let last = entry.lastUsable, value.time + Self.tolerance < last.time {
                return
            }
            entry.lastUsable = value.isUsable ? value : nil
        }
    }

    /// Forgets the last value before the start, unless the series has had anything since.
    mutating func dropRecalled(_ source: SiteSeries) {
        guard let entry = self[source], entry.isOnlyRecalled, entry.lastUsable != nil else { return }
        change(source) { $0.lastUsable = nil }
    }

    /// Returns `true` unless the table has this observation already, or a later one.
    func isNews(_ observation: Observation) -> Bool {
        guard !observation.kind.isConfirmation, let known = self[observation.source]?.dated else { return true }
        return observation.time > known.time + Self.tolerance
    }

    /// Returns `true` if the table has nothing of the series, or only an earlier reading of the ring.
    func lacks(stored reading: Observation) -> Bool {
        guard let entry = self[reading.source] else { return true }
        return entry.isOnlyRecalled && entry.undated.map { $0.time + Self.tolerance < reading.time } == true
    }

    /// - Parameter name: `DEVICE/METRIC` of the observation.
    mutating func observe(_ observation: Observation, named name: String) {
        guard let index = entries.index(forKey: name) else {
            guard entries.count < Limits.series else { return }
            names[observation.series.device, default: []].append(name)
            entries[name] = []
            return observe(observation, named: name)
        }
        if Self.update(&entries.values[index], with: observation) { doubtRevision += 1 }
        if !lateReadings.isEmpty, observation.isUsable, observation.origin != .ring,
            let late = lateReadings[observation.source], late.time <= observation.time + Self.tolerance
        {
            lateReadings[observation.source] = nil
        }
    }

    /// Adds a reading that no relay may act on.
    mutating func observeLate(_ reading: Observation) {
        let source = key(of: reading.source)
        guard reading.isUsable,
            lateReadings[source].map({ $0.time < reading.time }) ?? (lateReadings.count < Limits.series)
        else { return }
        lateReadings[source] = reading
    }

    func key(of source: SiteSeries) -> SiteSeries { isSite ? source : SiteSeries(source.series) }

    mutating func reject(_ source: SiteSeries, at time: Duration) { change(source) { $0.health.reject(at: time) } }

    mutating func noteOnline(_ source: SiteSeries, at time: Duration) {
        change(source) { $0.health.noteOnline(at: time) }
    }

    mutating func noteUnheard(_ source: SiteSeries, at time: Duration) {
        change(source) { $0.health.noteUnheard(at: time) }
    }

    /// Records that this process could hear nothing until then.
    mutating func noteSuspension(until time: Duration) {
        for source in entries.values.joined().compactMap(\.newest?.source) { noteUnheard(source, at: time) }
    }

    /// Records which series no gateway can hear. Call it at each fault check.
    mutating func setUnheard(at time: Duration, where isUnheard: (SiteSeries) -> Bool) {
        for entry in entries.values.joined() {
            guard let source = entry.newest?.source else { continue }
            if entry.hasLostBridge || isUnheard(source) {
                change(source) { entry in
                    entry.health.noteUnheard(at: time)
                    // The outage has begun after the last check, and after the last value.
                    let start = max(time - RuleTiming.faultCheckInterval, entry.newest?.time ?? .zero)
                    entry.unheardSince = entry.unheardSince ?? start
                }
            } else if entry.unheardSince != nil {
                change(source) { $0.unheardSince = nil }
            }
        }
    }

    /// Records that the bridge of a series has stopped or started. It has missed the changes in between.
    mutating func setBridge(of source: SiteSeries, isOnline: Bool, at time: Duration) {
        change(source) { entry in
            guard entry.hasLostBridge == isOnline else { return }
            entry.hasLostBridge = !isOnline
            entry.unheardSince = isOnline ? nil : entry.unheardSince ?? time
            entry.doubtedAt = max(entry.doubtedAt ?? time, time)
        }
    }

    mutating func noteReconnection(of source: SiteSeries, at time: Duration) {
        change(source) { ($0.reconnectedAt, $0.keptSince) = (time, nil) }
    }

    /// A peer has listened since this value, so this gateway has missed nothing.
    mutating func noteUnbroken(_ value: Observation) {
        change(value.source) { if $0.current?.value == value.value { $0.reconnectedAt = nil } }
    }

    mutating func noteKept(_ source: SiteSeries, since time: Duration) { change(source) { $0.keptSince = time } }

    mutating func noteContradiction(_ retained: Observation) {
        guard contradictions.count < Limits.series || contradictions[retained.source] != nil else { return }
        contradictions[retained.source] = retained
    }

    mutating func setStoredRhythm(_ rhythm: Rhythm, of source: SiteSeries) {
        change(source) { $0.health.storedRhythm = rhythm }
    }

    mutating func doubt(_ source: SiteSeries, until time: Duration) {
        change(source) { $0.doubtedAt = max($0.doubtedAt ?? time, time) }
    }

    /// - Parameter source: Any series of the device.
    mutating func noteGuessedSleep(of source: SiteSeries, at time: Duration) {
        let device = source.wholeDevice
        guard guessedSleeps.count < Limits.series || guessedSleeps[device] != nil else { return }
        guessedSleeps[device] = max(guessedSleeps[device] ?? time, time)
    }

    /// Returns the beginning of a guessed sleep, if the value is from before it.
    func guessedSleep(after value: Observation) -> Observation? {
        guard !guessedSleeps.isEmpty, let time = guessedSleeps[value.source.wholeDevice],
            value.time <= time + Self.tolerance
        else { return nil }
        return .sleep(of: value.source, at: time)
    }

    mutating func noteRetained(_ value: Value, of source: SiteSeries, at time: Duration) {
        change(source) { $0.retained = (value, time) }
    }

    private mutating func change(_ source: SiteSeries, _ body: (inout Entry) -> Void) {
        let name = source.series.description
        guard let place = self[name].firstIndex(where: { $0.board == source.board }) else { return }
        body(&entries[name, default: []][place])
        doubtRevision += 1
    }

    /// Gives the series that have no board to the one that `board` returns, as a gateway without a site names none.
    mutating func assignBoards(_ board: (DeviceID) -> String?) {
        entries = entries.mapValues { boards in
            boards.map { entry in
                guard let old = entry.newest?.source, old.board == nil else { return entry }
                let source = SiteSeries(old.series, board: board(old.series.device))
                var moved = entry
                moved.board = source.board
                for part in [\Entry.dated, \.confirmation, \.undated, \.lastUsable] {
                    moved[keyPath: part]?.source = source
                }
                return moved
            }
        }
    }

    /// Forgets the series that fail this test, with their health.
    mutating func keepSeries(where isKept: (SiteSeries) -> Bool) {
        entries = entries.compactMapValues { boards in
            let kept = boards.filter { $0.newest.map { isKept($0.source) } == true }
            return kept.isEmpty ? nil : kept
        }
        lateReadings = lateReadings.filter { isKept($0.key) }
        contradictions = contradictions.filter { isKept($0.key) }
        doubtRevision += 1
        names = names.mapValues { [entries] in $0.filter { entries[$0] != nil } }
    }

    /// Returns `true` if the value may be in doubt afterwards.
    private static func update(_ boards: inout [Entry], with observation: Observation) -> Bool {
        let board = observation.source.board
        let place = boards.indices.first { boards[$0].board == board } ?? boards.count
        guard place < boardLimit else { return false }
        if place == boards.count { boards.append(Entry(board: board)) }
        boards[place].observe(observation)
        return observation.kind == .undated || !observation.isUsable
            || boards[place].lostAt(after: observation.time) != nil
    }
}

extension CurrentValues.Entry {
    init(_ observation: Observation) {
        self.init(board: observation.source.board)
        observe(observation)
    }
}

extension SiteSeries {
    /// Stands for all series of its device.
    var wholeDevice: SiteSeries { SiteSeries(Series(device: series.device, metric: "*"), board: board) }
}

extension Observation {
    /// The form in which peers get a guessed sleep.
    static func sleep(of source: SiteSeries, at time: Duration) -> Observation {
        Observation(source: source, value: .flag(false), time: time)
    }
}
