import Duties
import Model

/// What a gateway needs after all gateways of the site were off.
///
/// Its form is the byte 1, the ``FactSet``, and a list of duties, each with the two numbers of its ``EnergyTotal``.
/// On the disk a list of ``EntryAge``s and the ``SavedTimers`` follow.
struct SavedRules: Sendable {
    var facts = FactSet()
    var totals: [(duty: DutyID, total: EnergyTotal)] = []

    var encoded: [UInt8] {
        var bytes: [UInt8] = [1]
        facts.write(to: &bytes)
        bytes.append(list: totals) { bytes, entry in
            bytes.append(duty: entry.duty)
            bytes.append(double: entry.total.imported)
            bytes.append(double: entry.total.exported)
        }
        return bytes
    }
}

extension SavedRules {
    init(from reader: inout ByteReader) throws {
        guard try reader.byte() == 1 else { throw FormatError.invalid("format") }
        facts = try FactSet(from: &reader)
        totals = try reader.list(limit: RuleMessage.dutyLimit, "totals") {
            (try $0.duty(), EnergyTotal(imported: try $0.double(), exported: try $0.double()))
        }
    }
}

/// A message between the rules of two gateways.
///
/// It begins with its kind as a byte, 8 bytes of the sender's run, and the sender's time. Times are signed varints:
/// milliseconds of the sender's monotonic clock. Further kinds and further bytes are of later versions, and are
/// ignored.
///
/// | kind | rest | trailer |
/// |---|---|---|
/// | 0, new readings | a list; each: series, value, time, and a list of duties, which is sent empty and ignored | a byte for the ``Observation/Kind`` of each; the optional ``Observation/actual`` of each, unless none has one |
/// | 1, state | a byte that is 1 to ask for an answer; ``SavedRules``; a list of duties, each with a list of ``EvidenceReport``s | a list of ``Interest``s, each a byte and a text; optionally the wall clock, and a byte that is 1 if that is the sender's own; a list of ``EntryAge``s; a list with the ``EvidenceReport/deafTime`` of each report, unless all are 0 and nothing follows; 8 bytes of ``RuleSet/adjustmentDigest``, unless that is 0 |
/// | 2, current values | as 0 | as 0 |
/// | 3, values of which a change was lost | as 2; the time is that of the loss | as 0 |
/// | 4, series whose devices may be asleep | as 2; the time is that of the will | as 0 |
/// | 5, series whose devices send no usable value | as 2; the time is that of such a message | as 0 |
/// | 6, series whose devices are online again | as 2; the time is that of the message that says so | as 0 |
/// | 7, readings that are too old to be current | as 2 | as 0 |
/// | 8, the last values before an outage | as 2; an ended one says that the series has none | as 0 |
/// | 9, series whose devices are gone under this name | as 2 | as 0 |
/// | 10, values since which the sender has missed no change | as 2 | as 0 |
/// | 11, devices with an `expected_interval` that have sent a value | as 2; the time is that of the message | as 0 |
enum RuleMessage {
    struct State {
        let saved: SavedRules
        let evidence: [(duty: DutyID, evidence: [EvidenceReport])]
        var interests: [Interest] = []
        var clock: SiteClock.Offer?
        var ages: [EntryAge] = []
        var adjustmentDigest: UInt64 = 0

        /// The same for all peers.
        var encoded: [UInt8] {
            var bytes = saved.encoded
            bytes.append(list: evidence) { bytes, watch in
                bytes.append(duty: watch.duty)
                bytes.append(list: watch.evidence) { $1.write(to: &$0) }
            }
            bytes.append(list: interests) { bytes, interest in
                bytes.append(interest.kind.rawValue)
                bytes.append(text: interest.text)
            }
            bytes.append(optional: clock) { bytes, clock in
                bytes.append(signed: clock.time.rawValue)
                bytes.append(flag: clock.isOwn)
            }
            bytes.append(ages: ages)
            let deafTimes = evidence.flatMap(\.evidence).map(\.deafTime)
            if adjustmentDigest != 0 || deafTimes.contains(where: { $0 > .zero }) {
                bytes.append(list: deafTimes) { $0.append(duration: $1) }
            }
            if adjustmentDigest != 0 { bytes.append(fixed: adjustmentDigest) }
            return bytes
        }
    }

    /// Raw values are part of the format.
    enum Kind: UInt8 {
        case readings, state, currentValues, doubts, guessedSleeps, rejections, returns, history, keptValues
        case withdrawals, unbroken, signs
    }

    case readings([Observation])
    /// `sentAt` is on this gateway's clock.
    case state(State, wantsAnswer: Bool, sentAt: Duration)
    case currentValues([Observation])
    case doubts([Observation])
    case guessedSleeps([Observation])
    case rejections([Observation])
    case returns([Observation])
    case history([Observation])
    case keptValues([Observation])
    case withdrawals([Observation])
    /// The current values since which the sender has missed no change.
    case unbroken([Observation])
    case signs([Observation])

    /// The most duties that a message may name. No gateway has so many rules.
    static let dutyLimit = 2048
    /// The most bytes of a state. The link between gateways carries 2 MiB, and the header needs a part of that.
    static let stateLimit = (2 << 20) - 1024
    /// The most readings in a message. So many of the longest series and values fit ``stateLimit``.
    static let readingsPerMessage = 1024
    private static let readingLimit = 1 << 16

    static func header(_ kind: Kind, run: UInt64, now: Duration) -> [UInt8] {
        var bytes = [kind.rawValue]
        bytes.append(fixed: run)
        bytes.append(duration: now)
        return bytes
    }

    static func body(of readings: ArraySlice<Observation>) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(list: Array(readings)) { bytes, reading in
            bytes.append(source: reading.source)
            bytes.append(value: reading.kind == .ended ? .text("bad") : reading.value)
            bytes.append(duration: reading.time)
            bytes.append(varint: 0)
        }
        bytes += readings.map(\.kind.rawValue)
        if readings.contains(where: { $0.actual != nil }) {
            for reading in readings { bytes.append(optional: reading.actual) { $0.append(double: $1) } }
        }
        return bytes
    }

    /// - Parameter offset: Gets the sender's run and time, and returns this gateway's clock minus the sender's.
    init(_ bytes: [UInt8], offset: (UInt64, Duration) -> Duration) throws {
        var reader = ByteReader(bytes)
        guard let kind = Kind(rawValue: try reader.byte()) else { throw FormatError.invalid("kind") }
        let run = try reader.fixed(UInt64.self)
        let sentAt = try reader.duration()
        let offset = offset(run, sentAt)
        guard kind != .state else {
            let wantsAnswer = try reader.flag()
            self = .state(
                try Self.state(from: &reader, offset: offset), wantsAnswer: wantsAnswer, sentAt: sentAt + offset)
            return
        }
        var readings = try reader.list(limit: Self.readingLimit, "readings") { reader in
            let reading = try Observation(
                source: reader.siteSeries(), value: reader.value(), time: reader.duration() + offset, origin: .peer)
            _ = try reader.list(limit: Self.dutyLimit, "duties") { try $0.duty() }
            return reading
        }
        // A kind of a later version is not known to be a usable value.
        for index in readings.indices { readings[index].kind = Observation.Kind(rawValue: try reader.byte()) ?? .ended }
        if !reader.isAtEnd {
            for index in readings.indices { readings[index].actual = try reader.optional { try $0.double() } }
        }
        self =
            switch kind {
            case .currentValues: .currentValues(readings)
            case .doubts: .doubts(readings)
            case .guessedSleeps: .guessedSleeps(readings)
            case .rejections: .rejections(readings)
            case .returns: .returns(readings)
            case .history: .history(readings)
            case .keptValues: .keptValues(readings)
            case .withdrawals: .withdrawals(readings)
            case .unbroken: .unbroken(readings)
            case .signs: .signs(readings)
            case .readings, .state: .readings(readings)
            }
    }

    private static func state(from reader: inout ByteReader, offset: Duration) throws -> State {
        let saved = try SavedRules(from: &reader)
        var evidence = try reader.list(limit: dutyLimit, "rules") { reader in
            (
                duty: try reader.duty(),
                evidence: try reader.list(limit: AlarmRule.alarmLimit, "series") {
                    try EvidenceReport(from: &$0, offset: offset)
                }
            )
        }
        guard !reader.isAtEnd else { return State(saved: saved, evidence: evidence) }
        let interests = try reader.list(limit: Interests.limit, "interests") { reader in
            Interest(
                kind: Interest.Kind(rawValue: try reader.byte()) ?? .values,
                text: try reader.text(limit: 1 << 16, "pattern"))
        }
        let clock = try reader.optional { SiteClock.Offer(time: UnixTime(try $0.signed()), isOwn: try $0.flag()) }
        let ages = try EntryAge.list(from: &reader)
        if !reader.isAtEnd {
            var deafTimes = try reader.list(limit: stateLimit, "times") { try $0.duration() }[...]
            for rule in evidence.indices {
                for place in evidence[rule].evidence.indices {
                    evidence[rule].evidence[place].deafTime = max(deafTimes.popFirst() ?? .zero, .zero)
                }
            }
        }
        return State(
            saved: saved, evidence: evidence, interests: interests, clock: clock, ages: ages,
            adjustmentDigest: reader.isAtEnd ? 0 : try reader.fixed(UInt64.self))
    }
}
