import ArgumentParser
import Console
import Devices
import Drivers
import Modbus
import Model

struct ModbusScanCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scan", abstract: "List the units that answer on a bus or at a server.",
        discussion: "Each unit gets 150 ms unless --timeout says otherwise, so all 247 take over a minute.")

    @OptionGroup var bus: ModbusOptions

    @Option(help: "With --serial. Repeat it to try several rates. The default is 9600.")
    var baud: [Int] = []

    @Option(help: ArgumentHelp("The units to ask.", valueName: "first-last"))
    var units = "1-247"

    func run() throws {
        let ends = units.split(separator: "-", omittingEmptySubsequences: false).map { UInt8($0) }
        guard ends.count <= 2, let first = ends[0], let last = ends[ends.count - 1], first <= last,
            first > 0 && last <= 247 || bus.host != nil && bus.framing != "rtu"
        else { throw Failure(.usage, "--units must be a range within 1-247, such as 1-10") }
        let rates = baud.isEmpty ? [nil] : baud.map(Optional.init)
        let all = try rates.map { try bus.settings(["baud": $0?.description, "registers.first": "{ address = 0 }"]) }
        Progress.begin("asking")
        defer { Progress.end() }
        var found = 0
        var advice = ""
        var isDamaged = false
        for (rate, settings) in zip(rates, all) {
            let connection = ModbusConnection(settings)
            for unit in first...last {
                let place = "unit \(unit)" + (rate.map { " at \($0) baud" } ?? "")
                Progress.update { "asking \(place)" }
                var profile = settings.profile
                profile.unit.id = unit
                profile.unit.retries = 0
                if bus.timeout == nil { profile.unit.timeout = .milliseconds(150) }
                let device = connection.device(profile)
                advice = device.advice
                do throws(ModbusFailure) { _ = try device.exchange(.read(.holding, 0..<2)) } catch {
                    if case .line(let reason) = error { throw Failure(.unhealthy, reason) }
                    isDamaged = isDamaged || error == .damaged
                    guard error.isRefusal || error == .late else { continue }
                }
                found += 1
                profile.unit.timeout = settings.profile.unit.timeout
                try print(
                    "\(place) answers"
                        + (Self.name(of: connection.device(profile)).map { ": \($0); use template = \"sunspec\"" } ?? "")
                )
            }
        }
        guard found == 0 else { return }
        let fault =
            isDamaged ? "there were only damaged answers, as from two units with one address" : "no unit answers"
        throw Failure(.unhealthy, "\(fault); check \(advice), or raise --timeout")
    }

    /// What a SunSpec device says about itself.
    private static func name(of device: some ModbusDevice) -> String? {
        guard let chain = try? SunSpec(device, base: SunSpec.bases[0]) else { return nil }
        var poller = ModbusPoller(chain.nameRegisters)
        let names = poller.poll(device).decoded.measurements.map { String(decoding: $0.value.plainText, as: UTF8.self) }
        return (names + ["with the models"]).joined(separator: " ") + " "
            + chain.models.map { "\($0.id)" }.joined(separator: ", ")
    }

    private func print(_ line: String) throws {
        Progress.clear()
        let output = Output()
        try output.line(printable(line))
        try output.flush()
    }
}
