import Catalogue
import Model
import Rules
import Testing

/// What the phone of a person gets.
@Suite struct FaultTests {
    enum Breakage: CaseIterable {
        case null, rejected, unreadable, badQuality, text, offline
    }

    private static func frost(_ change: (inout AlarmRule) -> Void = { _ in }) -> AlarmRule {
        var rule = AlarmRule(name: "frost", series: "*/t")
        (rule.below, rule.notify) = (2, ["phone"])
        change(&rule)
        return rule
    }

    private func site(alarms: [AlarmRule] = [], controls: [ControlRule] = []) -> LoneRules {
        var site = LoneRules(alarms: alarms, controls: controls)
        site.reload { $0.notifiers[0].policy.readerZone = .utc }
        return site
    }

    /// The texts that arrive meanwhile, without sender and times.
    private func texts(_ site: inout LoneRules, for seconds: Int, _ values: KeyValuePairs<String, Double> = [:])
        -> [String]
    {
        (0..<seconds).flatMap { _ in
            site.run(1, values)
            return site.messages().compactMap { $0["text"]?.replacing(/^north: | \((since|from) .*?\)/, with: "") }
        }
    }

    private func breakProbe(_ breakage: Breakage, of name: String = "air", _ site: inout LoneRules) {
        site.run(1, [:])
        let device = DeviceID(name)
        let input: RuleInput =
            switch breakage {
            case .null: .ended(ValueEnd(of: device, metric: "t", at: site.timestamp))
            case .offline: .ended(ValueEnd(of: device, at: site.timestamp))
            case .rejected: .rejected(device, metric: "t", site.timestamp)
            case .unreadable: .rejected(device, metric: nil, site.timestamp)
            case .badQuality: .stored(site.reading(0, of: name, quality: .bad))
            case .text:
                .stored(
                    Reading(series: site.reading(0, of: name).series, timestamp: site.timestamp, value: .text("E07")))
            }
        site.step(.inputs([input]))
    }

    @Test(arguments: Breakage.allCases)
    func `a blind alarm is one fault until its probe has a value, also through a restart`(breakage: Breakage) {
        var site = site(alarms: [Self.frost()])
        site.run(5, ["air": 9])
        breakProbe(breakage, &site)
        let state = breakage == .offline ? "is silent" : "has no usable value"
        #expect(texts(&site, for: 100) == ["FAULT: sensor air/t \(state). The state of alarm frost is unknown"])
        site.restart()
        #expect(texts(&site, for: 200).isEmpty && site.conditions == ["alarm-unable"])
        #expect(texts(&site, for: 100, ["air": 9]).map { $0.hasPrefix("fault ended: sensor air/t") } == [true])
        #expect(site.conditions.isEmpty)
    }

    @Test func `silence, one bad reading of a slow probe, and a null that never was a number are no faults`() {
        var site = site(alarms: [Self.frost()])
        site.run(1, ["air": 9])
        breakProbe(.null, of: "plug", &site)
        #expect(texts(&site, for: 300).isEmpty)
        breakProbe(.null, &site)
        #expect(texts(&site, for: 300).isEmpty)
        site.run(1, ["air": 9])
        #expect(texts(&site, for: 1000).isEmpty)
    }

    /// Sends a value of `air/t` after each of these numbers of seconds.
    private func send(after gaps: [Int], to site: inout LoneRules, value: (Int) -> Double = { _ in 9 }) {
        for (index, gap) in gaps.enumerated() {
            site.run(gap)
            site.store(site.reading(value(index)))
        }
    }

    @Test func `a periodic value that stops is a fault after three intervals, also through a restart`() {
        var site = site(alarms: [Self.frost()])
        send(after: [1, 300, 301, 299, 300, 300], to: &site)
        #expect(texts(&site, for: 890, ["soil": 9]).isEmpty && site.conditions.isEmpty)
        #expect(
            texts(&site, for: 100, ["soil": 9]) == [
                "FAULT: sensor air/t is silent. The state of alarm frost is unknown. "
                    + "If such a pause is normal, set `silent` in alarm frost"
            ])
        site.restart()
        #expect(texts(&site, for: 200).isEmpty && site.conditions == ["alarm-unable"])
        #expect(texts(&site, for: 100, ["air": 9]) == ["fault ended: sensor air/t was silent"])
    }

    @Test(arguments: [false, true]) func `a noisy probe and a fast one with delays are periodic too`(isFast: Bool) {
        var site = site(alarms: [Self.frost()])
        if isFast {
            send(after: (0..<400).map { 1 + $0 % 2 }, to: &site)
        } else {
            send(after: Array(repeating: 60, count: 62), to: &site) { 9 + Double($0) / 1000 }
        }
        #expect(texts(&site, for: 900, ["soil": 9]).map { $0.hasPrefix("FAULT: sensor air/t is silent") } == [true])
    }

    @Test func `a survivor that has never heard a failed sensor keeps its fault until the repair`() {
        var site = site(alarms: [Self.frost()])
        site.reload { $0.isOfSite = { _ in true } }
        site.run(5, ["air": 9])
        breakProbe(.offline, &site)
        #expect(texts(&site, for: 100, ["soil": 9]).count == 1)
        site.becomeSurvivor()
        let death = [Condition(.peerMissing, "north", "gateway north is dead")]
        site.run(200, conditions: death)
        #expect(site.states() == ["active"] && site.conditions == ["alarm-unable"])
        site.run(100, at: 9, conditions: death)
        #expect(site.states() == ["cleared"])
        #expect(site.conditions.isEmpty)
    }

    enum Pause: CaseIterable {
        case afterChanges, afterEvents, afterBurst, asLongAsBefore, withinSilent, afterRenaming, withSleeps,
            withOnChange
    }

    @Test(arguments: Pause.allCases) func `a pause that may be normal is no fault`(pause: Pause) {
        var rule = AlarmRule(name: "frost", series: "air/*")
        rule.below = 2
        if pause == .withinSilent { rule.silence = .seconds(7200) }
        var site = site(alarms: [rule])
        let minutes = Array(repeating: 60, count: 15)
        switch pause {
        case .afterChanges: send(after: minutes, to: &site) { Double(9 + $0) }
        case .afterEvents: send(after: [10, 200, 30, 150, 60, 190, 20, 120], to: &site)
        case .afterBurst: send(after: Array(repeating: 2, count: 15), to: &site)
        case .asLongAsBefore: send(after: [1, 1000] + minutes, to: &site)
        case .withinSilent: send(after: minutes, to: &site)
        case .withSleeps, .withOnChange:
            site.declare(pause == .withSleeps ? .sleeps : .onChange)
            send(after: minutes, to: &site)
        case .afterRenaming:
            send(after: minutes, to: &site)
            site.run(60)
            site.store(
                Reading(
                    series: Series(device: DeviceID("air"), metric: "t-1"), timestamp: site.timestamp, value: .number(9)
                ))
        }
        #expect(texts(&site, for: 1000).isEmpty && site.conditions.isEmpty)
    }

    @Test func `a loss does not end with the gateway that has seen it, but after its day`() {
        var site = site()
        site.run(100, conditions: [Condition(.messagesLost, "site", "broker site: 3 messages were lost")])
        #expect(site.states() == ["active"])
        site.becomeSurvivor()
        #expect(texts(&site, for: 200).isEmpty)
        site.freeze(for: 86_400)
        site.run(200)
        #expect(site.states() == ["cleared"])
    }

    @Test func `each probe of a rule is an event, also one that has never worked`() {
        var site = site(alarms: [Self.frost()])
        for name in ["bed-1", "bed-2"] {
            breakProbe(.rejected, of: name, &site)
            #expect(
                texts(&site, for: 300, ["air": 9]) == [
                    "FAULT: sensor \(name)/t has no usable value. The state of alarm frost is unknown"
                ])
        }
    }

    @Test func `an alarm that gets only a word is a fault, also in the status`() {
        var site = site(alarms: [Self.frost()])
        site.store(Reading(series: site.reading(0).series, timestamp: site.timestamp, value: .text("off")))
        #expect(texts(&site, for: 100) == ["FAULT: alarm frost cannot decide: air/t has a word in place of a number"])
        #expect(site.conditions == ["alarm-unable"])
    }

    @Test func `a dead relay stays a fault without its control, until it has its safe state`() {
        var site = site(controls: [LoneRules.thermostat])
        site.deadRelays = ["heater"]
        #expect(texts(&site, for: 200, ["air": 10]).count == 1)
        site.reload { $0.controls = [] }
        #expect(texts(&site, for: 200).isEmpty && site.conditions == ["relay-not-following"])
        site.deadRelays = []
        #expect(texts(&site, for: 100) == ["fault ended: relay heater on north did not answer"])
    }

    @Test func `the death of a peer lasts until it is alive, also if its condition is missing for a while`() {
        var site = site()
        site.losePeer()
        site.run(100, conditions: [Condition(.peerMissing, "south", "gateway south is dead")])
        #expect(site.states() == ["active"])
        #expect(texts(&site, for: 200).isEmpty)
    }

    @Test func `a loose contact is one fault`() {
        var site = site(controls: [LoneRules.thermostat])
        var all: [String] = []
        for _ in 0..<10 {
            all += texts(&site, for: 30, ["air": 10])
            breakProbe(.null, &site)
            all += texts(&site, for: 30)
        }
        #expect(all == ["FAULT: sensor air/t keeps losing its value. That stops control heating"])
        #expect(texts(&site, for: 700, ["air": 10]) == ["fault ended: sensor air/t kept losing its value"])
    }

    @Test func `a silenced alarm reports its probe only afterwards`() {
        var site = site(alarms: [Self.frost()])
        site.order(.silence("frost", length: .seconds(300)))
        breakProbe(.rejected, &site)
        #expect(texts(&site, for: 290).isEmpty)
        #expect(texts(&site, for: 20).count == 1)
    }

    @Test(arguments: [40, 700]) func `a failed proof outlasts a restart, whenever its sensor reports`(pause: Int) throws
    {
        var protections = Protections()
        protections.proof = [try Comparison("flow/t > 5")]
        var site = LoneRules(controls: [LoneRules.thermostat], relays: ["heater": protections])
        site.answer("heater", isOn: false)
        site.run(200, ["air": 10, "flow": 0])
        site.restart()
        site.run(pause, ["air": 10])
        site.store(site.reading(0, of: "flow"))
        site.step(.tick)
        site.run(60, ["air": 10, "flow": 0])
        #expect(site.states() == ["active"])
    }

    @Test(arguments: [(0.0, ["37 ALARM frost: air/t is 0 °C, below 2"]), (9, [])] as [(Double, [String])])
    func `no alarm begins without a value, and that time counts if the next reading is beyond the limit`(
        next: Double, log: [String]
    ) {
        var site = site(alarms: [Self.frost { $0.hold = .seconds(20) }])
        site.run(5, ["air": 0])
        breakProbe(.offline, &site)
        site.run(30)
        site.run(30, ["air": next])
        #expect(site.log == log)
    }

    @Test(arguments: [(0, "20"), (700, "716")]) func `a hold continues with the first reading after a restart`(
        pause: Int, second: String
    ) {
        var site = site(alarms: [Self.frost { $0.hold = .seconds(19) }])
        site.run(15, ["air": 0])
        site.restart()
        site.run(pause)
        site.run(30, ["air": 0])
        #expect(site.log == ["\(second) ALARM frost: air/t is 0 °C, below 2"])
    }

    @Test func `the failure of another device pauses no hold`() {
        var site = site(
            alarms: [Self.frost { ($0.series, $0.hold) = (Glob("door/t"), .seconds(300)) }],
            controls: [LoneRules.thermostat])
        for value in [0.0, 9, 0, 9, 0] {
            site.run(10, ["air": 10])
            site.store(site.reading(value, of: "door"))
        }
        site.deadRelays = ["heater"]
        site.step(.relay("heater", .presenceChanged))
        #expect(
            texts(&site, for: 310, ["air": 10]) == [
                "FAULT: relay heater on north does not answer. That stops control heating",
                "ALARM frost: door/t is 0 °C, below 2",
            ])
        #expect(site.log == ["350 ALARM frost: door/t is 0 °C, below 2"])
    }

    @Test func `a sensor that has failed minutes before a peer does not make the survivor cut off`() {
        var site = site(alarms: [Self.frost { $0.hold = .seconds(360) }])
        site.reload { $0.isOfSite = { _ in true } }
        site.run(5, ["shed": 9])
        breakProbe(.offline, of: "shed", &site)
        site.store(site.reading(0, of: "door"))
        site.run(290, [:])
        site.losePeer()
        site.run(100, [:])
        #expect(site.log == ["366 ALARM frost: door/t is 0 °C, below 2"])
    }

    @Test func `a relay that returns stuck is announced again`() {
        var site = site(controls: [LoneRules.thermostat])
        site.run(5, ["air": 10])
        site.deadRelays = ["heater"]
        site.step(.relay("heater", .presenceChanged))
        #expect(texts(&site, for: 200, ["air": 25]).count == 1)
        (site.deadRelays, site.relayAnswers) = ([], false)
        let all = (0..<200).flatMap { _ in
            site.answer("heater", isOn: true)
            return texts(&site, for: 1, ["air": 25])
        }
        let stuck = "relay heater should be off, but it reports on"
        #expect(
            all == [
                "fault ended: relay heater on north did not answer. Still wrong: \(stuck)",
                "FAULT: \(stuck). That stops control heating",
            ])
    }

    @Test func `a device that fails after the message of an outage gets its own, and an end names it`() {
        var site = site(alarms: [Self.frost()])
        site.run(5, ["barn": 9, "shed": 9, "hut": 9])
        for name in ["barn", "shed"] { breakProbe(.offline, of: name, &site) }
        #expect(texts(&site, for: 100).map { $0.contains("2 devices are out of reach (barn and shed)") } == [true])
        breakProbe(.offline, of: "hut", &site)
        #expect(texts(&site, for: 100) == ["FAULT: sensor hut/t is silent. The state of alarm frost is unknown"])
        #expect(
            texts(&site, for: 700, ["barn": 9, "shed": 9]) == [
                "fault ended: 2 devices were out of reach (barn and shed). Still wrong: sensor hut/t is silent"
            ])
        #expect(texts(&site, for: 100, ["hut": 9]) == ["fault ended: sensor hut/t was silent"])
    }

    @Test func `slow sensors that return one after the other end in one message`() {
        var site = site(alarms: [Self.frost()])
        site.run(5, ["barn": 9, "shed": 9])
        breakProbe(.offline, of: "barn", &site)
        site.run(50, [:])
        breakProbe(.offline, of: "shed", &site)
        #expect(texts(&site, for: 200).count == 1)
        site.step(.inputs([.online(DeviceID("shed"), site.timestamp)]))
        #expect(texts(&site, for: 290, ["barn": 9]).isEmpty)
        #expect(texts(&site, for: 100, ["shed": 9]) == ["fault ended: 2 devices were out of reach (barn and shed)"])
    }

    @Test(arguments: [(false, 100), (true, 820)])
    func `an end waits long only for a sensor that is online, and has the time of the repair`(isOnline: Bool, wait: Int)
    {
        var site = site(alarms: [Self.frost()])
        site.run(5, ["barn": 9, "shed": 9])
        for name in ["barn", "shed"] { breakProbe(.offline, of: name, &site) }
        #expect(texts(&site, for: 200).count == 1)
        if isOnline { site.step(.inputs([.online(DeviceID("shed"), site.timestamp)])) }
        site.run(wait, ["barn": 9])
        #expect(
            site.messages().map { $0["text"] } == [
                "north: fault ended: sensor barn/t was silent (from 00:00 to 00:03). Still wrong: sensor shed/t is silent"
            ])
    }

    @Test func `a control that stops long after its broker was lost is announced`() {
        var control = LoneRules.thermostat
        control.maximumAge = .seconds(600)
        var site = site(controls: [control])
        site.run(5, ["air": 10])
        let all = (0..<700).flatMap { _ in
            site.run(
                1,
                conditions: [Condition(.brokerUnavailable, "local", "broker local is lost")])
            return site.messages().compactMap { $0["text"] }
        }
        #expect(all.count == 2 && all[1].contains("sensor air/t is silent. That stops control heating"))
    }

    @Test func `a sensor that is online again has time for its next value`() {
        var site = site(alarms: [Self.frost()])
        site.run(5, ["air": 9])
        breakProbe(.offline, &site)
        site.run(20, [:])
        site.step(.inputs([.online(DeviceID("air"), site.timestamp)]))
        #expect(texts(&site, for: 720).isEmpty)
        #expect(texts(&site, for: 100).count == 1)
    }

    @Test(arguments: [(Breakage.offline, 0), (.rejected, 1)]) func `with sleeps, only being offline is no fault`(
        breakage: Breakage, messages: Int
    ) {
        var site = site(alarms: [Self.frost()])
        site.declare(.sleeps)
        site.run(400, ["air": 9])
        breakProbe(breakage, &site)
        #expect(texts(&site, for: 1000).count == messages && site.conditions.count == messages)
    }

    @Test func `a sensor that goes offline again before its next value has failed at once`() {
        var site = site(alarms: [Self.frost()])
        site.run(5, ["air": 9])
        breakProbe(.offline, &site)
        site.step(.inputs([.online(DeviceID("air"), site.timestamp)]))
        #expect(texts(&site, for: 100).isEmpty)
        breakProbe(.offline, &site)
        #expect(texts(&site, for: 70).count == 1)
    }

    @Test(arguments: [("*/battery", 0), ("porch/battery", 1)])
    func `a battery level gets an estimate only from an alarm that names it`(series: String, messages: Int) {
        var rule = AlarmRule(name: "low", series: series)
        rule.below = 15
        var site = site(alarms: [rule])
        for _ in 0..<7 {
            site.run(60)
            site.store(
                Reading(
                    series: Series(device: DeviceID("porch"), metric: "battery"), timestamp: site.timestamp,
                    value: .number(90))
            )
        }
        #expect(texts(&site, for: 1000).count == messages)
    }

    @Test(arguments: [ConditionKind.bridgeOffline, .brokerUnavailable])
    func `the sensors behind a dead bridge or broker add no estimates`(kind: ConditionKind) {
        var site = site(alarms: [Self.frost()])
        site.reload { ($0.bridge, $0.route) = ({ _ in "z" }, { _ in .broker("z") }) }
        send(after: Array(repeating: 60, count: 8), to: &site)
        site.run(2000, conditions: [Condition(kind, "z", "it is gone")])
        #expect(site.messages().map { $0["series"] } == ["\(kind.code) z"])
        #expect(texts(&site, for: 620).count == 1)
        #expect(texts(&site, for: 200).map { $0.hasPrefix("FAULT: sensor air/t is silent") } == [true])
    }

    @Test func `hundreds of standing faults hide no further one`() {
        var site = site(alarms: [
            Self.frost { $0.series = Glob("bed-*/t") }, Self.frost { ($0.name, $0.series) = ("cold", Glob("air/t")) },
        ])
        for bed in 0..<300 { site.step(.inputs([.rejected(DeviceID("bed-\(bed)"), metric: "t", site.timestamp)])) }
        let others = (0..<40).map { Condition(.loopFailed, "loop-\($0)", "loop \($0) has failed") }
        func run() -> [String] {
            for _ in 0..<32 {
                site.freeze(for: 2)
                site.run(1, conditions: others)
            }
            return site.messages().compactMap { $0["text"] }
        }
        _ = run()
        #expect(site.conditions.contains("notifications-lost"))
        site.step(.inputs([.rejected(DeviceID("air"), metric: "t", site.timestamp)]))
        #expect(run().map { $0.contains("sensor air/t has no usable value") } == [true])
    }

    @Test(arguments: [ConditionKind.configurationRefused, .subscriptionRefused, .notificationsLost])
    func `a refusal or a loss is notified, without the text of the file`(kind: ConditionKind) {
        var site = site()
        var condition = Condition(kind, "", "an error")
        condition.ownerText = "an error with the secret"
        site.run(100, conditions: [condition])
        #expect(site.messages().map { $0["text"]?.contains("secret") } == [false])
    }

    @Test func `a replaced probe costs one message`() {
        var site = site()
        site.run(900, conditions: [Condition(.probeReplaced, "air", "device air: the new probe replaces the old")])
        site.run(900, conditions: [])
        #expect(site.messages().map { $0["state"] } == ["active"])
    }

    @Test func `the reminders of silent sensors share a message`() {
        var site = site(alarms: [Self.frost { ($0.silence, $0.repeatInterval) = (.seconds(120), .seconds(120)) }])
        for name in ["a", "b", "c"] {
            site.store(site.reading(9, of: name))
            site.run(20)
        }
        let reminder = "ALARM frost: a/t, b/t and c/t are silent (still active and not acknowledged)"
        #expect(
            texts(&site, for: 450) == ["ALARM frost: a/t, b/t and c/t are silent"]
                + Array(repeating: reminder, count: 3))
    }

    @Test func `an active alarm reaches an added notifier, and goes on under a new name`() {
        var rule = Self.frost { $0.hold = .seconds(20) }
        var site = site(alarms: [rule])
        #expect(texts(&site, for: 30, ["air": 0]).count == 1)
        rule.notify.append("boss")
        site.reload { $0.alarms = [RuleSet.Alarm(rule, duty: LoneRules.duty("frost"))] }
        #expect(texts(&site, for: 30, ["air": 0]).isEmpty && site.states("boss") == ["active"])
        rule.name = "cold"
        site.offer(["cold", "phone", "boss"])
        site.reload { $0.alarms = [RuleSet.Alarm(rule, duty: LoneRules.duty("cold"))] }
        #expect(
            texts(&site, for: 5) == [
                "ALARM cold: air/t is 0 °C, below 2", "cleared frost: air/t is now watched by the alarm cold",
            ])
    }

    @Test(arguments: [0, 20]) func `a reading from before an unknown when raises no alarm after it`(hold: Int) throws {
        let when = try Comparison("pump/t == off")
        var site = site(alarms: [Self.frost { ($0.series, $0.when, $0.hold) = (Glob("air/t"), [when], .seconds(hold)) }]
        )
        site.run(5, ["air": 0, "pump": 1])
        breakProbe(.offline, of: "pump", &site)
        site.run(200)
        site.run(10, ["pump": 0])
        site.run(30, ["pump": 0, "air": 9])
        #expect(site.log.isEmpty)
    }

    @Test func `an outage is one message, hides no frost, and its end names what stays broken`() {
        var site = site(alarms: [Self.frost()], controls: [LoneRules.thermostat])
        site.run(100, ["air": 19, "bed": 9])
        site.deadRelays = ["heater"]
        site.step(.relay("heater", .presenceChanged))
        #expect(
            texts(&site, for: 300) == [
                "FAULT: 2 devices are out of reach (heater and air): their network or power may be down. That stops control heating"
            ])
        let groups = site.machine.diagnosis(at: site.timestamp).explained(
            site.machine.conditions, wall: site.timestamp.wall
        )
        .groups
        #expect(groups.map { $0.consequences.map(\.code) } == [["relay-not-following", "control-unable"]])
        #expect(texts(&site, for: 1, ["wired": 0]) == ["ALARM frost: wired/t is 0 °C, below 2"])
        site.deadRelays = []
        #expect(
            texts(&site, for: 300, ["bed": 9]) == [
                "fault ended: relay heater on north did not answer. Still wrong: sensor air/t is silent"
            ])
    }

    @Test(arguments: [false, true])
    func `an outage is notified once, although it absorbs a fault whose end still waits`(isForPerson: Bool) {
        var site = LoneRules(alarms: [Self.frost()], controls: [LoneRules.thermostat])
        site.reload { $0.notifiers[0].policy.readerZone = isForPerson ? .utc : nil }
        site.run(100, ["air": 19, "bed": 9])
        site.run(200, ["bed": 9])
        site.run(100, ["air": 19, "bed": 9])
        breakProbe(.offline, of: "bed", &site)
        site.deadRelays = ["heater"]
        site.step(.relay("heater", .presenceChanged))
        site.run(60, ["air": 19])
        site.run(200, [:])
        let messages = texts(&site, for: 100)
        #expect(messages.count { $0.contains("are out of reach") } == 1, "\(messages)")
    }

    @Test func `a stuck relay is not repaired by the end of its demand`() {
        var site = site(controls: [LoneRules.thermostat])
        site.relayAnswers = false
        for value in [10.0, 25] {
            for _ in 0..<120 {
                site.run(1, ["air": value])
                site.answer("heater", isOn: false)
            }
        }
        #expect(site.states() == ["active"] && site.conditions == ["relay-not-following"])
        site.relayAnswers = true
        #expect(texts(&site, for: 30, ["air": 10]) == ["fault ended: relay heater on north did not switch on"])
    }

    @Test func `a fault ends with the last rule that needs its sensor`() {
        var site = site(controls: [LoneRules.thermostat])
        #expect(texts(&site, for: 200).count == 1)
        site.reload { $0.controls = [] }
        #expect(
            texts(&site, for: 100) == [
                "fault ended: sensor air/t is no longer in use"
            ])
        #expect(site.conditions.isEmpty)
    }

    @Test func `an outage that is over takes one sentence`() {
        var site = site(controls: [LoneRules.thermostat])
        site.run(60, ["air": 19])
        site.run(300, [:])
        site.run(1, ["air": 19])
        #expect(site.messages().isEmpty)
        site.run(20, ["air": 19])
        #expect(
            site.messages().map { $0["text"] } == ["north: fault ended: sensor air/t was silent (from 00:01 to 00:06)"])
    }

    @Test func `people get the silences of one event together, and programs each`() {
        var site = site(alarms: [Self.frost { ($0.silence, $0.notify) = (.seconds(120), ["phone", "boss"]) }])
        site.run(1, ["a": 9])
        site.run(20)
        site.run(1, ["b": 9])
        #expect(texts(&site, for: 200) == ["ALARM frost: a/t and b/t are silent"])
        #expect(texts(&site, for: 20, ["a": 9]).isEmpty)
        #expect(texts(&site, for: 1, ["a": 9, "b": 9]) == ["cleared frost: a/t and b/t send again"])
        #expect(site.states("boss").count == 4)
    }

    @Test func `the cause leads the conditions`() {
        let site = site()
        let kinds: [ConditionKind] = [
            .brokerUnavailable, .commandsUnavailable, .restartNeeded, .siteAddressUnheld, .siteAddressUnguarded,
        ]
        let all = site.machine.diagnosis(at: site.timestamp).explained(
            kinds.map { Condition($0, "", $0.code) }, wall: site.timestamp.wall)
        #expect(
            all.groups.map(\.cause.text) == ["site-address-unguarded", "restart-needed"] && all.count == kinds.count)
    }
}
