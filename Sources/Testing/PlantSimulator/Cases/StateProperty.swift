import Environment
import Firmware
import Model
import Rules

/// What must hold for the states of series after any history. Raw values are the names in the list of failures.
package enum StateProperty: String, CaseIterable, Sendable {
    /// Once messages have settled, all boards give a series the same state, whenever each has started.
    case boardsAgree = "boards-agree"
    /// Given the same messages, a rule without `max_age` or `silent` changes no series' state.
    case rulesChangeNoState = "rules-change-no-state"

    /// Returns the series that break it in the random history of this seed.
    package func violations(seed: UInt64, tracer: ((String) -> Void)? = nil) -> [String] {
        var story = Case(seed: seed, restarts: self == .boardsAgree)
        switch self {
        case .boardsAgree:
            story.configuration += Self.alarm
            return Self.differences(Self.states(after: story, boards: 2, tracer: tracer))
        case .rulesChangeNoState:
            let without = Self.states(after: story, boards: 1, tracer: tracer)
            story.configuration += Self.alarm
            return Self.differences(without + Self.states(after: story, boards: 1, tracer: tracer))
        }
    }

    private static let alarm: String = """
        [[alarm]]
        name = "never"
        series = "*"
        above = 1000000
        notify = []

        """

    /// Questions are lost, as their answers would be further messages.
    private static func states(after story: Case, boards: Int, tracer: ((String) -> Void)?) -> [[String: ShownState]] {
        let run = CaseRun(story, on: Site(story, boards: boards, bug: .questionsLost, tracer: tracer))
        _ = run.finish()
        return withExtendedLifetime(run) { run.stage.displays.map(\.seriesStates) }
    }

    private static func differences(_ views: [[String: ShownState]]) -> [String] {
        Set(views.flatMap(\.keys)).filter { !$0.hasPrefix("(") }.sorted().compactMap { series in
            let states = views.map { $0[series]?.rawValue ?? "missing" }
            return Set(states).count > 1 ? "\(series) is \(states.joined(separator: " and "))" : nil
        }
    }
}

extension Case {
    private static let settlingTime: Duration = .seconds(45)

    /// Makes a few minutes in which one device of each product fails and returns.
    ///
    /// - Parameter restarts: `true` if the first board loses its power meanwhile.
    fileprivate init(seed: UInt64, restarts: Bool) {
        var random = SeededRandom(seed: seed)
        let sensors: [(product: Equipment.Product, decoder: String, metric: String)] = [
            (.tasmota, "tasmota", "AM2301.Temperature"), (.shelly, "shelly", "temperature:100.tC"),
            (.esphome, "esphome", "level"), (.zigbee, "zigbee2mqtt", "temperature"),
        ]
        let elements = sensors.map { "[[device]]\nid = \"{device}\"\ndriver = \"mqtt\"\ndecoder = \"\($0.decoder)\"\n" }
        self.init(name: "seed \(seed)", configuration: elements.joined())
        equipment = sensors.map { product, _, metric in
            var device = Equipment(product.rawValue + "-1", product)
            device.values[metric] = .number(20)
            return device
        }
        var time = Duration.seconds(20)
        for _ in 0..<6 {
            let place = Int.random(in: sensors.indices, using: &random)
            let (device, metric) = (equipment[place].name, sensors[place].metric)
            let client = sensors[place].product == .zigbee ? Zigbee2MQTT.name : device
            let length = Duration.seconds(Int.random(in: 5...40, using: &random))
            let actions: [Action] = [
                .trouble(.disconnection(client), length: length), .trouble(.powerCut(client), length: length),
                .trouble(.powerCut(client), length: nil), .handle(.set(metric: metric, .broken), device: device),
                .handle(.set(metric: metric, .number(Double(Int.random(in: 0...30, using: &random)))), device: device),
            ]
            steps.append(Step(at: time, content: .action(actions[Int.random(in: actions.indices, using: &random)])))
            time += .seconds(Int.random(in: 1...30, using: &random))
        }
        if restarts {
            let moment = time * Int.random(in: 2...10, using: &random) / 10
            steps.append(Step(at: moment, content: .action(.trouble(.powerCut("first board"), length: .seconds(10)))))
        }
        steps.append(
            Step(at: length + Board.bootTime + Self.settlingTime, content: .expectation(.phone([], besides: []))))
    }
}
