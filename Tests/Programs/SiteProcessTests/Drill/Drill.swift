import Foundation
import Model
import Plant
import TestKit
import Testing

/// Runs a scenario of the plant in real time, with real gateways, mosquitto and keepalived.
final class Drill {
    private let scenario: PlantScenario
    private let network: LabNetwork
    private let directory: String
    private let boards: [DrillBoard]
    private let devices: DrillDevices
    private let address: String
    private var judge: Judge
    private var journal: [String] = []
    private var totals = 0
    private var heartbeats = 0
    private var starts = 0

    init(_ scenario: PlantScenario, program: String) async throws {
        self.scenario = scenario
        judge = Judge(boards: scenario.boards, example: scenario.example)
        let network = try await LabNetwork(scenario.boards + judge.plant.networkDevices.count)
        let directory = try await output(of: ["mktemp", "-d", "/tmp/covey-drill-XXXXXX"])
        self.network = network
        self.directory = directory
        address = network.address(.outside).dropLast() + "50"
        let devices = DrillDevices(
            judge.plant.networkDevices, of: network, places: Array(network.places.dropFirst(scenario.boards)),
            address: address, in: directory)
        self.devices = devices
        let clock = directory + "/clock.so"
        try await output(of: ["cc", "-shared", "-fPIC", "-o", clock, Counterpart.path("board_clock.c")])
        boards = try (0..<scenario.boards).map { index in
            var options = LabBoard.Options(program: program)
            if index == 0, scenario.alarmFile == .firstBoard {
                options.sections = PlantRules.frostAlarm(phone: devices.phoneURL)
            }
            return try DrillBoard(index, of: network, in: directory, clockLibrary: clock, options: options)
        }
    }

    /// Leaves the journal and the logs of the gateways in the folder `COVEY_DRILL_LOGS`.
    func run() async throws -> Judge {
        var failure: (any Error)?
        do {
            try await setUp()
            try await play()
        } catch {
            failure = error
        }
        await devices.stop()
        for board in boards { try await board.remove() }
        await network.remove()
        try saveLogs()
        try FileManager.default.removeItem(atPath: directory)
        if let failure { throw failure }
        if scenario.example == nil {
            #expect(
                totals > 0 && heartbeats > 0, "\(scenario.name): without totals and heartbeats, two properties are idle"
            )
        } else {
            #expect(starts > 0, "\(scenario.name): no relay has started, so the protections were idle")
        }
        return judge
    }

    /// That of an example is the shipped one, with the addresses of this network.
    private func siteFile() throws -> String {
        if let example = scenario.example {
            return try String(contentsOfFile: example.path, encoding: .utf8)
                .replacing("192.168.1.50", with: address)
                .replacing("192.168.1.21", with: devices.server(of: .heater))
                .replacing(/https:\/\/[a-z]+\.example\//, with: devices.phoneURL)
        }
        let text = PlantRules.equipment(
            address: address, heater: devices.server(of: .heater), meter: devices.server(of: .meter),
            monitor: devices.phoneURL, receiver: devices.phoneURL + "readings")
        return text + (scenario.alarmFile == .site ? PlantRules.frostAlarm(phone: devices.phoneURL) : "")
    }

    private func setUp() async throws {
        let file = directory + "/site.toml"
        try MosquittoBroker.write(siteFile(), to: file)
        try devices.startServers()
        try await boards.map(\.board).setUpSite(named: scenario.example?.rawValue ?? PlantRules.siteName, file: file)
        let first = boards[0].board
        try await devices.startClients(
            sensorPassword: first.password(of: "sensor"), operatorPassword: first.password(of: "operator"))
    }

    private func play() async throws {
        var events = scenario.events[...]
        let start = ContinuousClock.now
        while judge.plant.now < scenario.length {
            while let (time, event) = events.first, time <= judge.plant.now {
                events.removeFirst()
                note("\(event)")
                judge.apply(event)
            }
            for board in boards { try await board.follow(judge.plant) }
            try await devices.follow(judge.plant)
            try await Task.sleep(for: .milliseconds(100))
            let known = judge.violations.count
            while case let rest = start.duration(to: .now) - judge.plant.now, rest > .milliseconds(50) {
                for (sensor, value) in judge.advance(by: min(rest, .seconds(1))) {
                    try devices.send(value, from: sensor)
                }
            }
            for line in devices.takeLines() { see(line) }
            for violation in judge.violations.dropFirst(known) { note("VIOLATED \(violation)") }
        }
    }

    private func see(_ line: String) {
        let sighting = Sighting(line)
        switch sighting {
        case .total: totals += 1
        case .heartbeat: heartbeats += 1
        case .switched(_, true): starts += 1
        default: break
        }
        note(line)
        if line.hasPrefix("phone ") { judge.see(.message(line)) }
        if let sighting { judge.see(sighting) }
    }

    private func note(_ text: String) {
        journal.append("\(LabSite.now.iso8601) \(judge.plant.now.components.seconds) s: \(text)")
    }

    private func saveLogs() throws {
        let folder = try #require(ProcessInfo.processInfo.environment["COVEY_DRILL_LOGS"], "make drill sets it")
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        for (name, lines) in [("plant", journal)] + boards.map({ ($0.board.name, $0.log) }) {
            try MosquittoBroker.write(
                lines.joined(separator: "\n") + "\n", to: "\(folder)/\(scenario.name).\(name).log")
        }
    }
}

extension Sighting {
    /// Reads a line of `plant_devices.py`; `nil` if no property looks at it.
    fileprivate init?(_ line: String) {
        let words = line.split(separator: " ").map(String.init)
        switch (words.first, words.count) {
        case ("delivered", 3):
            guard let value = Double(words[2]) else { return nil }
            self = .delivered(sensor: words[1], value: value)
        case ("switched", 3):
            guard let device = PlantDevice(rawValue: words[1]) else { return nil }
            self = .switched(device, isOn: words[2] == "on")
        case ("expired", 2):
            guard let device = PlantDevice(rawValue: words[1]) else { return nil }
            self = .expired(device)
        case ("total", 2):
            guard let value = Double(words[1]) else { return nil }
            self = .total(value)
        case ("phone", _):
            guard let members = try? JSONDecoder().decode([String: String].self, from: Data(line.dropFirst(6).utf8))
            else { return nil }
            self.init(notification: members, boards: LabBoard.names)
        default: return nil
        }
    }
}
