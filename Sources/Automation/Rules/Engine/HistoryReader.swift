import Model

/// Asks the shell for stored readings: first for the windows of one rule at a time, and then for the rhythm of each
/// quiet sensor.
struct HistoryReader: Sendable {
    /// When this process has started, and the time of the last reading that the ring had then.
    private var start: (time: Duration, lastStored: UnixTime?)?
    private var isWaiting: Bool = false
    /// The series whose rhythms are needed, as the last fault check has found them.
    var quietSeries: [SiteSeries] = []

    /// Records the start of this process. Only the first call counts.
    mutating func noteStart(_ ring: RingSnapshot, _ step: Step) {
        if start == nil { start = (step.now, ring.latest.map(\.time).max()) }
    }

    /// The times of stored readings mean something only to a trusted clock.
    mutating func requestNext(_ alarms: inout AlarmMachine, _ step: inout Step) {
        guard !isWaiting, step.timestamp.isTrusted, step.isInformed, let start else { return }
        let downtime = start.lastStored.map {
            min(step.timestamp.sinceBoot(at: $0), start.time)...start.time
        }
        var requests = alarms.nextRefills(downtime: downtime, step)
        if requests.isEmpty, let source = quietSeries.popLast() {
            requests.append(
                HistoryRequest(source, for: .rhythm(Rhythm(), last: nil), span: Rhythm.pauseMemory, at: step.timestamp))
        }
        guard !requests.isEmpty else { return }
        isWaiting = true
        step.directives.append(.readHistory(requests))
    }

    mutating func receive(
        _ requests: [HistoryRequest], _ alarms: inout AlarmMachine, _ values: inout CurrentValues, _ step: inout Step
    ) {
        isWaiting = false
        for request in requests {
            switch request.purpose {
            case .window(let refill): alarms.adopt(refill, values, step)
            case .rhythm(let rhythm, _):
                values.setStoredRhythm(rhythm, of: request.source)
                quietSeries.removeAll { $0 == request.source }
            }
        }
        requestNext(&alarms, &step)
    }
}
