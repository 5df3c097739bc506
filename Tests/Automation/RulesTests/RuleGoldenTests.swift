import Duties
import Model
import Testing

@testable import Rules

/// The fact set of rules, their messages and adjustments.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct RuleGoldenTests {
    private let id = FactSet.EntryID(clock: 300, origin: 0xA1)
    private let key = AlarmKey(duty: DutyID(2), subject: "s", owner: "o")
    private let source = SiteSeries(Series(device: DeviceID("d"), metric: "m", unit: "u"), board: "b")
    private let demand = Demand(device: "d", board: "b", isOn: true, source: "s")
    private let fault = Fault(kind: ConditionKind(code: "c"), subject: "s", gateway: "g", sentence: "t")

    private func entry(_ content: FactSet.Content) -> FactSet.Entry {
        FactSet.Entry(id: id, author: "n", time: UnixTime(1000), isTimeTrusted: true, content: content)
    }

    /// `hex` is the content, which follows the id, the author and the time of the entry.
    private func check(_ content: FactSet.Content, _ hex: String, at place: SourceLocation = #_sourceLocation) throws {
        var bytes: [UInt8] = []
        entry(content).write(to: &bytes)
        var reader = ByteReader(golden(bytes, "ac02a100000000000000016ed00f01" + hex, at: place))
        #expect(try FactSet.Entry(from: &reader) == entry(content), sourceLocation: place)
    }

    private func decode(_ bytes: [UInt8]) throws -> RuleMessage { try RuleMessage(bytes) { _, _ in .zero } }

    @Test func `entries of alarms`() throws {
        let alarm = ActiveAlarm(
            key: key, source: source, isSilence: false, notifiers: [DutyID(3)], notifierNames: ["p"],
            message: NotificationMessage(alarm: "a"), demand: demand, clearCommand: ["d", "off"])
        try check(
            .alarm(alarm),
            """
            000200000000000000017301016f010164016d0175010162000103000000000000000101700101000161010164010162\
            01000173020164036f6666
            """)
        try check(.mark(AlarmMark(key: key, kind: .withheld)), "030200000000000000017301016f00")
        try check(.mark(AlarmMark(key: key, kind: .reminded)), "030200000000000000017301016f01")
        try check(.mark(AlarmMark(key: key, kind: .escalated)), "030200000000000000017301016f02")
        try check(.mark(AlarmMark(key: key, kind: .acknowledged)), "030200000000000000017301016f03")
        try check(.silence(pattern: "*", length: .seconds(3)), "04012af02e")
        try check(.event(AlarmEvent(state: "a", alarm: "b", series: "c", text: "d")), "050161016201630164")
        try check(.confirmed(FactSet.EntryID(clock: 4, origin: 5)), "0a040500000000000000")
    }

    @Test func `records that earlier versions must leave alone`() throws {
        try check(
            .record(RelayRecord(kind: .tripped, device: "d", board: nil, count: 2, detail: "x")),
            "0b09287472697070656429016401040a320a78010000")
        try check(
            .record(RelayRecord(kind: .address, device: "d", board: "b", detail: RelayAddress.line("x").text)),
            "0b092861646472657373290164010a620a300a6770696f2078010000")
    }

    @Test func `entries of notifications`() throws {
        var notification = SiteNotification(
            StoredNotification(notifier: DutyID(3), notifierName: "p", alarm: key, members: ["k": "v"]))
        try check(.notification(notification), "0103000000000000000170010200000000000000017301016f0100016b000176")
        try check(.sent(notification), "0203000000000000000170010200000000000000017301016f0100016b000176")
        notification.faults = [fault]
        try check(
            .notification(notification),
            "0d03000000000000000170010200000000000000017301016f0100016b00017601016301730101670174")
        try check(
            .sent(notification), "0e03000000000000000170010200000000000000017301016f0100016b00017601016301730101670174")
        try check(.fault(fault), "06016301730101670174")
        try check(.notifiedFault(fault, notifier: DutyID(3)), "070163017301016701740300000000000000")
    }

    @Test func `the numbers of common words`() throws {
        let members = [
            "alarm": "series", "state": "text", "severity": "value", "unit": "limit", "measured": "gateway",
            "site": "time", "id": "since", "active": "cleared", "info": "warning", "critical": "x",
        ]
        try check(
            StoredNotification(notifier: DutyID(3), notifierName: "p", members: members).deliveryRecord,
            "0203000000000000000170000a0f100102130001780d0e1112090a05060b0c03040708")
    }

    @Test func `each member of a notification has its field, and receivers get no notes`() {
        let received = [
            "alarm": "frost", "series": "air/t", "state": "active", "severity": "critical", "text": "farm: cold",
            "value": "1.5", "unit": "°C", "limit": "2", "measured": "2027-01-04T03:10:00.000Z",
            "since": "2027-01-04T03:11:00.000Z", "gateway": "north", "site": "farm", "time": "2027-01-04T03:12:00.125Z",
            "id": "1-2", "fallback_for": "phone", "later": "x",
        ]
        let notes = [
            "lasted": "60", "waited": "0", "still_wrong": "w", "guess": "true", "command_waits": "true",
            "cause": "limit", "flapping": "true", "acknowledged": "true", "gather": "5", "sensor": "Air", "others": "3",
        ]
        let members = received.merging(notes) { $1 }
        let notification = SiteNotification(
            StoredNotification(notifier: DutyID(3), notifierName: "p", members: members))
        #expect(notification.message.unknownMembers == ["later": "x"])
        #expect(notification.message.members == received)
        #expect(notification.stored.members == members.filter { $0.key != "command_waits" })
    }

    @Test func `a message that counts for a budget`() throws {
        try check(.budgetUse(notifier: DutyID(3)), "020300000000000000000000")
    }

    @Test func `entries of relays`() throws {
        try check(.release(demand), "08016401016201000173")
        try check(.override(demand, length: .seconds(3)), "09016401016201000173f02e")
        try check(.switched(demand, isRelease: true), "0f01640101620100017301")
        try check(
            .relay(RelayState(device: "d", wanted: true, reason: "r", reported: false, obstacle: "o")),
            "0c01640101010172010001016f")
        var phase = ControlPhase(control: "c", device: "d", board: "b", used: .seconds(3), hasOverrun: true)
        try check(.phase(phase), "0b0163016401016200f02e01")
        phase.state = .resting
        try check(.phase(phase), "0b0163016401016202f02e01")
        try check(
            .record(RelayRecord(kind: .started, device: "d", board: "b", delay: .seconds(3))),
            "0b09287374617274656429016401016201f02e00")
        let kinds: [RelayRecord.Kind] = [.stopped, .unproven, .replaced, .lastRun]
        #expect(kinds.map(\.rawValue) == ["(stopped)", "(unproven)", "(replaced)", "(last run)"])
    }

    @Test func `the saved state, and the message that contains it`() throws {
        var saved = SavedRules(totals: [(DutyID(6), EnergyTotal(imported: 1.5, exported: 2.5))])
        saved.facts.add(entry(.fault(fault)))
        var file = ByteReader(
            golden(
                saved.encoded,
                """
                0101ac02a10000000000000001ac02a100000000000000016ed00f010601630173010167017401060000000000000000\
                0000000000f83f0000000000000440
                """))
        #expect(try SavedRules(from: &file).encoded == saved.encoded)

        var reader = ByteReader(try bytes("0164016d0175010162c03e0101000000000000f83f01f02e"))
        let evidence = try EvidenceReport(from: &reader, offset: .zero)
        #expect(evidence.source == source)
        #expect(evidence.heardAt == .seconds(4))
        let state = RuleMessage.State(
            saved: saved, evidence: [(DutyID(7), [evidence])],
            interests: [
                .init(kind: .input, text: "i"), .init(kind: .values, text: "v"), .init(kind: .silence, text: "s"),
            ], clock: SiteClock.Offer(time: UnixTime(2000), isOwn: true), ages: [EntryAge(id: id, age: .seconds(5))])
        let header = golden(RuleMessage.header(.state, run: 8, now: .seconds(9)), "010800000000000000d08c01") + [1]
        let body = golden(
            state.encoded,
            saved.encoded.hexText + """
                010700000000000000010164016d0175010162c03e0101000000000000f83f01f02e0300016901017602017301a01f01\
                01ac02a100000000000000904e
                """)
        // The ages are optional. A message of e7e6341 ends before the interests.
        guard case .state(let whole, true, .seconds(9)) = try decode(header + body),
            case .state(let withoutAges, _, _) = try decode(header + body.dropLast(13)),
            case .state(let withoutInterests, _, _) = try decode(header + body.dropLast(27))
        else { throw FormatError.invalid("state") }
        #expect(whole.encoded == body)
        #expect(withoutAges.interests == state.interests)
        #expect(withoutInterests.saved.facts == saved.facts)
    }

    @Test func `each kind of message with readings, also with the duties that d6b6a650 sends`() throws {
        let sent = [
            Observation(source: source, value: .number(1.5), time: .seconds(1), kind: .sent),
            Observation(source: source, value: .flag(true), time: .seconds(2), kind: .held),
            Observation(source: source, value: .text("t"), time: .seconds(3), kind: .undated),
            Observation(source: source, value: .text("bad"), time: .seconds(4), kind: .ended),
            Observation(source: source, value: .flag(false), time: .seconds(5), kind: .repeated),
        ]
        let body = golden(
            RuleMessage.body(of: sent[...]),
            """
            050164016d017501016200000000000000f83fd00f000164016d01750101620101a01f000164016d0175010162020174\
            f02e000164016d01750101620203626164c03e000164016d01750101620100904e000001020304
            """)
        let withDuties = body.replacing([0xD0, 0x0F, 0], with: [0xD0, 0x0F, 1, 7, 0, 0, 0, 0, 0, 0, 0])
        func header(_ kind: RuleMessage.Kind, _ hex: String) -> [UInt8] {
            golden(RuleMessage.header(kind, run: 8, now: .seconds(9)), hex + "0800000000000000d08c01")
        }
        guard case .readings(let readings) = try decode(header(.readings, "00") + body),
            case .currentValues(let values) = try decode(header(.currentValues, "02") + body),
            case .doubts(let doubts) = try decode(header(.doubts, "03") + body),
            case .guessedSleeps(let sleeps) = try decode(header(.guessedSleeps, "04") + body),
            case .readings(let released) = try decode(header(.readings, "00") + withDuties)
        else { throw FormatError.invalid("kind") }
        for received in [readings, values, doubts, sleeps, released] {
            #expect(RuleMessage.body(of: received[...]) == body)
        }
    }

    @Test func `values within a deadband, returns and history`() throws {
        var confirmation = Observation(source: source, value: .flag(true), time: .seconds(2), kind: .repeated)
        confirmation.actual = 1.5
        let body = golden(
            RuleMessage.body(of: [confirmation]), "010164016d01750101620101a01f000401000000000000f83f")
        guard case .returns(let returns) = try decode(bytes("060800000000000000d08c01") + body),
            case .history(let history) = try decode(bytes("070800000000000000d08c01") + body.dropLast(9))
        else { throw FormatError.invalid("kind") }
        #expect((returns + history).map(\.actual) == [1.5, nil])
    }

    @Test func `saved timers, and the holds of 4a705dfb`() throws {
        let timer = SavedTimer(duty: DutyID(2), subject: "s", elapsed: .seconds(3), savedAt: UnixTime(1000))
        let list = "0102000000000000000173f02ed00f"
        var encoded: [UInt8] = []
        let all = SavedTimers(holds: [timer], silences: [timer], outdatedValues: [timer])
        all.write(to: &encoded)
        var (whole, holds) = (ByteReader(golden(encoded, list + list + list)), ByteReader(try bytes(list)))
        #expect(try SavedTimers(from: &whole).isSame(as: all))
        #expect(try SavedTimers(from: &holds).isSame(as: SavedTimers(holds: [timer])))
    }

    @Test func `a failure that is only estimated`() throws {
        var estimated = fault
        estimated.failure = EquipmentFailure(kind: .silent, name: "d/m", initialDuration: .zero, isEstimate: true)
        try check(.fault(estimated), "06016301730113670a73696c656e740a642f6d0a0a300a300a320174")
    }

    @Test func `an adjusted control`() throws {
        let json = """
            {"limits":{"on_below":9},"schedule":[],"file":{"limits":{"on_below":4},"schedule":[]},\
            "by":null,"t":1798682221041}
            """
        let adjustment = try #require(Adjustment(json: json))
        #expect(adjustment.values.limits == ["on_below": 9])
        #expect(adjustment.json == json)
    }

    @Test func `an alarm that was made in the web UI`() {
        let json = """
            {"limits":{"below":15},"schedule":[],"file":{"limits":{},"schedule":[]},"by":"Anna","t":1000,\
            "alarm":{"series":"tank/level","notify":"phone","hold_s":30,"severity":"warning"}}
            """
        let alarm = Adjustment.NewAlarm(series: "tank/level", notifier: "phone", hold: .seconds(30), severity: .warning)
        let adjustment = Adjustment(alarm, limits: ["below": 15], by: "Anna", at: UnixTime(1000))
        #expect(adjustment.json == json)
        #expect(Adjustment(json: json) == adjustment)
    }

    @Test func `the deaf times at the end of a state`() throws {
        let hex = "0164016d0175010162c03e0101000000000000f83f01f02e"
        var reader = ByteReader(try bytes(hex))
        let evidence = try EvidenceReport(from: &reader, offset: .zero)
        var deaf = evidence
        deaf.deafTime = .seconds(5)
        let state = RuleMessage.State(saved: SavedRules(), evidence: [(DutyID(7), [evidence]), (DutyID(8), [deaf])])
        let body = golden(state.encoded, "0100000002070000000000000001\(hex)080000000000000001\(hex)0000000200904e")
        let header = try bytes("010800000000000000d08c0100")
        guard case .state(let whole, _, _) = try decode(header + body),
            case .state(let withoutTimes, _, _) = try decode(header + body.dropLast(4))
        else { throw FormatError.invalid("state") }
        #expect(whole.evidence.flatMap(\.evidence).map(\.deafTime) == [.zero, .seconds(5)])
        #expect(withoutTimes.evidence.flatMap(\.evidence).map(\.deafTime) == [.zero, .zero])
    }

    @Test func `the members of an unconfirmed message`() {
        var rules = LoneRules()
        let phone = LoneRules.duty("phone")
        let delivery = Delivery(
            ids: [], message: NotificationMessage(text: "t", id: "i"), isCritical: false, alarms: [], faults: [])
        // The second answer reads the record of the first one.
        rules.step(.responded(delivery, notifier: phone, .unknown(signatures: [35, 36])))
        rules.step(.responded(delivery, notifier: phone, .unknown(signatures: [300])))
        let members = ["?id": "i", "?text": "t", "order": "1", "attempts": "2", "signatures": "z 10 8c"]
        let records = rules.machine.facts.index.unconfirmed
        #expect(records.map(\.content.stored.members) == [members])
        #expect(
            records.map(\.entry.content) == [
                StoredNotification(notifier: phone, notifierName: "phone", members: members).deliveryRecord
            ])
    }
}

/// Expects that `bytes` equal `hex`, and returns them for decoding.
@discardableResult
private func golden(_ bytes: [UInt8], _ hex: String, at place: SourceLocation = #_sourceLocation) -> [UInt8] {
    #expect(bytes.hexText == hex, sourceLocation: place)
    return bytes
}

private func bytes(_ hex: String) throws -> [UInt8] { try #require([UInt8](hexText: hex)) }
