import Model
import Rules
import Testing

/// Edits, restarts and outages respect running equipment. The control wants its relay while `air/t` is 10.
@Suite struct EditTests {
    private func heating(requires: String? = nil) throws -> LoneRules {
        var protections = Protections()
        protections.requirements = try [requires].compactMap(\.self).map { try Comparison($0) }
        var rules = LoneRules(controls: [LoneRules.thermostat], relays: ["heater": protections])
        rules.wire(["heater": "one"])
        rules.answersQuestions = true
        rules.run(10, ["air": 10, "well": 30])
        rules.ring.latest = [rules.reading(19), rules.reading(30, of: "well")].map {
            RingSnapshot.Entry(
                SiteSeries($0.series), $0.value, quality: .good, time: $0.timestamp.wall)
        }
        return rules
    }

    // MARK: Names

    @Test(arguments: [false, true]) func `an override follows its relay when two exchange their names`(restarts: Bool) {
        var rules = LoneRules()
        rules.wire(["a": "one", "b": "two"])
        rules.order(.override(device: "a", isOn: false, length: .seconds(100)))
        rules.run(50)
        rules.wire(["b": "one", "a": "two"], restarts: restarts)
        rules.order(.override(device: "a", isOn: false, length: .seconds(100)))
        rules.run(1)
        rules.wire(["c": "one", "a": "two"], restarts: restarts)
        #expect(rules.machine.overrides.map { "\($0.device) \($0.until.rawValue)" } == ["c 100000", "a 150000"])
    }

    @Test(arguments: [false, true]) func `a trip follows its relay`(restarts: Bool) throws {
        var rules = try heating()
        rules.step(.relay("heater", .tripped("overtemp")))
        rules.wire(["stove": "one"], controls: [LoneRules.thermostat(for: ["stove"])], restarts: restarts)
        rules.run(100, at: 10)
        rules.order(.reset(device: "stove"))
        #expect(rules.switchings == ["1 heater on", "10 heater off", "110 stove on"])
    }

    @Test(arguments: [false, true]) func `renaming a tripped relay gives no all-clear`(restarts: Bool) throws {
        var rules = try heating()
        rules.step(.relay("heater", .tripped("overtemp")))
        rules.answer("heater", isOn: false)
        rules.run(100, at: 10)
        #expect(rules.states() == ["active"])
        rules.wire(["stove": "one"], controls: [LoneRules.thermostat(for: ["stove"])], restarts: restarts)
        rules.run(300, at: 10)
        let texts = rules.messages().compactMap { $0["text"] }
        let end = try #require(texts.first { $0.contains("fault ended") })
        #expect(end.contains("relay heater is no longer in use"), "\(texts)")
        #expect(end.contains("Still wrong: relay stove has tripped"), "\(texts)")
    }

    @Test func `a renamed control continues its run, within one max_on`() throws {
        var rules = try heating()
        var renamed = LoneRules.thermostat(for: ["heater"], named: "warming")
        renamed.longestRun = .seconds(50)
        renamed.rest = .seconds(500)
        rules.run(1, at: 19)
        rules.reload { $0.controls = [renamed] }
        rules.run(60, at: 19)
        #expect(rules.switchings == ["1 heater on", "51 heater off"])
    }

    @Test(arguments: [(30, ["1 heater on"]), (70, ["1 heater on", "71 heater off"])])
    func `a run waits for a renamed sensor until max_age`(seconds: Int, switchings: [String]) throws {
        var rules = try heating(requires: "well/t > 20")
        let requirement = try Comparison("spring/t > 20")
        rules.reload { set in
            set.controls[0].series = "room/t"
            set.relays[0].protections.requirements = [requirement]
        }
        rules.run(seconds)
        #expect(rules.switchings == switchings)
    }

    @Test(arguments: [nil, Duration.seconds(3600)])
    func `the timer from before an edit does not run out`(timer: Duration?) throws {
        var rules = try heating()
        rules.reload { $0.relays[0].protections.deadManTimer = .seconds(40) }
        rules.reload { $0.relays[0].protections.deadManTimer = timer }
        rules.run(100, at: 10)
        #expect(rules.renewals == [11, 21, 31, 41])
    }

    @Test func `a run does not pass to another control when two relays exchange their hardware`() throws {
        var rules = try heating()
        var other = LoneRules.thermostat(for: ["fan"], named: "other")
        other.series = "soil/t"
        rules.wire(["heater": "one", "fan": "two"], controls: [LoneRules.thermostat, other])
        rules.run(5, ["air": 10, "soil": 19])
        rules.levels = ["fan": true]
        rules.wire(["heater": "two", "fan": "one"])
        #expect(rules.levels == ["heater": true, "fan": false])
    }

    @Test func `a run goes on when its max_on is raised during the rest`() throws {
        var rules = try heating()
        for seconds in [20, 50] {
            rules.reload { set in
                set.controls[0].longestRun = .seconds(seconds)
                set.controls[0].rest = .seconds(1000)
            }
            rules.run(60, at: 10)
        }
        #expect(rules.switchings == ["1 heater on", "21 heater off", "70 heater on", "100 heater off"])
    }

    // MARK: Removals

    @Test func `a removed relay gets its safe state first, and its override is named`() throws {
        var rules = try heating()
        rules.order(.override(device: "heater", isOn: true, length: .seconds(1000)))
        #expect(
            rules.machine.losses(under: RuleSet()) == [
                "relay heater gets its safe state before it is removed", "the override of heater ends with its device",
            ])
        rules.wire([:], controls: [])
        rules.run(100)
        #expect(rules.switchings == ["1 heater on", "10 heater off"] && rules.conditions.isEmpty)
    }

    @Test(arguments: [false, true]) func `a removed relay that could not be stopped is a fault`(restarts: Bool) throws {
        var rules = try heating()
        rules.deadRelays = ["heater"]
        rules.wire([:], controls: [], restarts: restarts)
        rules.run(100)
        #expect(
            rules.machine.conditions.map(\.text) == [
                "relay heater was removed, and may still be on: switch it off at the device"
            ])
        rules.wire(["heater": "one"])
        rules.run(1)
        #expect(rules.conditions.isEmpty)
    }

    @Test func `a removed alarm leaves the safe state, also without a clear_command`() {
        var frost = LoneRules.frost
        frost.clearCommand = []
        var rules = LoneRules(alarms: [frost])
        rules.run(5, at: 0)
        rules.offer([], relays: ["heater"])
        rules.reload { $0.alarms = [] }
        rules.run(70)
        #expect(rules.sent == [true, false])
    }

    // MARK: Restarts and outages

    @Test(arguments: [nil, "well/t > 20"])
    func `after a restart, stored values keep a relay on until max_age`(requires: String?) throws {
        var rules = try heating(requires: requires)
        rules.cutPower(for: 5)
        rules.run(100)
        #expect(rules.switchings == ["1 heater on", "71 heater off"])
    }

    @Test func `a run continues when its board becomes a site`() throws {
        var rules = try heating()
        rules.shareRelays()
        rules.run(100)
        #expect(rules.switchings == ["1 heater on", "71 heater off"])
    }

    @Test func `a wired sensor stays one series when its running board becomes a site`() throws {
        var rules = try heating()
        rules.ring.latest = []
        rules.reload { set in
            set.isSite = false
            set.isOfSite = { $0.rawValue != "air" }
            set.exists = { _ in true }
        }
        rules.shareRelays(restarts: false)
        rules.run(30, at: 10)
        #expect(rules.switchings == ["1 heater on"])
    }

    @Test func `a trip holds when its board becomes a site`() throws {
        var rules = try heating()
        rules.step(.relay("heater", .tripped("overtemp")))
        rules.shareRelays()
        rules.run(100, at: 10)
        #expect(rules.switchings == ["1 heater on", "10 heater off"])
    }

    @Test func `recent stored values start a relay only after the wait`() throws {
        var rules = try heating(requires: "well/t > 20")
        rules.levels["heater"] = false
        rules.cutPower(for: 5)
        rules.run(20)
        #expect(rules.switchings == ["1 heater on", "30 heater on"])
    }

    @Test func `a restart does not start an idle relay whose safe state is on`() throws {
        var rules = try heating()
        rules.run(1, at: 30)
        rules.reload { $0.controls[0].safeLevel = true }
        rules.restart()
        rules.run(100)
        #expect(rules.switchings == ["1 heater on", "11 heater off", "71 heater on"])
    }

    @Test func `a stored value of unknown age keeps a relay on only for the wait`() throws {
        var rules = try heating()
        rules.isClockTrusted = false
        rules.cutPower(for: 5)
        rules.answer("heater", isOn: true)
        rules.run(20)
        #expect(rules.switchings == ["1 heater on", "30 heater off"])
    }

    @Test func `a dry reading from the broker's queue outranks the stored one`() throws {
        var rules = try heating(requires: "well/t > 20")
        rules.cutPower(for: 5)
        rules.store(rules.reading(10, of: "well", quality: .stale))
        #expect(rules.switchings == ["1 heater on", "15 heater off"])
    }

    @Test(arguments: [(nil, true, true), (nil, false, false), ("t", true, false)] as [(String?, Bool, Bool)])
    func `only a sensor that went offline together with the relay keeps it on`(
        metric: String?, isOutage: Bool, staysOn: Bool
    ) throws {
        var rules = try heating()
        if isOutage { rules.deadRelays = ["heater"] }
        rules.step(.inputs([.ended(ValueEnd(of: DeviceID("air"), metric: metric, at: rules.timestamp))]))
        rules.step(.relay("heater", .presenceChanged))
        rules.run(30)
        rules.deadRelays = []
        rules.step(.relay("heater", .presenceChanged))
        rules.run(10)
        #expect(rules.levels["heater"] == staysOn)
    }
}
