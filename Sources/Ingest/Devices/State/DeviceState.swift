package import Catalogue
package import Environment
package import Model

/// The state of one device. It validates, stamps and counts input, and detects silence. Pure, except for the series
/// budget and the ring pressure, which all devices share: callers pass the time.
package struct DeviceState: Sendable {
    package let id: DeviceID
    private var policy: DevicePolicy
    private let pressure: RingPressure
    private let createdAt: MonotonicInstant
    private var series: SeriesTable
    private var bucket: TokenBucket?
    private var limiter = RejectionLimiter()
    private var counts = DeviceCounts()
    private(set) var staleSince: MonotonicInstant?
    private var lastReadingAt: MonotonicInstant?
    /// The last time that another gateway of the cluster received a reading of this device.
    private var activeOnPeerAt: MonotonicInstant?
    private var reportedActiveAt: MonotonicInstant?
    private var lastRejection: (rejection: Rejection, at: MonotonicInstant)?
    /// Number of messages in a row that gave only rejections.
    private var unreadInRow = 0
    /// Number of messages that gave neither a value nor a rejection.
    private var emptyMessages = 0
    /// `true` once a message has given a value.
    private var hasDecoded = false
    private var times = MessageTimes()
    private var screen = ValueScreen()
    private var senders = SenderWatch()
    private var probes = ProbeNames()
    private var replacedProbe: (notice: DeviceNotice, at: MonotonicInstant)?
    private var source: SourceWatch
    private var declared: DeclaredTraits
    /// Retained values that are later than the readings of their series, by slot.
    private var retained: [Int: Reading] = [:]
    private var peerMessages = PeerMessages()
    /// `true` if a peer has received a message since the last comparison with the site's newest readings.
    private var mayHaveNewerCopies: Bool = false
    /// `true` if a peer has received a message since the last recall.
    private var isBehindPeer: Bool = false
    private var recalledAt: Microseconds?
    /// Number of messages that lacked each configured path, while the path has never had a value.
    private var absences: [String: Int] = [:]
    private var mixing: DeviceNotice?
    private var rows: RowReader
    /// See ``DeviceHealth/retainedState``.
    private var retainedState: (isOnline: Bool, time: UnixTime)?
    /// By metric.
    private var failedLoops: [String: Rejection] = [:]
    package var recent = RecentMessages()

    /// Number of messages that must lack a configured path before it is reported.
    private static let absencesNoticed = 20
    /// Number of unreadable messages in a row before the device is reported as unreadable. A single bad message is no
    /// fault.
    private static let unreadNoticed = 3
    /// Microseconds. A recall visits all series of the site, and two gateways may read a device in turn.
    private static let recallInterval: Int64 = 10_000_000

    package init(
        id: DeviceID, policy: DevicePolicy = DevicePolicy(), series budget: SeriesBudget = SeriesBudget(),
        pressure: RingPressure = RingPressure(), createdAt now: MonotonicInstant, layouts: (any LayoutMemory)? = nil
    ) {
        self.id = id
        self.policy = policy
        self.pressure = pressure
        createdAt = now
        rows = RowReader(device: id, memory: layouts)
        source = SourceWatch(id, policy)
        declared = DeclaredTraits(rules: policy.rules)
        series = SeriesTable(device: id, budget: budget)
        bucket = policy.quota.map { TokenBucket($0) }
    }

    /// Applies another policy, from the next message on. A changed quota starts with a full bucket.
    package mutating func adopt(_ policy: DevicePolicy, now: MonotonicInstant) {
        if policy.quota != self.policy.quota { bucket = policy.quota.map { TokenBucket($0) } }
        self.policy = policy
        source.adopt(policy)
        declared.replace(rules: policy.rules)
        mixing = nil
        failedLoops = [:]
        senders = SenderWatch()
        series.forgetSenders()
        screen.forgetPaths()
    }

    // MARK: Input

    /// `true` if these messages need the device's stored readings, for any of the three reasons below.
    ///
    /// It changes nothing. Without `mutating`, an actor would copy this whole state for each message.
    package mutating func needsStoredReadings(for messages: [RoutedMessage]) -> Bool {
        needsRecall(for: messages) || needsClock(for: messages) || needsNewestReadings(for: messages)
    }

    /// Recalls what these messages need. Returns the readings with which they must be compared, if any.
    package mutating func prepare(for messages: [RoutedMessage], with stored: StoredDevice) -> [Reading]? {
        if needsRecall(for: messages) { recall(stored, for: messages) }
        if needsClock(for: messages) { recallClock(stored.readings) }
        return needsNewestReadings(for: messages) ? stored.readings : nil
    }

    /// `true` if ``recall(_:for:)`` should come before these messages.
    package func needsRecall(for messages: [RoutedMessage]) -> Bool {
        if screen.needsRecall(for: messages) { return true }
        guard isBehindPeer, let arrival = messages.last?.timestamp.uptime else { return false }
        return recalledAt.map { arrival.rawValue - $0.rawValue >= Self.recallInterval } ?? true
    }

    /// Learns the types and units of the stored series, and the probe, list element or endpoint behind each.
    package mutating func recall(_ stored: StoredDevice, for messages: [RoutedMessage]) {
        isBehindPeer = false
        recalledAt = messages.last?.timestamp.uptime
        probes.recall(stored.readings)
        series.recallTypes(stored)
        times.recall(stored.readings)
        screen.recall(stored.readings, for: messages)
        screen.usedPositions = stored.usedPositions
    }

    /// `true` if ``recallClock(_:)`` should come before these messages.
    func needsClock(for messages: [RoutedMessage]) -> Bool {
        !times.isClockCurrent && messages.contains { $0.isUndated && !$0.message.isRetained }
    }

    /// See ``MessageTimes/recall(_:)``.
    mutating func recallClock(_ stored: [Reading]) { times.recall(stored) }

    /// `true` if these messages must be compared with the site's newest readings.
    func needsNewestReadings(for messages: [RoutedMessage]) -> Bool {
        messages.contains { input in
            input.message.isRetained || input.mayBeReplay
                || mayHaveNewerCopies && (input.rules.mayDropValues || input.isImplied)
        }
    }

    /// Decodes and processes messages. A retained message is a state that the broker has stored, not a new reading.
    /// It is not counted, and shown only until there is a later reading.
    ///
    /// - Parameter stored: The newest reading of each series on each gateway, the oldest first; `nil` unless they are
    ///   needed.
    package mutating func process(
        _ messages: [RoutedMessage], now: MonotonicInstant, crashGuard: (any CrashGuard)? = nil,
        stored: [Reading]? = nil, memory: (any RetainedMemory)? = nil, probeMemory: (any ProbeMemory)? = nil
    ) -> DeviceOutcome {
        var newest: [Series: Reading] = [:]
        if let stored {
            newest = Dictionary(stored.map { ($0.series, $0) }) { $1 }
            if exchange(&mayHaveNewerCopies, with: false) { series.markOutdated(by: newest) }
        }
        var outcome = DeviceOutcome()
        outcome.readings.reserveCapacity(messages.count)
        outcome.ends.reserveCapacity(messages.count)
        for (index, input) in messages.enumerated() {
            let slot = crashGuard?.begin(input.message)
            defer { crashGuard?.end(slot) }
            let isSetAside = crashGuard?.isSetAside(input.message) ?? false
            var decoded =
                isSetAside ? Decoded(rejections: [.setAside(input.message)]) : input.decoder.decode(input.message)
            if input.isImplied, !decoded.isAnswer {
                let isOfSleeper = decoded.isOfSleeper
                decoded = Decoded()
                decoded.isOfSleeper = isOfSleeper
            }
            for notice in probes.apply(to: &decoded, of: input, device: id, memory: probeMemory) {
                outcome.notices.append(notice)
                if case .probeReplaced = notice { replacedProbe = (notice, now) }
            }
            if !decoded.asBatch.isEmpty, isBatch(decoded, input) { screen.useBatch(of: &decoded, rules: input.rules) }
            if decoded.table != nil { applyHeader(to: &decoded, topic: input.message.topic, &outcome) }
            if let notice = screen.apply(to: &decoded, of: input, series), mixing == nil {
                mixing = notice
                outcome.notices.append(notice)
            }
            let start = outcome.readings.count
            let before = exchange(&outcome.counts, with: DeviceCounts())
            outcome.rejections = []
            let earlierReports = outcome.sourceReports.count
            if let objects = decoded.listedObjects { addAbsent(objects, to: &decoded) }
            let elsewhere = input.isStoredElsewhere.map {
                removeValues(where: $0, from: &decoded, of: input, &outcome, now)
            }
            declared.describe(decoded)
            let rules = input.rules.apply(to: &decoded)
            declared.add(decoded.traits, rules: input.rules)
            if let time = input.takenOverAt { leaveToPeer(topic: input.message.topic, at: time) }
            if input.message.isRetained {
                remember(decoded, rules, input, newest: newest, memory: memory, &outcome)
            } else if input.mayBeReplay, BridgeReplay.isRepetition(decoded, rules, of: stored ?? [], series) {
                outcome.counts.received += decoded.measurements.count
                outcome.counts.dropped.add(decoded.measurements.count, .repeated)
                decoded = Decoded()
            } else {
                accept(decoded, rules, input, &outcome, now)
                if let elsewhere { decoded.measurements += elsewhere }
            }
            let isOld = outcome.readings.count > start && outcome.readings[start...].allSatisfy { $0.quality == .stale }
            source.observe(
                decoded, input, series, isOld: isOld, isUnreadable: unreadable != nil, into: &outcome.sourceReports)
            for report in outcome.sourceReports[earlierReports...] {
                if let end = report.end { series.markEnded(by: end) }
            }
            recent.add(
                input.message, at: input.timestamp.wall, following: messages.count - 1 - index,
                readings: outcome.readings[start...],
                counts: outcome.counts, rejections: outcome.rejections[...], now: now)
            outcome.counts.merge(before)
            outcome.ends.append(outcome.readings.count)
        }
        return finished(outcome, now)
    }

    private mutating func applyHeader(to decoded: inout Decoded, topic: String, _ outcome: inout DeviceOutcome) {
        guard rows.apply(to: &decoded, topic: topic) else { return mixing = mixing == .unclearHeader ? nil : mixing }
        guard mixing == nil else { return }
        mixing = .unclearHeader
        outcome.notices.append(.unclearHeader)
    }

    /// Removes and returns the values that another device stores.
    private mutating func removeValues(
        where isStoredElsewhere: (String) -> Bool, from decoded: inout Decoded, of input: RoutedMessage,
        _ outcome: inout DeviceOutcome, _ now: MonotonicInstant
    ) -> [Measurement] {
        let removed = decoded.measurements.filter { isStoredElsewhere($0.metric) }
        decoded.measurements.removeAll { isStoredElsewhere($0.metric) }
        hasDecoded = true
        if !removed.isEmpty, !input.message.isRetained, !input.isQueued { markActive(age: .zero, &outcome, now) }
        return removed
    }

    /// Ends the values of the objects that a message with the whole state lacks.
    private func addAbsent(_ objects: Glob, to decoded: inout Decoded) {
        func object(of metric: String) -> String { String(metric.prefix { $0 != "." }) }
        let present = Set((decoded.measurements.map(\.metric) + decoded.absent).map(object))
        for metric in series.slots.map({ source.declarations.decodedName(of: $0.series.metric) })
        where objects.matches(object(of: metric)) && !present.contains(object(of: metric)) {
            decoded.addAbsent(metric)
        }
    }

    private func isBatch(_ decoded: Decoded, _ input: RoutedMessage) -> Bool {
        let records = decoded.asBatch.filter { $0.timing == .history }
        if let first = records.first, series.contains(metric: first.metric) { return true }
        // A clock in another zone is less than a day ahead.
        let horizon = UnixTime(input.timestamp.wall.rawValue + 15 * 3_600_000)
        return decoded.isLikelyBatch
            && (!input.timestamp.isTrusted || records.allSatisfy { $0.deviceTime ?? horizon <= horizon })
    }

    /// Processes samples from the device's driver.
    package mutating func process(samples: [Sample], now: MonotonicInstant) -> DeviceOutcome {
        var outcome = DeviceOutcome()
        outcome.readings.reserveCapacity(samples.count)
        outcome.ends.reserveCapacity(samples.count)
        var slot: Int?
        for sample in samples {
            outcome.counts.received += 1
            defer { outcome.ends.append(outcome.readings.count) }
            var value = Measurement(metric: sample.metric, unit: sample.unit, value: sample.value)
            let rule = policy.rules.rule(for: sample.metric)
            declared.add(sample.traits, rules: [])
            do throws(Rejection) { try rule?.convert(&value) } catch {
                note(error, &outcome, now)
                outcome.sourceReports.append(.rejected(id, metric: rule?.rename ?? sample.metric, sample.timestamp))
                continue
            }
            guard let found = findSlot(value.metric, value.unit, value.value, after: slot, &outcome, now) else {
                continue
            }
            let reading = Reading(
                series: series[found].series, timestamp: sample.timestamp, value: value.value,
                quality: value.quality == .bad ? .bad : sample.quality)
            if !series[found].isOutdated, let reason = rule?.reasonToDrop(reading, after: series[found].latest) {
                drop(reading, in: found, for: reason, &outcome)
                markActive(age: .zero, &outcome, now)
            } else if spend(1, &outcome, now) {
                outcome.readings.append(reading)
                if hasPriority { setLatest(reading, in: found) } else { withhold([found], &outcome) }
                slot = found
            }
        }
        return finished(outcome, now)
    }

    /// Returns the sample that has given the last reading of a metric; `nil` if there is none.
    ///
    /// - Parameter stored: The newest readings of this device on the disk, which may be of an earlier process.
    package func lastSample(of metric: String, stored: [Reading]) -> Sample? {
        let own = series.latest(metric: policy.rules.storedName(of: metric))
        return policy.rules.lastSample(of: metric, among: stored + [own].compactMap(\.self))
    }

    /// Compares a value that the driver has read again with the last reading. Returns `nil` if they differ, as a limit
    /// may have dropped the change.
    package func confirm(_ sample: Sample) -> SourceReport? {
        var value = Measurement(metric: sample.metric, unit: sample.unit, value: sample.value)
        let rule = policy.rules.rule(for: sample.metric)
        do throws(Rejection) { try rule?.convert(&value) } catch { return nil }
        guard let last = series.latest(metric: value.metric),
            last.value == value.value || rule?.isWithinDeadband(value.value, of: last.value) == true
        else { return nil }
        return .stillHolds(
            Reading(series: last.series, timestamp: sample.timestamp, value: last.value), actual: value.value)
    }

    private mutating func drop(_ reading: Reading, in slot: Int, for reason: DropReason, _ outcome: inout DeviceOutcome)
    {
        outcome.counts.dropped.add(1, reason)
        let confirms = reason == .deadband || reason == .repeated
        if !confirms, reading.value != series[slot].latest?.value {
            source.missChange(of: reading.series.metric, at: reading.arrival, &outcome.sourceReports)
        }
        guard confirms, !reading.mayBeOutdated, reading.quality != .bad, let last = series[slot].latest
        else { return }
        let uptime = reading.arrival.uptime
        if let earlier = series[slot].reportedUnchangedAt,
            uptime.rawValue - earlier.rawValue < SourceWatch.confirmationInterval
        {
            return
        }
        series[slot].reportedUnchangedAt = uptime
        let stored = Reading(series: last.series, timestamp: reading.arrival, value: last.value)
        outcome.sourceReports.append(.unchanged(stored, actual: reading.value))
    }

    private mutating func accept(
        _ decoded: Decoded, _ rules: [ValueRule?], _ input: RoutedMessage, _ outcome: inout DeviceOutcome,
        _ now: MonotonicInstant
    ) {
        for (metric, defect) in decoded.loops where failedLoops.count < SeriesTable.limit || defect == nil {
            failedLoops[metric] = defect
        }
        for rejection in decoded.rejections { reject(rejection, &outcome, now) }
        if !decoded.measurements.isEmpty { unreadInRow = 0 } else if !decoded.rejections.isEmpty { unreadInRow += 1 }
        outcome.counts.received += decoded.dropped.total
        outcome.counts.dropped.merge(decoded.dropped)

        if !decoded.missing.isEmpty { note(missing: decoded, &outcome, now) }
        guard !decoded.measurements.isEmpty else {
            if decoded.rejections.isEmpty, !input.isImplied { emptyMessages += 1 }
            return
        }
        hasDecoded = true
        outcome.counts.received += decoded.measurements.count
        if decoded.measurements.count > Limits.valuesPerMessage {
            let size =
                "\(decoded.measurements.count) readings in one message; the limit is \(Limits.valuesPerMessage)"
            note(Rejection(.tooManyReadings, size), count: decoded.measurements.count, &outcome, now)
            return
        }
        if !decoded.senderFields.isEmpty, mixing == nil,
            let field = senders.mixedField(in: decoded, topic: input.message.topic)
        {
            mixing = .severalSenders(metric: field)
            outcome.notices.append(.severalSenders(metric: field))
        }
        let moment = times.moment(of: decoded, input)
        let earliest = times.earliestOwnTime(of: decoded, input)
        let start = outcome.readings.count
        var slots: [Int] = []
        slots.reserveCapacity(decoded.measurements.count)
        for (index, var measurement) in decoded.measurements.enumerated() {
            guard let slot = findSlot(conforming: &measurement, of: input, after: slots.last, &outcome, now) else {
                continue
            }
            if let origin = decoded.origin { note(origin, of: slot, &outcome) }
            let time = measurement.timing == .current ? nil : MessageTimes.time(of: measurement, input)
            let isUndated = time == nil && MessageTimes.isHistory(measurement, of: decoded, input)
            let lag =
                earliest.map {
                    MessageTimes.lag(of: measurement, after: max($0, series[slot].latest?.timestamp.wall ?? $0), input)
                } ?? Microseconds(0)
            let reading = Reading(
                series: series[slot].series, timestamp: time?.timestamp ?? moment.timestamp.earlier(by: lag),
                value: measurement.value,
                quality: measurement.quality != .good
                    ? measurement.quality : isUndated ? .stale : time?.quality ?? moment.quality,
                deviceTime: measurement.deviceTime ?? time?.timestamp.wall,
                wasQueued: input.isQueued && !input.isUndated, lag: lag)
            let place = series[slot].placeInMessage
            let sibling = place < slots.count && slots[place] == slot ? outcome.readings[start + place] : nil
            if let sibling, measurement.timing == .current, sibling.deviceTime == reading.deviceTime,
                sibling.timestamp == reading.timestamp
            {
                note(
                    Rejection(.badName, "two values of one message are called \(excerpt(measurement.metric.utf8))"),
                    &outcome, now)
                continue
            }
            if !rules.isEmpty || decoded.isAnswer, !series[slot].isOutdated,
                let last = sibling ?? series[slot].latest,
                let reason = decoded.isAnswer && reading.value == last.value
                    ? .repeated : rules.isEmpty ? nil : rules[index]?.reasonToDrop(reading, after: last),
                !peerMessages.mayHaveReplaced(last, on: input.message.topic)
            {
                drop(reading, in: slot, for: reason, &outcome)
                markActive(age: moment.age, &outcome, now)
                continue
            }
            series[slot].placeInMessage = slots.count
            slots.append(slot)
            outcome.readings.append(reading)
        }
        if slots.isEmpty { return }
        guard spend(slots.count, isQueued: input.isQueued, age: moment.age, &outcome, now) else {
            outcome.readings.removeLast(slots.count)
            return source.missChange(of: nil, at: input.timestamp, &outcome.sourceReports)
        }
        guard hasPriority else { return withhold(slots, &outcome) }
        for (index, slot) in slots.enumerated() { setLatest(outcome.readings[start + index], in: slot) }
    }

    private var hasPriority: Bool { policy.priority.isAccepted(at: pressure.percent) }

    /// Keeps the last readings of the outcome off the card, one for each slot. Rules get them all the same, as no sink
    /// may stop an alarm.
    private mutating func withhold(_ slots: [Int], _ outcome: inout DeviceOutcome) {
        outcome.counts.dropped.add(slots.count, .lowPriority)
        outcome.sourceReports += outcome.readings.suffix(slots.count).map(SourceReport.notStored)
        outcome.readings.removeLast(slots.count)
        // The stored value is no measure for the next one.
        for slot in slots { series[slot].isOutdated = true }
    }

    /// Keeps the retained values that are later than the readings of their series.
    private mutating func remember(
        _ decoded: Decoded, _ rules: [ValueRule?], _ input: RoutedMessage, newest: [Series: Reading],
        memory: (any RetainedMemory)?, _ outcome: inout DeviceOutcome
    ) {
        let timestamp = input.timestamp
        if let first = decoded.measurements.first, first.metric == Zigbee2MQTTTopic.bridgeState.metric,
            case .flag(let isOnline) = first.value
        {
            retainedState = (isOnline, timestamp.wall)
        }
        for (index, measurement) in decoded.measurements.prefix(Limits.valuesPerMessage).enumerated()
        where measurement.value.defect(metric: measurement.metric) == nil {
            let slot: Int
            switch series.find(metric: measurement.metric, unit: measurement.unit, value: measurement.value, after: nil)
            {
            case .slot(let known): slot = known
            case .added(let new, let before):
                slot = new
                if let before { retained[before] = nil }
            case .rejected, .credential: continue
            }
            let name = series[slot].series
            let arrived = Reading(
                series: name, timestamp: input.retainedSince ?? timestamp, value: measurement.value, quality: .stale,
                deviceTime: measurement.deviceTime)
            let last: Reading? = [series[slot].latest, newest[name]].compactMap(\.self).max {
                $0.timestamp.wall < $1.timestamp.wall
            }
            // A will has no stamp, and stays at a broker that its sensor has left long ago.
            guard !input.message.hasWillPayload, measurement.timing != .history, measurement.quality != .bad else {
                if last == nil { retained[slot] = arrived }
                continue
            }
            let value = RetainedValue(
                arrived, hasStamp: input.retainedSince != nil, earlier: memory?.value(of: name), newest: last,
                rule: rules.isEmpty ? nil : rules[index])
            adopt(value, in: slot, memory: memory, &outcome)
        }
    }

    private mutating func adopt(
        _ value: RetainedValue, in slot: Int, memory: (any RetainedMemory)?, _ outcome: inout DeviceOutcome
    ) {
        let reading = value.reading
        // Each board of a site has a broker, and an older message of one must not displace that of another.
        if let shown = retained[slot], reading.timestamp.uptime < shown.timestamp.uptime { return }
        switch value.outcome {
        case .outdated: return
        case .stored: retained[slot] = nil
        case .onlyValue: retained[slot] = reading
        case .changed:
            retained[slot] = reading
            series[slot].isOutdated = true
            outcome.sourceReports.append(.retainedChange(reading))
        }
        memory?.setValue(retained[slot], of: reading.series)
    }

    /// A path that is missing now and then is no fault. One that is always missing may be misspelt and is reported. If
    /// a device has no value at all, a missing path is a rejection.
    private mutating func note(missing decoded: Decoded, _ outcome: inout DeviceOutcome, _ now: MonotonicInstant) {
        if decoded.measurements.isEmpty, decoded.rejections.isEmpty, seriesCount == 0,
            let path = decoded.missing.first?.path
        {
            return reject(Rejection(.missingPath, "\(place(path.utf8)): not in the document"), &outcome, now)
        }
        for path in decoded.missing where !series.contains(metric: path.metric ?? path.path) {
            let count = absences[path.path, default: 0] + 1
            absences[path.path] = count
            if count == Self.absencesNoticed { outcome.notices.append(.missing(path: path.path, messages: count)) }
        }
    }

    /// Also gives the value the type of its series, or a series of its type.
    private mutating func findSlot(
        conforming measurement: inout Measurement, of input: RoutedMessage, after previous: Int?,
        _ outcome: inout DeviceOutcome,
        _ now: MonotonicInstant
    ) -> Int? {
        let metric = measurement.metric
        var type = series.type(of: metric, after: previous)
        let mismatch = type.admit(&measurement) { series.hasNumbers(metric) }
        // The series has no value while the device sends a word in its place.
        if mismatch != nil, case .text = measurement.value, !input.isQueued, measurement.timing != .history {
            let time = measurement.timing == .current ? nil : MessageTimes.time(of: measurement, input)
            source.end(metric, at: time?.timestamp ?? input.timestamp, series, &outcome.sourceReports)
        }
        switch mismatch {
        case nil: break
        case .noValue:
            outcome.counts.dropped.add(1, .noValue)
            return nil
        case .sibling(let sibling):
            measurement.metric += sibling.rawValue
            if sibling != .number { measurement.unit = nil }
            if !series.contains(metric: measurement.metric) {
                outcome.notices.append(.otherType(metric: metric, sibling: measurement.metric))
            }
        }
        guard
            let slot = findSlot(measurement.metric, measurement.unit, measurement.value, after: previous, &outcome, now)
        else { return nil }
        series.place(metric, of: type, in: slot, sibling: mismatch == nil ? nil : measurement.value)
        return slot
    }

    private mutating func note(_ origin: String, of slot: Int, _ outcome: inout DeviceOutcome) {
        let hash = origin.stableHash
        guard let known = series[slot].origin else { return series[slot].origin = hash }
        guard known != hash, mixing == nil else { return }
        let notice = DeviceNotice.severalOrigins(metric: series[slot].series.metric, origin: origin)
        mixing = notice
        outcome.notices.append(notice)
    }

    /// The slot of the value's series. If the value is invalid or no series is left, it counts a rejection and returns
    /// `nil`. The caller has counted the value as received.
    private mutating func findSlot(
        _ metric: String, _ unit: String?, _ value: Value, after previous: Int?, _ outcome: inout DeviceOutcome,
        _ now: MonotonicInstant
    ) -> Int? {
        if let defect = value.defect(metric: metric) {
            note(defect, &outcome, now)
            return nil
        }
        switch series.find(metric: metric, unit: unit, value: value, after: previous) {
        case .slot(let slot): return slot
        case .added(let slot, let before):
            // A retained value may have arrived before the announcement of its unit.
            if let before { retained[before] = nil }
            if let before, series[before].latest != nil {
                outcome.notices.append(.unitChanged(metric: metric, from: series[before].series.unit, to: unit))
            }
            if case .text(let text) = value, TextNumber(text) == .ambiguous {
                outcome.notices.append(.ambiguousNumber(metric: metric, text: text))
            }
            return slot
        case .rejected(let rejection):
            note(rejection, &outcome, now)
            return nil
        case .credential:
            outcome.counts.dropped.add(1, .credential)
            return nil
        }
    }

    /// Returns `true` if the quota allows `count` readings, otherwise counts them as dropped. In both cases the device
    /// counts as active, `age` ago. The quota is a limit for floods. Messages that the broker queued during an outage
    /// arrive all at once but were sent at a normal pace, so it does not apply to them.
    private mutating func spend(
        _ count: Int, isQueued: Bool = false, age: Duration = .zero, _ outcome: inout DeviceOutcome,
        _ now: MonotonicInstant
    ) -> Bool {
        markActive(age: age, &outcome, now)
        if isQueued || bucket?.take(count, now: now) ?? true { return true }
        outcome.counts.dropped.add(count, .quota)
        return false
    }

    private mutating func markActive(age: Duration, _ outcome: inout DeviceOutcome, _ now: MonotonicInstant) {
        let activeAt = now.advanced(by: .zero - age)
        lastReadingAt = max(lastReadingAt ?? activeAt, activeAt)
        if policy.expectedInterval != nil,
            reportedActiveAt.map({ $0.duration(to: activeAt) >= .microseconds(SourceWatch.confirmationInterval) })
                ?? true
        {
            reportedActiveAt = activeAt
            outcome.sourceReports.append(.active(id, age: age))
        }
        if staleSince != nil, policy.expectedInterval.map({ age <= $0 }) ?? true {
            staleSince = nil
            outcome.notices.append(.fresh)
        }
    }

    private mutating func setLatest(_ reading: Reading, in slot: Int) {
        if let latest = series[slot].latest, reading.predates(latest) { return }
        series[slot].latest = reading
        series[slot].isOutdated = false
        if !retained.isEmpty { retained[slot] = nil }
    }

    private mutating func reject(_ rejection: Rejection, _ outcome: inout DeviceOutcome, _ now: MonotonicInstant) {
        outcome.counts.received += 1
        note(rejection, &outcome, now)
    }

    private mutating func note(
        _ rejection: Rejection, count: Int = 1, _ outcome: inout DeviceOutcome, _ now: MonotonicInstant
    ) {
        outcome.counts.rejected.add(count, rejection.reason)
        lastRejection = (rejection, now)
        outcome.rejection = rejection
        if outcome.rejections.count < 16 { outcome.rejections.append(rejection) }
    }

    private mutating func finished(_ outcome: DeviceOutcome, _ now: MonotonicInstant) -> DeviceOutcome {
        var outcome = outcome
        counts.merge(outcome.counts)
        if let newest = lastRejection, let suppressed = limiter.admit(outcome.counts.rejected.total, now: now) {
            outcome.report = RejectionReport(rejection: newest.rejection, suppressed: suppressed)
        }
        return outcome
    }

    /// The newest rejection if some were not reported yet and an interval has passed since the last report. It stands
    /// for all of them.
    package mutating func overdueReport(now: MonotonicInstant) -> RejectionReport? {
        guard let newest = lastRejection, let count = limiter.overdue(now: now) else { return nil }
        return RejectionReport(rejection: newest.rejection, suppressed: count - 1)
    }

    // MARK: Silence

    /// The time at which a silent device becomes stale; `nil` if it is stale already or may be silent.
    package var silenceDeadline: MonotonicInstant? {
        guard staleSince == nil, let interval = policy.expectedInterval else { return nil }
        return lastActiveAt.advanced(by: interval)
    }

    private var lastActiveAt: MonotonicInstant {
        max(lastReadingAt ?? createdAt, activeOnPeerAt ?? createdAt)
    }

    /// Another gateway has got the end.
    package mutating func endedOnPeer(_ end: ValueEnd) { series.markEnded(by: end) }

    /// Records that another gateway of the cluster received a reading of this device.
    package mutating func activeOnPeer(now: MonotonicInstant) -> DeviceNotice? {
        activeOnPeerAt = now
        mayHaveNewerCopies = true
        isBehindPeer = true
        times.isClockCurrent = false
        source.forgetFailures()
        probes.leaveToPeer()
        failedLoops = [:]
        guard staleSince != nil else { return nil }
        staleSince = nil
        return .fresh
    }

    /// Records that another gateway may have stored a message at this uptime. The next one is then stored too.
    ///
    /// - Parameter topic: `nil` stands for all messages of the device until then.
    package mutating func leaveToPeer(topic: String?, at time: Microseconds) {
        peerMessages.note(topic: topic, at: time)
    }

    /// Reports that the device has been silent for longer than expected, once per silence. It does not create a
    /// reading.
    package mutating func checkSilence(now: MonotonicInstant) -> DeviceNotice? {
        guard let deadline = silenceDeadline, now > deadline else { return nil }
        staleSince = deadline
        return .stale(silentFor: lastActiveAt.duration(to: now))
    }

    /// The time of the next call of ``checkSilence(now:)``; `nil` if the device may be silent.
    package func nextSilenceCheck(after now: MonotonicInstant) -> MonotonicInstant? {
        // A stale device cannot become stale again earlier than this.
        silenceDeadline ?? policy.expectedInterval.map { now.advanced(by: $0) }
    }

    /// The last rejection, if the last few messages were all unreadable.
    package var unreadable: Rejection? { unreadInRow >= Self.unreadNoticed ? lastRejection?.rejection : nil }

    package var health: DeviceHealth {
        let isAsleep = policy.sleeps && source.hasFailedLastRead
        return DeviceHealth(
            lastRejection: isAsleep ? nil : lastRejection?.rejection, isUnreadable: unreadable != nil && !isAsleep,
            hasDecoded: hasDecoded || lastReadingAt != nil, emptyMessages: emptyMessages,
            isStale: staleSince != nil, activeAt: lastReadingAt, activeOnPeerAt: activeOnPeerAt, mixing: mixing,
            failedLoop: failedLoops.min { $0.key < $1.key }?.value,
            replacedProbe: replacedProbe, retainedState: retainedState)
    }

    /// Retained values that are later than the readings of their series, as far as this gateway knows.
    package var retainedReadings: [Reading] { retained.values.sorted { $0.series < $1.series } }

    /// What is declared about each metric that has had a reading since the start.
    package var traits: [String: SeriesTraits] {
        let readings = series.slots.compactMap(\.latest)
        let common = policy.traits.over(source.traits(series))
        let all = readings.map { reading in
            (reading.series.metric, common.over(declared.traits(of: reading, changes: source.declarations)))
        }
        return Dictionary(all) { $1 }
    }

    package var seriesCount: Int { series.slots.count }
    var allSeries: [Series] { series.slots.map(\.series) }

    package var status: DeviceStatus {
        DeviceStatus(
            id: id, counts: counts, latest: series.slots.compactMap(\.latest).sorted { $0.series < $1.series },
            seriesCount: seriesCount, staleSince: staleSince, lastReadingAt: lastReadingAt,
            lastRejection: lastRejection?.rejection, lastRejectionAt: lastRejection?.at)
    }
}
