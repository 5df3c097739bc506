import ConnectorKit
import Devices
import Environment
import Glibc
import Model

/// `system`: the health of the board. Values that it does not have are left out.
struct SystemDriver: LocalDriver {
    let interval: Duration

    func run(_ port: any LocalPort) async throws {
        try await port.every(interval) { await port.deliver(Self.read(root: "", at: port.clock.stamp)) }
    }

    static func read(root: String, at stamp: Stamp) -> Decoded {
        var decoded = Decoded()
        func add(_ metric: String, _ number: Double?, _ unit: String? = nil) {
            decoded.add { number.map { Measurement(metric: metric, unit: unit, value: .number($0)) } }
        }
        func number(in path: String) -> Double? { words(in: path).first.flatMap { Double($0) } }
        add("temperature", number(in: root + "/sys/class/thermal/thermal_zone0/temp")?.scaled(by: 1e-3), "°C")
        let supply = files(matching: root + "/sys/class/hwmon/*").first { words(in: $0 + "/name") == ["rpi_volt"] }
        if let alarm = supply.flatMap({ number(in: $0 + "/in0_lcrit_alarm") }) {
            decoded.add { Measurement(metric: "undervoltage", value: .flag(alarm != 0)) }
        }
        add("load", number(in: root + "/proc/loadavg"))
        let available = words(in: root + "/proc/meminfo").drop { $0 != "MemAvailable:" }.dropFirst().first
        add("memory_available", available.flatMap { Int($0) }.map { Double($0 >> 10) }, "MiB")
        var disk = statvfs()
        if statvfs(root + "/", &disk) == 0 {
            add("disk_available", Double((disk.f_bavail * disk.f_frsize) >> 20), "MiB")
        }
        add("uptime", Double(stamp.uptime.rawValue / 1_000_000), "s")
        decoded.add { Measurement(metric: "clock_trusted", value: .flag(stamp.isTrusted)) }
        return decoded
    }
}
