import ConnectorKit
import Devices
import Glibc
import Model
import Posix

/// `file`: reads all files that match a pattern. The search is repeated each time, as sensors come and go.
struct FileDriver: LocalDriver {
    let settings: FileSettings

    /// What a DS18B20 reports after a loss of power, in °C.
    private static let powerOnValue = 85.0

    func run(_ port: any LocalPort) async throws {
        let level = settings.path.split(separator: "/").firstIndex(of: "{device}")
        let pattern = settings.path.split(separator: "{device}", omittingEmptySubsequences: false).joined(
            separator: "*")
        var temperatures: [String: Double] = [:]
        try await port.every(settings.interval) {
            let paths = files(matching: pattern)
            guard (1...Limits.readingsPerMessage).contains(paths.count) else {
                let count = paths.isEmpty ? "no file matches" : "more than \(Limits.readingsPerMessage) files match"
                return await port.readFailed("\(count) \(pattern)")
            }
            temperatures = temperatures.filter { paths.contains($0.key) }
            let devices = Dictionary(grouping: paths) { path in level.map { Self.deviceName(of: path, at: $0) } }
            for (name, paths) in devices {
                var decoded = Decoded()
                for path in paths {
                    try Task.checkCancellation()
                    port.heartbeat()
                    decoded.add { () throws(Rejection) in try read(path, last: &temperatures[path]) }
                }
                await port.deliver(decoded, from: name)
            }
        }
    }

    private func read(_ path: String, last: inout Double?) throws(Rejection) -> Measurement {
        let parts = path.split(separator: "/").map(String.init)
        let file = SensorFile(name: parts.last ?? "", folder: parts.dropLast().last ?? "")
        let content: [UInt8]
        do { content = try File.read(path, limit: 256) } catch { throw Rejection(.readFailed, error.description) }
        var measurement: Measurement
        do {
            measurement = try file.measurement(of: content) {
                try? File.read("/" + (parts.dropLast() + [$0]).joined(separator: "/"), limit: 256)
            }
        } catch {
            throw Rejection(error.reason, "\(path): \(error.detail)")
        }
        if file.isOneWire, let value = measurement.value.asNumber {
            // A boiler does reach this temperature, but not in one step.
            guard value != Self.powerOnValue || last.map({ abs($0 - value) < 5 }) == true else {
                throw Rejection(.readFailed, "\(path): 85 °C is the sensor's value after a reset: check its power")
            }
            last = value
        }
        measurement.metric = settings.metric ?? measurement.metric
        measurement.unit = settings.unit ?? measurement.unit
        return measurement
    }

    /// The kernel numbers `hwmon0` and `iio:device0` anew at each boot. Chip and bus address stay: `sht3x-1-0044`.
    private static func deviceName(of path: String, at level: Int) -> String {
        let parts = path.split(separator: "/").prefix(level + 1)
        let (name, folder) = (String(parts[level]), "/" + parts.joined(separator: "/"))
        guard name.hasPrefix("hwmon") || name.hasPrefix("iio:device"), let chip = words(in: folder + "/name").first,
            let real = realpath(folder, nil)
        else { return name }
        defer { free(real) }
        return "\(chip)-\(String(cString: real).split(separator: "/").dropLast().last { $0 != "hwmon" } ?? "")"
    }
}

/// Sorted.
func files(matching pattern: String) -> [String] {
    var found = glob_t()
    defer { globfree(&found) }
    guard glob(pattern, 0, nil, &found) == 0 else { return [] }
    return (0..<Int(found.gl_pathc)).compactMap { found.gl_pathv[$0].map { String(cString: $0) } }
}

/// The words of a small file; none if it cannot be read.
func words(in path: String) -> [Substring] {
    (try? File.readText(path, limit: 4096))?.split(whereSeparator: \.isWhitespace) ?? []
}
