import Catalogue
import Model

/// The evidence of an alarm as a peer gets it. The window is left out: a gateway that has just started fills its own.
struct EvidenceReport: Sendable {
    let source: SiteSeries
    let heardAt: Duration
    let hasReading: Bool
    /// The compared value, or the result of the window.
    let value: Double?
    let holdStart: Duration?
    /// It is sent at the end of the message.
    var deafTime: Duration = .zero

    func write(to bytes: inout [UInt8]) {
        bytes.append(source: source)
        bytes.append(duration: heardAt)
        bytes.append(flag: hasReading)
        bytes.append(optional: value) { $0.append(double: $1) }
        bytes.append(optional: holdStart) { $0.append(duration: $1) }
    }
}

extension EvidenceReport {
    /// - Parameter offset: This gateway's clock minus that of the writer.
    init(from reader: inout ByteReader, offset: Duration) throws {
        source = try reader.siteSeries()
        heardAt = try reader.duration() + offset
        hasReading = try reader.flag()
        value = try reader.optional { try $0.double() }
        holdStart = try reader.optional { try $0.duration() + offset }
    }
}

// The gateways of a site exchange their evidence, so that a successor continues holds and silences.
extension AlarmEvidence {
    /// - Parameter heardUntil: A deafness since then still lasts, and is added.
    func report(by rule: AlarmRule, _ values: CurrentValues, heardUntil: Duration, now: Duration) -> EvidenceReport {
        // A peer would take a retained value for a live one.
        let isRetained = if case .retained = stored { true } else { false }
        return EvidenceReport(
            source: source, heardAt: heardAt, hasReading: hasReading && !isRetained,
            value: compared(by: rule, values)?.number, holdStart: hold.start,
            deafTime: deafTime(since: heardUntil, now: now))
    }

    private func deafTime(since start: Duration, now: Duration) -> Duration {
        deafTime + max(now - max(start, heardAt), .zero)
    }

    /// Adds what another gateway knows: a later reading, or an earlier beginning of the present violation or silence.
    ///
    /// - Parameter heardUntil: This gateway's ``Isolation/heardUntil``, from before it has learned from the other.
    mutating func merge(
        _ other: EvidenceReport, by rule: AlarmRule, _ values: inout CurrentValues, heardUntil: Duration, now: Duration
    ) {
        // A peer vouches only for the time in which it could hear. It may have restarted while this gateway was deaf.
        let readingTimes: [Duration?] = [hasReading ? heardAt : nil, other.hasReading ? other.heardAt : nil]
        if let last = readingTimes.compactMap(\.self).max() {
            let own = deafTime(since: heardUntil, now: now) + max(heardAt - last, .zero)
            deafTime = min(own, other.deafTime + max(other.heardAt - last, .zero), max(now - last, .zero))
        }
        guard other.hasReading else {
            if !hasReading { heardAt = min(heardAt, other.heardAt) }
            return
        }
        // A gateway that was away counts that gap, as it has missed the readings within the limits.
        var theirStart = other.holdStart
        if let start = theirStart, let withinLimitsAt, start < withinLimitsAt { theirStart = hold.start }
        if !hasReading || other.heardAt > heardAt + CurrentValues.tolerance {
            hasReading = true
            heardAt = other.heardAt
            comparesValue = other.value != nil
            if rule.window != nil {
                result = other.value.map { Compared(number: $0, time: heardAt) }
            } else if let number = other.value, lacksReading(at: heardAt, values) {
                let value = rule.state.flatMap { states.value(inState: $0, number == 1) } ?? .number(number)
                values.observeLate(Observation(source: source, value: value, time: heardAt, origin: .peer))
            }
            becomeLive(at: heardAt)
            stopHold()
            // The other gateway may have other limits for a moment.
            if isViolated(rule, values) { hold.begin(at: theirStart ?? heardAt) }
        } else if let theirStart, heardAt - other.heardAt < CurrentValues.tolerance {
            hold.extend(to: theirStart)
        }
    }

    /// A peer does not send its table with each report, and its last readings may have been lost.
    private func lacksReading(at time: Duration, _ values: CurrentValues) -> Bool {
        guard let last = values.lastValue(of: source) else { return true }
        return last.time + CurrentValues.tolerance < time || last.origin == .ring && !last.hasKnownAge
    }
}
