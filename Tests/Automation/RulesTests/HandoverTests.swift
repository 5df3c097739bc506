import Duties
import Model
import Testing

@testable import Rules

/// A running relay does not flicker when its gateway or its broker changes.
@Suite struct HandoverTests {
    /// A relay that a peer has had running, at the gateway that takes it over.
    private struct Successor {
        var drive = RelayDrive()
        var known: RelayKnowledge
        var now = Duration.zero

        init(canBeAsked: Bool = true, timer: Duration? = nil) {
            var relay = Relay("pump", isShared: true, safeLevel: false, timeout: .seconds(5))
            relay.canBeAsked = canBeAsked
            relay.protections.deadManTimer = timer
            known = RelayKnowledge(relay, last: nil, now: now)
            receive(.notReadyReason(nil))
            receive(.state(isOn: true))
            let state = RelayState(device: "pump", wanted: true, reason: nil, reported: true, obstacle: nil)
            _ = drive.leaveToPeer([state], known)
        }

        mutating func receive(_ news: RelayReport) {
            drive.receive(news, &known, now: now)
            known.receive(news, now: now)
        }

        /// Returns the messages to the relay within so many seconds.
        mutating func want(_ isOn: Bool, for seconds: Int = 1, hasNetwork: Bool = false) -> [String] {
            let decision = RelayDecision(isOn: isOn, cause: .override)
            return (0..<seconds).flatMap { _ in
                now += .seconds(1)
                let goal = RelayDrive.Goal(decision: decision, gate: .open, override: nil)
                return drive.pursue(goal, &known, run: 1, hasNetwork: hasNetwork, now: now).compactMap { action in
                    switch action {
                    case .ask: "ask"
                    case .send(let isOn): isOn ? "on" : "off"
                    case .audit, .confirm: nil
                    }
                }
            }
        }
    }

    @Test(arguments: [(true, []), (false, ["on"])] as [(Bool, [String])])
    func `a successor only asks, and sends on if the relay answers off`(answer: Bool, messages: [String]) {
        var successor = Successor()
        #expect(Set(successor.want(true, for: 60)) == ["ask"] && !successor.drive.mayRenewTimer)
        successor.receive(.state(isOn: answer))
        #expect(successor.want(true, for: 3) == messages && successor.drive.mayRenewTimer)
    }

    @Test func `a stop does not wait for the answer`() {
        var successor = Successor()
        #expect(successor.want(true) + successor.want(false) == ["ask", "off"])
    }

    @Test func `a relay that cannot be asked gets its state at once`() {
        var successor = Successor(canBeAsked: false)
        #expect(successor.want(true) == ["on"])
    }

    @Test func `a relay that ignores the question gets its state while the network works`() {
        var successor = Successor()
        #expect(successor.want(true, for: 21, hasNetwork: true) == ["ask", "ask", "ask", "ask", "on"])
    }

    @Test func `such a relay gets it before its timer runs out`() {
        var successor = Successor(timer: .seconds(30))
        #expect(
            successor.want(true, for: 9, hasNetwork: true) == ["ask", "ask", "on"] && successor.drive.mayRenewTimer)
    }

    private func heating() -> LoneRules {
        var rules = LoneRules(controls: [LoneRules.thermostat])
        rules.wire(["heater": "plug"])
        rules.run(1, at: 10)
        return rules
    }

    private func interrupt(_ rules: inout LoneRules, will: (inout LoneRules) -> Void) {
        rules.relayAnswers = false
        rules.step(.relay("heater", .presenceChanged))
        will(&rules)
        rules.run(3)
        rules.relayAnswers = true
        rules.step(.inputs([.online(DeviceID("air"), rules.timestamp)]))
        rules.answer("heater", isOn: true)
        rules.run(5)
    }

    @Test func `a run outlasts several outages between two readings`() {
        var rules = heating()
        for _ in 0..<3 {
            interrupt(&rules) { $0.step(.inputs([.ended(ValueEnd(of: DeviceID("air"), at: $0.timestamp))])) }
        }
        rules.run(15)
        #expect(rules.switchings == ["1 heater on"])
        rules.step(.inputs([.ended(ValueEnd(of: DeviceID("air"), at: rules.timestamp))]))
        rules.run(1)
        #expect(!rules.isOn, "the sensor has left alone")
    }

    @Test func `a run outlasts an outage whose will a peer has got`() {
        var rules = heating()
        let reading = rules.reading(10)
        let last = Observation(source: SiteSeries(reading.series), value: reading.value, time: rules.now)
        rules.run(1)
        interrupt(&rules) { rules in
            var end = last
            end.kind = .ended
            end.time = rules.now
            let bytes = RuleMessage.header(.readings, run: 7, now: rules.now) + RuleMessage.body(of: [end])
            rules.step(.message(bytes, from: "south"))
        }
        rules.run(20)
        #expect(rules.isOn)
    }
}
