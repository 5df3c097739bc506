// Pure.

extension PlantScenario {
    /// The Swift code that makes this scenario.
    package var script: String {
        var lines = ["var scenario = PlantScenario(\"\(name)\", boards: \(boards))"]
        let plain = PlantScenario(name, boards: boards).settings
        lines += settings.filter { !plain.contains($0) }.map { "scenario." + $0 }
        var time = Duration.zero
        func wait(until end: Duration) {
            if end > time { lines.append("scenario.wait(\((end - time).components.seconds))") }
            time = end
        }
        for (moment, event) in events {
            wait(until: moment)
            lines.append("scenario.add(\(event.source))")
        }
        wait(until: length)
        return lines.joined(separator: "\n")
    }

    private var settings: [String] {
        [
            "example = \(example.map { ".\($0)" } ?? "nil")", "alarmFile = .\(alarmFile)", "hasSite = \(hasSite)",
            "hasFactorySettings = \(hasFactorySettings)", "relayDelay = \(relayDelay)", "timeZone = \"\(timeZone)\"",
            "startDay = \(startDay)", "startTime = \(startTime)", "yard = \(yard.map { ".\($0)" } ?? "nil")",
            "limitsMessages = \(limitsMessages)", "hasNursery = \(hasNursery)",
        ]
    }
}

extension PlantEvent {
    fileprivate var source: String {
        switch self {
        case .begin(let fault): ".begin(\(fault.source))"
        case .end(let fault): ".end(\(fault.source))"
        case .set(let sensor, let value): ".set(.named(\"\(sensor.name)\"), \(value))"
        case .load(let isOn): ".load(isOn: \(isOn))"
        case .order(let order, let board): ".order(\(order.source), board: \(board))"
        case .stateLost(let board): ".stateLost(board: \(board))"
        }
    }
}

extension PlantFault {
    fileprivate var source: String {
        switch self {
        case .board(let board, let fault): ".board(\(board), .\(fault))"
        case .deviceOff(let device): ".deviceOff(.\(device))"
        case .brokenPump(let pump): ".brokenPump(.\(pump))"
        case .overloaded(let relay): ".overloaded(.\(relay))"
        case .deadProbe(let name): ".deadProbe(\"\(name)\")"
        case .blackout: ".blackout"
        case .noUplink: ".noUplink"
        case .noNetwork: ".noNetwork"
        case .noWiFi: ".noWiFi"
        case .separated(let from, let to): ".separated(from: \(from), to: \(to))"
        }
    }
}

extension Order {
    var source: String {
        switch self {
        case .command(let relay, let isOn): ".command(.\(relay), isOn: \(isOn))"
        case .override(let relay, let isOn, let seconds): ".override(.\(relay), isOn: \(isOn), seconds: \(seconds))"
        case .endOverride(let relay): ".endOverride(.\(relay))"
        case .reset(let relay): ".reset(.\(relay))"
        case .acknowledge: ".acknowledge"
        case .adjust(let isOn): ".adjust(isOn: \(isOn))"
        case .edit(let edition): ".edit(.\(edition))"
        }
    }
}
