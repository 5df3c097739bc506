package import Model
import RingLog

/// Says of each newest value whether it may be shown as the present one. `latest`, the API and the web UI all show this
/// verdict, and draw none of their own. It switches nothing. Pure.
package struct ShownStates: Sendable {
    /// The first case that applies. Raw values are part of the API.
    package enum State: String, Sendable {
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
    }

    /// The pause that is normal for a series whose interval is not known yet.
    private static let unknownPause: Duration = .seconds(6 * 3600)
    /// Covers the way of a reading to the gateway that shows it.
    private static let margin: Duration = .seconds(30)

    private let now: UnixTime
    private let clock: ClockTable
    private let silent: Set<Series>
    private let absentGateways: Set<String>
    private let reportInterval: @Sendable (NewestValue) -> Duration?
    private var heardAt: [DeviceID: UnixTime] = [:]

    /// - Parameters:
    ///   - silent: The series that have missed a declared interval.
    ///   - reportInterval: Returns the interval that the device declares, or zero; `nil` if any pause is normal.
    package init(
        of values: [NewestValue], in core: GatewayCore, silent: Set<Series>, now: UnixTime,
        reportInterval: @escaping @Sendable (NewestValue) -> Duration?
    ) {
        self.now = now
        self.silent = silent
        self.reportInterval = reportInterval
        clock = core.ring.clock
        absentGateways = core.absentGateways
        for reading in (core.latest.all + core.copiedLatest.all).map(\.reading) + values.map(\.reading) {
            let time: UnixTime = clock.time(of: reading.timestamp).time
            heardAt[reading.series.device] = max(heardAt[reading.series.device] ?? time, time)
        }
    }

    package subscript(value: NewestValue) -> State {
        if value.endedAt != nil { return value.isOffline ? .offline : .failed }
        let reading: Reading = value.reading
        if reading.quality == .bad { return .failed }
        if silent.contains(reading.series) { return .silent }
        if !value.isOfSite, absentGateways.contains(value.owner.name) { return .old }
        let time: UnixTime = clock.time(of: reading.timestamp).time
        let usual: Duration = value.entry.interval.map { .milliseconds($0) * 3 + Self.margin } ?? Self.unknownPause
        if age(of: time) > usual, let limit: Duration = reportInterval(value).map({ max(usual, $0 * 3) }) {
            if age(of: heardAt[reading.series.device] ?? time) > limit { return .silent }
            if age(of: time) > limit { return .overdue }
        }
        return reading.quality == .stale ? .old : .current
    }

    private func age(of time: UnixTime) -> Duration { .milliseconds(now.rawValue &- time.rawValue) }
}
