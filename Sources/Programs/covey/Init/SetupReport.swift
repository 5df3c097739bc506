import Commissioning
import Console
import Devices
import MQTTLink
import Model
import TOMLConfiguration

/// The output of `covey init`.
struct SetupReport {
    private let output = Output()
    private let terminal = Terminal.current

    /// Limits for one screen. The rest is counted.
    private static let maxReadings = 40
    private static let maxReasons = 12
    private static let maxTopics = 3

    func found(_ chips: [FoundChip]) throws {
        for chip in chips {
            let label = chip.label.isEmpty ? "" : " (\(chip.label))"
            let lines = chip.lineCount > 0 ? "\(chip.lineCount) lines; --gpio door=17 reads one" : "permission denied"
            try write(text: "GPIO chip \(chip.name)\(label): \(lines)")
        }
    }

    /// - Parameter joins: `true` if the new gateway joins a cluster.
    func found(_ gateways: [FoundService], joins: Bool) throws {
        for gateway in gateways {
            try write(
                text: "gateway \(gateway.name) at \(gateway.address)"
                    + (joins ? "" : "; --cluster-key FILE joins its cluster"))
        }
    }

    func found(_ broker: BrokerConfiguration, _ outcome: BrokerSearch.Outcome) throws {
        let survey = outcome.survey
        var text = "broker \(broker.address): "
        if let failure = outcome.failure, survey.count == 0 {
            text += failure.message
            if failure.code == .credentials { text += "; covey init --username NAME --password-file FILE" }
        } else {
            text +=
                survey.count == 0
                ? "connected, but nothing was published" : "\(survey.count) topic\(survey.count == 1 ? "" : "s")"
            if survey.hasReachedLimit { text += "; more were ignored" }
        }
        for reason in outcome.refusals.prefix(1) { text += "; it refuses subscriptions: \(reason)" }
        try write(text: text)
    }

    func found(_ levels: [LineProbe.Level]) throws {
        var table = Table([.left("DEVICE", least: 10), .left("GPIO", least: 10), .left("VALUE", least: 8)])
        for level in levels {
            table.rows.append([Cell(level.device), Cell(level.place), Cell(level.value.map { text(of: $0) } ?? "–")])
            table.note(level.fault)
        }
        guard !table.rows.isEmpty else { return }
        try output.line("")
        for line in table.lines(terminal) { try output.line(line) }
    }

    func readings(_ preview: SetupPreview, title: String?) throws {
        if let title {
            try output.line("")
            try write(text: title)
        }
        if !preview.readings.isEmpty {
            var table = Table([.left("DEVICE", least: 10), .left("METRIC", least: 10), .left("VALUE", least: 8)])
            for reading in preview.readings.prefix(Self.maxReadings) {
                let measurement = reading.measurement
                let value = text(of: measurement.value) + (measurement.unit.map { " " + $0 } ?? "")
                table.rows.append([Cell(reading.device.rawValue), Cell(measurement.metric), Cell(value)])
            }
            try output.line("")
            for line in table.lines(terminal) { try output.line(line) }
            let more = preview.readings.count - Self.maxReadings
            if more > 0 { try output.line("… and \(more) more") }
        }
        guard !preview.unread.isEmpty else { return }
        try output.line("")
        try output.line("Not read")
        for unread in preview.unread.prefix(Self.maxReasons) {
            let topics = unread.topics.prefix(Self.maxTopics).joined(separator: ", ")
            let more = unread.topics.count - Self.maxTopics
            try write("  ", text: "\(topics)\(more > 0 ? " and \(more) more" : ""): \(unread.reason)")
        }
        let more = preview.unread.dropFirst(Self.maxReasons).reduce(0) { $0 + $1.topics.count }
        if more > 0 { try output.line("  … and \(more) more topics") }
    }

    func written(_ path: String, old: String?, lines: Int) throws {
        try output.line("")
        try write(text: "wrote \(path): \(lines) lines" + (old.map { "; the old contents are in \($0)" } ?? ""))
        try flush()
    }

    /// Starts the service with the new configuration, or prints the command that starts the gateway.
    func start(_ path: String) throws {
        guard ServiceCommand.canStart(path) else { return try say("next: \(ServiceCommand.apply(path))") }
        try restartService()
        try say("the gateway runs: covey status, covey tail")
    }

    func restartService() throws {
        // The first start reserves the space of the ring, which takes minutes on slow cards.
        Progress.begin("starting the gateway")
        let hasStarted = ServiceCommand.restart()
        Progress.end()
        guard hasStarted else {
            throw Failure(.unhealthy, "the service does not start: journalctl -u covey -n 20 shows the reason")
        }
    }

    /// Says what the gateway has achieved. Throws if it does not do its work.
    func started(_ gateway: StartedGateway, expectsPeer: Bool) throws {
        guard gateway.faults.isEmpty else {
            throw Failure(
                .unhealthy,
                "the gateway has started, but \(gateway.faults.joined(separator: "; ")). sudo covey doctor shows more")
        }
        let partners = gateway.connectedBrokers.map { "broker \($0)" } + gateway.alivePeers.map { "gateway \($0)" }
        try say(
            "the gateway runs" + (partners.isEmpty ? "" : ", and is connected to " + partners.joined(separator: ", ")))
        if expectsPeer, gateway.alivePeers.isEmpty {
            try say("no other gateway has answered yet: sudo covey peers shows when one has")
        }
        for note in gateway.notes { try say("degraded: " + note) }
    }

    func show(_ settings: SensorSettings) throws {
        for line in settings.lines { try output.line(line) }
        try flush()
    }

    func emptyLine() throws { try output.line("") }

    func say(_ text: String) throws {
        try write(text: text)
        try flush()
    }

    func list(_ items: [String]) throws {
        for item in items { try write("- ", text: item) }
        try flush()
    }

    func table(_ table: Table) throws {
        for line in table.lines(terminal) { try output.line(line) }
        try flush()
    }

    func flush() throws { try output.flush() }

    private func write(_ mark: String = "", text: String) throws {
        for line in hanging(mark, text, to: terminal.width) { try output.line(line) }
    }
}

/// The value as ``ReadingRow`` shows it.
func text(of value: Value) -> String {
    var writer = JSONWriter()
    writer.value(value)
    return JSONValue(writer.bytes).map(ReadingRow.text) ?? ""
}
