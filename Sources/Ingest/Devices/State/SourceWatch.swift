import Catalogue
package import Model

/// What a device knows of its values besides its readings. It is not stored.
package enum SourceReport: Hashable, Sendable {
    /// The device's `priority` keeps this reading off the card.
    case notStored(Reading)
    /// The value `actual` has arrived, and is within the `deadband`. The reading has the last stored value, and the
    /// time of that arrival.
    case unchanged(Reading, actual: Value)
    /// The driver has read its source, which still has the last stored value, or one within its `deadband`.
    case stillHolds(Reading, actual: Value)
    /// The device has sent a message, so the values that it sends only on change still hold.
    case heard(DeviceID, Timestamp, ChangeDeclarations)
    /// A device with an `expected_interval` has sent a value so long ago, whether or not that is stored.
    case active(DeviceID, age: Duration)
    /// A change of this metric was lost, or of any if it is `nil`. A sign of life no longer keeps its value current.
    case missedChange(DeviceID, metric: String?, Timestamp)
    /// The broker retains this value.
    case retained(Reading)
    /// The broker retains this value, which differs from the site's newest reading and may be later.
    case retainedChange(Reading)
    case ended(ValueEnd)
    /// The device has sent a value of this metric that was rejected. `nil` stands for several unreadable messages.
    case rejected(DeviceID, metric: String?, Timestamp)
    /// The device has gone offline like one that sleeps, but has not been seen to wake up. Protections must not rely on
    /// its values.
    case mayBeAsleep(DeviceID, Timestamp)
    /// Several attempts in a row to read the device have failed. That ends its values.
    case unreachable(DeviceID, Timestamp)
    /// The device has said that it is online. Its values may follow much later.
    case online(DeviceID, Timestamp)
    /// The device is gone under this name. That ends its values, but is no failure.
    case withdrawn(DeviceID, Timestamp)
    /// The bridge that forwards the messages of the device has stopped or started.
    case bridge(DeviceID, isOnline: Bool, Timestamp)

    package var end: ValueEnd? {
        switch self {
        case .ended(let end): end
        case .unreachable(let device, let timestamp), .withdrawn(let device, let timestamp):
            ValueEnd(of: device, at: timestamp)
        case .unchanged, .stillHolds, .heard, .missedChange, .retained, .retainedChange, .rejected, .mayBeAsleep,
            .online, .notStored, .bridge, .active:
            nil
        }
    }
}

/// Finds in the messages of one device which of its values have ended, and which still hold. Pure.
///
/// | message | report |
/// |---|---|
/// | `null`, `unavailable`, or a sensor's sign of a failure | that value has ended |
/// | a will, unless the device sleeps between its readings | all values have ended |
/// | a will soon after the first "online" | the device may be asleep |
/// | "online", also retained or queued | the device is online |
/// | the third failed poll in a row | all values have ended |
/// | any other with a value | the values that are sent on change still hold |
/// | a value that is rejected or dropped, or an unreadable one | a change was missed |
/// | a value that is rejected, or the third unreadable message in a row | a rejection |
/// | a cleared topic | the device is withdrawn |
/// | a will that was queued without its time | a change was missed |
/// | retained | its values, if they are sent on change |
/// | repeated, or queued without its time | none, as it says nothing of the present |
struct SourceWatch: Sendable {
    /// As the device has last reported it.
    private enum Presence: Sendable {
        case unknown
        /// Without the time if the message was retained.
        case offline(since: Microseconds?)
        /// Nothing is known of the time before.
        case firstOnline(since: Microseconds)
        /// It was offline long enough to have slept. A will before `until` is its next sleep.
        case awake(until: Microseconds)
        case online
    }

    /// Microseconds. A fast sensor must not fill the queue of the rules.
    static let confirmationInterval: Int64 = 500_000
    /// Microseconds. Another gateway may have stored a value meanwhile, so a lasting absence is reported again.
    private static let absenceInterval: Int64 = 60_000_000
    /// Microseconds. A device that sleeps is offline for at least this time.
    private static let shortestSleep: Int64 = 30_000_000
    /// Microseconds. A broker notices a failed device later than this, after one and a half keep-alives.
    private static let briefWake: Int64 = 30_000_000
    /// Microseconds. A longer wake than a brief one must also be shorter than the sleep before it.
    private static let longestWake: Int64 = 300_000_000
    /// Microseconds. The will of a device that has said `offline` itself follows within this time.
    private static let longestWillDelay: Int64 = 90_000_000
    private static let failureLimit = 3
    /// Zigbee devices report about so often. It is also assumed for a device that sleeps for an unknown time.
    private static let usualReportInterval: Duration = .seconds(3600)
    /// A Shelly with a battery sleeps between its readings.
    private static let batteryMetrics = ["devicepower:0.battery.percent", "sensor.battery"]

    private let device: DeviceID
    private var sleeps = false
    private var hasAnnouncedSleep: Bool = false
    private var isBehindBridge: Bool = false
    private(set) var declarations = ChangeDeclarations()
    private var presence = Presence.unknown
    private var hasSentSinceWill: Bool = false
    private var failedReads = 0
    private var heardAt: Microseconds?
    /// When the absence of each metric was last reported.
    private var absences: [String: Microseconds] = [:]

    init(_ device: DeviceID, _ policy: DevicePolicy) {
        self.device = device
        adopt(policy)
    }

    /// The configuration has changed.
    mutating func adopt(_ policy: DevicePolicy) {
        sleeps = policy.sleeps
        declarations = ChangeDeclarations()
        declarations.add(nil, rules: policy.rules)
    }

    var hasFailedLastRead: Bool { failedReads > 0 }

    /// What its messages say about all series of the device.
    func traits(_ series: SeriesTable) -> SeriesTraits {
        var traits = SeriesTraits()
        // Entities that zigbee2mqtt announces have no decoder of its own.
        if isBehindBridge || series.contains(metric: "linkquality") { traits.isBehindBridge = true }
        if let seconds = series.latest(metric: "sys.wakeup_period")?.value.asNumber, seconds >= 1 {
            // A Shelly says for how long it sleeps.
            traits.reportInterval = .seconds(Int(min(seconds, 86_400)))
        } else if traits.isBehindBridge == true || hasAnnouncedSleep
            || Self.batteryMetrics.contains(where: series.contains)
        {
            traits.reportInterval = Self.usualReportInterval
        }
        return traits
    }

    /// Another gateway has read the device.
    mutating func forgetFailures() { failedReads = 0 }

    /// - Parameters:
    ///   - decoded: After the `rules` were applied.
    ///   - series: With the readings of the message.
    ///   - isOld: `true` if the message repeats a state that is known to be old.
    ///   - isUnreadable: `true` if the last few messages of the device had no readable value.
    mutating func observe(
        _ decoded: Decoded, _ input: RoutedMessage, _ series: SeriesTable, isOld: Bool, isUnreadable: Bool,
        into reports: inout [SourceReport]
    ) {
        declarations.add(decoded.sentOnChange, rules: input.rules)
        if decoded.isOfSleeper { hasAnnouncedSleep = true }
        if case .unknown = presence, let birth = input.bornAt { presence = .firstOnline(since: birth) }
        if decoded.isBehindBridge { isBehindBridge = true }
        let timestamp = input.timestamp
        if decoded.isWithdrawal { return reports.append(.withdrawn(device, timestamp)) }
        let isOnline = Self.isOnline(by: decoded, input.message)
        if isOnline == true { reports.append(.online(device, timestamp)) }
        if input.message.isRetained {
            reportRetained(decoded, timestamp, &reports)
        } else if decoded.measurements.isEmpty, !decoded.rejections.isEmpty, decoded.refused.isEmpty,
            decoded.absent.isEmpty
        {
            missChange(of: nil, at: timestamp, &reports)
        } else {
            for metric in decoded.refused { missChange(of: metric, at: timestamp, &reports) }
        }
        guard !input.message.isRetained, !input.isUndated, !isOld else {
            if let isOnline { presence = isOnline ? .unknown : .offline(since: nil) }
            if isOnline == false, !input.message.isRetained, !isKnownSleeper(decoded, series) {
                reports.append(.missedChange(device, metric: nil, timestamp))
            }
            return
        }
        countFailedRead(decoded, input, &reports)
        for metric in decoded.absent + decoded.rejections.compactMap(\.failedMetric) {
            end(input.rules.storedName(of: metric), at: timestamp, series, &reports)
        }
        if isOnline == nil, !decoded.rejections.isEmpty {
            reports += rejections(in: decoded, input, isUnreadable: isUnreadable)
        }
        if isOnline == false { return receiveWill(decoded, at: timestamp, series, &reports) }
        if isOnline == true { receiveBirth(at: timestamp.uptime) }
        hasSentSinceWill = true
        guard !decoded.measurements.isEmpty, !declarations.isEmpty, !input.isQueued else { return }
        if let heardAt, timestamp.uptime.rawValue - heardAt.rawValue < Self.confirmationInterval { return }
        heardAt = timestamp.uptime
        reports.append(.heard(device, timestamp, declarations))
    }

    /// - Parameter metric: Its stored name.
    mutating func end(_ metric: String, at timestamp: Timestamp, _ series: SeriesTable, _ reports: inout [SourceReport])
    {
        if let reportedAt = absences[metric] {
            let hasHadValue = series.latest(metric: metric).map { $0.arrival.uptime >= reportedAt } == true
            guard hasHadValue || timestamp.uptime.rawValue - reportedAt.rawValue >= Self.absenceInterval else { return }
        } else if absences.count >= SeriesTable.limit {
            absences = [:]
        }
        absences[metric] = timestamp.uptime
        reports.append(.ended(ValueEnd(of: device, metric: metric, at: timestamp)))
    }

    func missChange(of metric: String?, at timestamp: Timestamp, _ reports: inout [SourceReport]) {
        if !declarations.isEmpty { reports.append(.missedChange(device, metric: metric, timestamp)) }
    }

    private func reportRetained(_ decoded: Decoded, _ timestamp: Timestamp, _ reports: inout [SourceReport]) {
        for found in decoded.measurements where declarations.includes(found.metric, found.value) {
            let series = Series(device: device, metric: found.metric, unit: found.unit)
            reports.append(.retained(Reading(series: series, timestamp: timestamp, value: found.value)))
        }
    }

    private func rejections(in decoded: Decoded, _ input: RoutedMessage, isUnreadable: Bool) -> [SourceReport] {
        let metrics = decoded.refused + decoded.rejections.compactMap(\.failedMetric).map(input.rules.storedName)
        // Failed polls mean that the device is unreachable, and have their own report.
        if metrics.isEmpty, isUnreadable, failedReads == 0 { return [.rejected(device, metric: nil, input.timestamp)] }
        return metrics.map { .rejected(device, metric: $0, input.timestamp) }
    }

    /// Only a driver's message, which has no topic, speaks for the whole device.
    private mutating func countFailedRead(_ decoded: Decoded, _ input: RoutedMessage, _ reports: inout [SourceReport]) {
        let hasFailed = decoded.measurements.isEmpty && decoded.rejections.contains { $0.reason == .readFailed }
        failedReads = hasFailed && input.message.topic.isEmpty ? failedReads + 1 : 0
        if failedReads == Self.failureLimit { reports.append(.unreachable(device, input.timestamp)) }
    }

    // MARK: Wills

    /// `nil` unless the message is a will, or the opposite of one.
    private static func isOnline(by decoded: Decoded, _ message: Message) -> Bool? {
        // Sparkplug has no word in its payload.
        if let last = decoded.measurements.last, decoded.measurements.count == 1, last.metric == "online",
            case .flag(let isOnline) = last.value
        {
            return isOnline
        }
        guard message.isOnPresenceTopic else { return nil }
        return message.presence ?? (decoded.measurements.first?.value == .flag(true) ? true : nil)
    }

    private func isKnownSleeper(_ decoded: Decoded, _ series: SeriesTable) -> Bool {
        sleeps || decoded.isOfSleeper || Self.batteryMetrics.contains(where: series.contains)
    }

    private mutating func receiveBirth(at time: Microseconds) {
        switch presence {
        case .unknown: presence = .firstOnline(since: time)
        case .offline(let since?) where time.rawValue - since.rawValue < Self.shortestSleep: presence = .online
        case .offline(let since):
            let wake = since.map { min(time.rawValue - $0.rawValue, Self.longestWake) } ?? Self.briefWake
            presence = .awake(until: Microseconds(time.rawValue + wake))
        case .firstOnline, .awake, .online: presence = .online
        }
    }

    /// A sensor on a battery disconnects after each reading, and its values must hold until the next.
    private mutating func receiveWill(
        _ decoded: Decoded, at timestamp: Timestamp, _ series: SeriesTable, _ reports: inout [SourceReport]
    ) {
        if !exchange(&hasSentSinceWill, with: false), case .offline(let since?) = presence,
            timestamp.uptime.rawValue - since.rawValue < Self.longestWillDelay
        {
            return
        }
        let earlier = exchange(&presence, with: .offline(since: timestamp.uptime))
        if isKnownSleeper(decoded, series) { return }
        switch earlier {
        case .awake(let until) where timestamp.uptime < until: break
        case .firstOnline(let since) where timestamp.uptime.rawValue - since.rawValue < Self.briefWake:
            reports.append(.mayBeAsleep(device, timestamp))
        default: reports.append(.ended(ValueEnd(of: device, at: timestamp)))
        }
    }
}
