import Firmware
import Model
import Rules

/// One history of a case.
final class CaseRun {
    /// Something that the owner would find wrong.
    struct Finding: CustomStringConvertible {
        /// That of its step.
        let line: Int
        let text: String

        var description: String { "line \(line): \(text)" }
    }

    private static let tolerance: Duration = .seconds(2)
    /// Steps lie between the seconds at which devices and gateways look around.
    private static let offset: Duration = .milliseconds(500)

    let stage: any Stage
    private(set) var findings: [Finding] = []
    private let story: Case
    private let appliances: [Appliance]
    /// The number of notifications that steps have checked.
    private var checkedMessages: Int = 0
    private var hasLostBoard: Bool = false

    /// Plans the steps on the stage's timeline.
    init(_ story: Case, on stage: any Stage) {
        (self.story, self.stage) = (story, stage)
        appliances = Appliance.install(story.equipment, on: stage)
        for (place, step) in story.steps.enumerated() {
            switch step.content {
            case .action(let action):
                // Two messages of one sender seldom have the same millisecond.
                let delay = Duration.milliseconds(story.steps[..<place].count { $0.at == step.at })
                schedule(at: step.at + delay) { [unowned self] in perform(action) }
            case .expectation(let expectation):
                schedule(at: step.end) { [unowned self] in
                    findings += check(expectation, at: step.at).map { Finding(line: step.line, text: $0) }
                }
            }
        }
    }

    /// The time of its last step.
    var end: Duration { story.length + Self.offset }

    /// Plans the restart or the failover of a variant.
    func disturb(at moment: Duration, as variant: Variant) {
        hasLostBoard = variant == .failover
        schedule(at: moment) { [unowned self] in
            perform(
                hasLostBoard ? .trouble(.destroyedBoard, length: nil) : .trouble(.stop("gateways"), length: .seconds(3))
            )
        }
    }

    /// Runs it without waiting for real time.
    func finish() -> [Finding] {
        stage.timeline.run(until: end)
        return findings
    }

    private func schedule(at time: Duration, _ action: @escaping () -> Void) {
        stage.timeline.schedule(after: time + Self.offset - stage.timeline.now, action)
    }

    /// The device of this name, or the bridge in front of it.
    private func appliance(of device: String) -> Appliance? {
        appliances.first { $0.name == device } ?? appliances.first { $0.name == Zigbee2MQTT.name }
    }

    // MARK: Actions

    private func perform(_ action: Case.Action) {
        switch action {
        case .handle(let handling, let device): appliance(of: device)?.apply(handling, to: device)
        case .trouble(let trouble, let length):
            stage.trace("\(trouble) begins")
            let end = begin(trouble)
            if let length { stage.timeline.schedule(after: length, end) }
        case .lose(let device): appliance(of: device)?.losses += 1
        case .publish(let burst): publish(burst, from: 0)
        case .order(let words, let device): stage.order(words, for: device)
        case .edit(let text): stage.edit(adding: text)
        }
    }

    private func publish(_ burst: Case.Burst, from index: Int) {
        let time = stage.timeline.wall(at: burst.clock.first + burst.clock.step * index).rawValue / 1000
        let form = burst.publication
        let payload = form.payload.replacing("{n}", with: "\(index + 1)").replacing("{time}", with: "\(time)")
        stage.trace("somebody sends \(form.topic) \(payload)")
        stage.publish(Publication(form.topic, payload, isRetained: form.isRetained, qos: form.qos))
        guard index + 1 < burst.count else { return }
        stage.timeline.schedule(after: burst.pause) { [unowned self] in publish(burst, from: index + 1) }
    }

    /// Returns the function that ends it.
    private func begin(_ trouble: Case.Trouble) -> () -> Void {
        switch trouble {
        case .powerCut("site"):
            let end = stage.begin(trouble)
            for appliance in appliances { appliance.setPower(false) }
            return { [appliances] in
                end()
                for appliance in appliances { appliance.setPower(true) }
            }
        case _ where trouble.concernsBoards, .disconnection("uplink"): return stage.begin(trouble)
        case .disconnection("wifi"):
            stage.hasWiFi = false
            return { [unowned stage] in stage.hasWiFi = true }
        case .disconnection(let name):
            let appliance = appliance(of: name)
            appliance?.hasWiFi = false
            return { appliance?.hasWiFi = true }
        case .powerCut(let name):
            let appliance = appliance(of: name)
            appliance?.setPower(false, of: name)
            return { appliance?.setPower(true, of: name) }
        case .stop(let name):
            let appliance = appliance(of: name)
            appliance?.stop()
            return { appliance?.setPower(true) }
        case .killedGateways, .readOnlyCards, .destroyedBoard: return stage.begin(trouble)
        }
    }

    // MARK: Expectations

    private func check(_ expectation: Case.Expectation, at time: Duration) -> [String] {
        switch expectation {
        case .relay(let name, let isOn, _):
            let switchings = appliance(of: name)?.switchings ?? []
            let start = time + Self.offset
            let states = [(at: time, isOn: switchings.last { $0.at <= start }?.isOn ?? false)]
            let wrong = (states + switchings.filter { $0.at > start }).first { $0.isOn != isOn }
            return wrong.map { ["\(name) is \(isOn ? "off" : "on") at \($0.at.inSeconds) s"] } ?? []
        case .phone(let expected, let besides): return checkPhone(expected, besides: besides)
        case .state(let series, let state):
            return onEachGateway { display in
                let shown = display.seriesStates[series]
                return shown == state ? nil : "shows \(series) as \(shown?.rawValue ?? "missing")"
            }
        case .readings(let series, let expected): return onEachGateway { check(expected, of: series, on: $0) }
        }
    }

    private func onEachGateway(_ check: (any Display) -> String?) -> [String] {
        guard !stage.displays.isEmpty else { return ["no gateway runs"] }
        return stage.displays.compactMap { display in check(display).map { "\(display.name) \($0)" } }
    }

    private func checkPhone(_ expected: [PhonePattern], besides: [PhonePattern]) -> [String] {
        var missing = expected[...]
        var wrong: [String] = []
        for (time, members) in stage.phone[exchange(&checkedMessages, with: stage.phone.count)...] {
            let codes = (members["series"] ?? "").split(separator: ", ")
            let isAboutBoard = hasLostBoard && codes.count == 1 && codes[0].hasPrefix("peer-missing")
            if isAboutBoard { continue }
            if missing.first?.matches(members) == true {
                missing.removeFirst()
            } else if !besides.contains(where: { $0.matches(members) }) {
                wrong.append("the phone gets at \(time.inSeconds) s: \(members["text"] ?? "")")
            }
        }
        return wrong + missing.map { "the phone lacks: " + ([$0.kind[...]] + $0.words).joined(separator: " ") }
    }

    private func check(_ expected: Case.Readings, of series: String, on display: any Display) -> String? {
        let history = display.history(of: series)
        let values = history.map(\.value)
        let times = history.map { Duration.milliseconds($0.time.rawValue - stage.timeline.firstWall.rawValue) }
        func isNear(_ time: Duration?, _ wanted: Duration) -> Bool {
            time.map { (wanted - Self.tolerance...wanted + Self.tolerance).contains($0) } ?? false
        }
        let results = [
            expected.values.map { $0 == values }, expected.count.map { $0 == values.count },
            expected.times.map { $0.count == times.count && zip(times, $0).allSatisfy(isNear) },
            expected.first.map { isNear(times.first, $0) }, expected.last.map { isNear(times.last, $0) },
            expected.about.map { abs((values.last?.asNumber ?? .infinity) - $0) <= abs($0) / 20 },
        ]
        guard results.contains(false) else { return nil }
        let shown = zip(values, times).map { "\($0) at \($1.inSeconds) s" }
        let excerpt = shown.count > 8 ? shown.prefix(4) + ["…"] + shown.suffix(3) : shown[...]
        return "has \(values.count) readings of \(series): \(excerpt.joined(separator: ", "))"
    }
}
