package import Model

/// Whether a value may be shown as the present one. The first case that applies. Raw values are part of the API.
package enum ShownState: String, Sendable {
    /// The device has gone offline since.
    case offline
    /// The device has sent something unusable in its place.
    case failed
    /// The device has stopped sending.
    case silent
    /// Its age is unknown, or the only gateway that could have a newer one is down.
    case old
    /// The value has missed three of its intervals, although its device sends others.
    case overdue
    case current

    package var hasEnded: Bool { self == .offline || self == .failed }
}

/// The table of current values, as `latest`, the API, the web UI, Home Assistant and Sparkplug read it. None of them
/// draws a verdict of its own.
///
/// A series that no rule reads has no row, as that would cost time for each message. Its row is made of its stored
/// reading when it is shown.
package struct ShownValues: Sendable {
    /// The newest stored reading of a series, with the limits of its age.
    package struct Stored: Sendable {
        let source: SiteSeries
        let value: Value
        let quality: Quality
        let time: UnixTime
        /// The time of the last stored reading of any series of the device.
        package var deviceTime: UnixTime
        /// `offline` or `failed` if its source has ended the value.
        package var end: ShownState?
        package var isOfAbsentGateway: Bool = false
        /// The declared time within which its device sends.
        package var expectedInterval: Duration?
        /// See ``Rhythm/usualInterval``.
        package var usualInterval: Duration?

        package init(_ source: SiteSeries, _ value: Value, quality: Quality, time: UnixTime) {
            self.source = source
            self.value = value
            self.quality = quality
            self.time = time
            deviceTime = time
        }
    }

    package struct Verdict: Sendable {
        package let state: ShownState
        /// When the value was last known to hold; `nil` if that is the time of its reading.
        package let confirmedAt: UnixTime?
    }

    /// The pause that is normal for a series whose interval is not known yet.
    private static let unknownPause: Duration = .seconds(6 * 3600)
    /// The time that a reading may need to a disk and to the gateway that shows it.
    private static let transit: Duration = .seconds(2)
    /// An estimate has more room than a declaration.
    private static let margin: Duration = .seconds(30)

    let table: CurrentValues
    let timestamp: Timestamp

    private var now: Duration { timestamp.sinceBoot }

    /// Returns `true` if the device has missed its declared interval.
    ///
    /// - Parameter countsPeers: `false` if a device is silent here while another gateway reads it.
    package func isSilent(_ stored: Stored, countsPeers: Bool = true) -> Bool {
        guard let interval = stored.expectedInterval else { return false }
        return now - heardAt(stored, countsPeers: countsPeers) > interval + Self.transit
    }

    /// - Parameter reportInterval: Returns the interval that the device's protocol states, or zero; `nil` if any pause
    ///   is normal.
    package func verdict(on stored: Stored, reportInterval: () -> Duration?) -> Verdict {
        let time = timestamp.sinceBoot(at: stored.time)
        let row = row(of: stored, at: time)
        let confirmation = row.current.flatMap {
            $0.kind.isConfirmation && $0.time > time + CurrentValues.tolerance ? $0.time : nil
        }
        return Verdict(
            state: state(of: stored, in: row, isConfirmed: confirmation != nil, reportInterval: reportInterval),
            confirmedAt: confirmation.map { timestamp.wall.earlier(by: now - $0) })
    }

    /// Returns the table's row, unless that lacks the stored reading or its end.
    private func row(of stored: Stored, at time: Duration) -> CurrentValues.Entry {
        if let row = table[stored.source], let current = row.current,
            current.time + CurrentValues.tolerance >= time, stored.end == nil || current.kind == .ended
        {
            return row
        }
        let hasEnded = stored.end != nil || stored.quality == .bad
        return CurrentValues.Entry(
            Observation(source: stored.source, value: stored.value, time: time, kind: hasEnded ? .ended : .sent))
    }

    private func state(
        of stored: Stored, in row: CurrentValues.Entry, isConfirmed: Bool, reportInterval: () -> Duration?
    ) -> ShownState {
        func state(maximumAge: Duration) -> ValueState { table.state(of: row, maximumAge: maximumAge, now: now) }
        let interval = isConfirmed ? row.health.rhythm.usualInterval : stored.usualInterval
        let usual = interval.map { $0 * 3 + Self.margin } ?? Self.unknownPause
        if row.current?.kind == .ended {
            // The rules use a periodic value again once its device is back.
            if case .current = state(maximumAge: table.maximumAge(of: stored.source.series.description, declared: nil))
            {
                return .current
            }
            let hasFailed =
                stored.quality == .bad || row.health.loss?.rejectedAt != nil || stored.source.series.device == .derived
            return stored.end ?? (hasFailed ? .failed : .offline)
        }
        if isSilent(stored) { return .silent }
        if stored.isOfAbsentGateway { return .old }
        if case .old = state(maximumAge: usual), let limit = reportInterval().map({ max(usual, $0 * 3) }),
            case .old = state(maximumAge: limit)
        {
            return now - heardAt(stored, countsPeers: true) > limit ? .silent : .overdue
        }
        return stored.quality == .stale && !isConfirmed ? .old : .current
    }

    private func heardAt(_ stored: Stored, countsPeers: Bool) -> Duration {
        let time = timestamp.sinceBoot(at: stored.deviceTime)
        return max(time, table.activity.time(of: stored.source, countsPeers: countsPeers) ?? time)
    }
}

extension ShownValues {
    /// Makes the view of a gateway whose rules have not started.
    package init(at timestamp: Timestamp) { self.init(table: CurrentValues(), timestamp: timestamp) }
}

extension RuleEngine {
    package func shownValues(at timestamp: Timestamp) -> ShownValues {
        ShownValues(table: values, timestamp: timestamp)
    }
}
