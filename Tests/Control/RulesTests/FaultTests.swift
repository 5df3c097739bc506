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
            case .null: .ended(ValueEnd(of: device, metric: "t", at: site.stamp))
            case .offline: .ended(ValueEnd(of: device, at: site.stamp))
            case .rejected: .rejected(device, metric: "t", site.stamp)
            case .unreadable: .rejected(device, metric: nil, site.stamp)
            case .badQuality: .stored(site.reading(0, of: name, quality: .bad))
            case .text:
                .stored(Reading(series: site.reading(0, of: name).series, stamp: site.stamp, value: .text("E07")))
            }
        site.step(.inputs([input]))
    }

    @Test(arguments: Breakage.allCases)
    func `a blind alarm is one fault until its probe has a value, also through a restart`(breakage: Breakage) {
        var site = site(alarms: [Self.frost()])
        site.run(5, ["air": 9])
        breakProbe(breakage, &site)
        let state = breakage == .offline ? "is silent" : "has no usable value"
        #expect(texts(&site, for: 100) == ["FAULT: sensor air/t \(state). That stops alarm frost"])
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
        #expect(texts(&site, for: 100, ["soil": 9]) == ["FAULT: sensor air/t is silent. That stops alarm frost"])
        site.restart()
        #expect(texts(&site, for: 200).isEmpty && site.conditions == ["alarm-unable"])
        #expect(texts(&site, for: 100, ["air": 9]) == ["fault ended: sensor air/t was silent"])
    }

    enum Pause: CaseIterable {
        case afterChanges, afterEvents, afterBurst, asLongAsBefore, withinSilent, afterRenaming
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
        case .afterRenaming:
            send(after: minutes, to: &site)
            site.run(60)
            site.store(
                Reading(series: Series(device: DeviceID("air"), metric: "t-1"), stamp: site.stamp, value: .number(9)))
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
                    "FAULT: sensor \(name)/t has no usable value. That stops alarm frost"
                ])
        }
    }

    @Test func `an alarm that gets only a word is a fault, also in the status`() {
        var site = site(alarms: [Self.frost()])
        site.store(Reading(series: site.reading(0).series, stamp: site.stamp, value: .text("off")))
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

    @Test func `a time without a value does not count towards hold`() {
        var site = site(alarms: [Self.frost { $0.hold = .seconds(20) }])
        site.run(5, ["air": 0])
        breakProbe(.offline, &site)
        site.run(30)
        site.run(30, ["air": 0])
        #expect(site.log == ["52 ALARM frost: air/t is 0 °C, below 2"])
    }

    @Test(arguments: [(0, "21"), (700, "735")]) func `a restart keeps the hold, unless the next reading is late`(
        pause: Int, second: String
    ) {
        var site = site(alarms: [Self.frost { $0.hold = .seconds(19) }])
        site.run(15, ["air": 0])
        site.restart()
        site.run(pause)
        site.run(30, ["air": 0])
        #expect(site.log == ["\(second) ALARM frost: air/t is 0 °C, below 2"])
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

    @Test func `an outage absorbs its consequences, but no frost, and names what stays broken`() {
        var site = site(alarms: [Self.frost()], controls: [LoneRules.thermostat])
        site.run(100, ["air": 19, "bed": 9])
        site.deadRelays = ["heater"]
        site.step(.relay("heater", .presenceChanged))
        #expect(
            texts(&site, for: 300) == [
                "FAULT: 3 devices are out of reach (heater, air and bed): their network or power may be down. That stops control heating"
            ])
        let groups = site.machine.diagnosis(at: site.stamp).explained(site.machine.conditions, wall: site.stamp.wall)
            .groups
        #expect(groups.map { $0.consequences.map(\.code) } == [["relay-not-following", "control-unable"]])
        #expect(texts(&site, for: 1, ["wired": 0]) == ["ALARM frost: wired/t is 0 °C, below 2"])
        site.deadRelays = []
        #expect(
            texts(&site, for: 300, ["bed": 9]) == [
                "FAULT: sensor air/t is silent. That stops control heating; fault ended: relay heater on north did not answer"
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
        let all = site.machine.diagnosis(at: site.stamp).explained(
            kinds.map { Condition($0, "", $0.code) }, wall: site.stamp.wall)
        #expect(
            all.groups.map(\.cause.text) == ["site-address-unguarded", "restart-needed"] && all.count == kinds.count)
    }
}
