import ConnectorKit
import Devices
import Environment
import Glibc
import Model
import Posix

/// `file`: reads all files that match a pattern. The search is repeated each time, as sensors come and go.
struct FileDriver: LocalDriver {
    private struct Sensor {
        /// The name for `{device}`, if the path has that.
        let name: String?
        var files: [String]
    }

    /// The files of one sensor that could not be read.
    private struct Failure {
        var sensor: Sensor
        var rejections: [Rejection] = []
        var raw: [UInt8] = []
        /// The time that these reads have taken.
        var duration: Duration = .zero
    }

    /// A quarter of a DHT22's reads may fail, and its driver in the kernel never repeats one.
    private static let attempts: Int = 4
    /// A DHT22 needs this time between two measurements.
    private static let retryPause: Duration = .seconds(2)

    let settings: FileSettings

    func run(_ port: any LocalPort) async throws {
        let level = settings.path.split(separator: "/").firstIndex(of: "{device}")
        let pattern = DevicePattern(settings.path)?.id(named: "*") ?? settings.path
        // The device of each file that has matched.
        var known: [String: String?] = [:]
        try await port.every(settings.interval, answersQuestions: true) {
            let paths = files(matching: pattern)
            guard (1...Limits.readingsPerMessage).contains(paths.count) else {
                let count = paths.isEmpty ? "no file matches" : "more than \(Limits.readingsPerMessage) files match"
                return await port.readFailed("\(count) \(pattern)\(paths.isEmpty ? settings.failureHint : "")")
            }
            if known.count > 2 * Limits.readingsPerMessage { known = [:] }
            for path in paths { known.updateValue(level.map { Self.deviceName(of: path, at: $0) }, forKey: path) }
            let sensors = Dictionary(grouping: known.keys.sorted(), by: { known[$0] ?? nil }).map {
                Sensor(name: $0.key, files: $0.value)
            }
            try await poll(sensors, present: paths, port)
        }
    }

    /// Delivers one result for each file. A failed read is repeated after all others, as long as that does not delay
    /// the next poll.
    private func poll(_ sensors: [Sensor], present: [String], _ port: any LocalPort) async throws {
        let nextPoll = port.clock.now.advanced(by: settings.interval)
        let pause = min(Self.retryPause, settings.interval / Self.attempts)
        var failures = try await read(sensors, present: present, port)
        for _ in 1..<Self.attempts where !failures.isEmpty {
            let needed = failures.reduce(pause) { $0 + $1.duration }
            guard port.clock.now.advanced(by: needed) <= nextPoll else { break }
            try await port.clock.sleep(for: pause)
            failures = try await read(failures.map(\.sensor), present: present, port)
        }
        for failure in failures {
            await port.deliver(Decoded(rejections: failure.rejections), raw: failure.raw, from: failure.sensor.name)
        }
    }

    /// Reads each file once. It delivers all results except for the failed reads, which it returns.
    private func read(_ sensors: [Sensor], present: [String], _ port: any LocalPort) async throws -> [Failure] {
        var failures: [Failure] = []
        for sensor in sensors {
            var decoded = Decoded()
            var failure = Failure(sensor: Sensor(name: sensor.name, files: []))
            var raw: [UInt8] = []
            for group in Dictionary(grouping: sensor.files, by: metric).values.sorted(by: { $0[0] < $1[0] }) {
                try Task.checkCancellation()
                port.heartbeat()
                let start = port.clock.now
                decoded.add { () throws(Rejection) in
                    try read(try Self.only(of: group, present: group.filter(present.contains)), raw: &raw)
                }
                guard decoded.rejections.last?.reason == .readFailed else { continue }
                failure.rejections.append(decoded.rejections.removeLast())
                failure.sensor.files += group
                failure.raw = raw
                failure.duration += start.duration(to: port.clock.now)
            }
            if !failure.rejections.isEmpty { failures.append(failure) }
            if decoded != Decoded() { await port.deliver(decoded, raw: raw, from: sensor.name) }
        }
        return failures
    }

    private func metric(of path: String) -> String { settings.metric ?? Self.file(at: path).metric }

    private static func file(at path: String) -> SensorFile {
        let parts = path.split(separator: "/").map(String.init)
        return SensorFile(name: parts.last ?? "", folder: parts.dropLast().last ?? "")
    }

    /// The file of a metric. The kernel may number a chip anew, but two probes never continue each other's series.
    private static func only(of files: [String], present: [String]) throws(Rejection) -> String {
        guard present.count < 2, files.count(where: { file(at: $0).isOneWire }) < 2 else {
            throw Rejection(
                .badName, "\(files[0]) and \(files[1]) give the same metric: write {device} in `id` and in `path`")
        }
        guard let path = present.first else {
            throw Rejection(
                .readFailed, "\(files[0]) has vanished: check the wiring, or restart the gateway if it was removed")
        }
        return path
    }

    private func read(_ path: String, raw: inout [UInt8]) throws(Rejection) -> Measurement {
        let file = Self.file(at: path)
        let folder = "/" + path.split(separator: "/").dropLast().joined(separator: "/")
        let content: [UInt8]
        do { content = try File.read(path, limit: 256) } catch { throw Rejection(.readFailed, error.description) }
        raw += Array("\(path): ".utf8) + PlainValue.trimmed(content) + [0x0A]
        var measurement: Measurement
        do {
            measurement = try file.measurement(of: content) { name in
                do throws(SystemError) { return try File.read(folder + "/" + name, limit: 256) } catch {
                    return error.number == ENOENT ? nil : []
                }
            }
        } catch {
            throw Rejection(error.reason, "\(path): \(error.detail)")
        }
        measurement.metric = settings.metric ?? measurement.metric
        measurement.unit = settings.unit ?? measurement.unit
        return measurement
    }

    /// The kernel numbers `hwmon0` and `iio:device0` anew at each boot. Chip and bus address stay: `sht3x-1-0044`.
    private static func deviceName(of path: String, at level: Int) -> String {
        let parts = path.split(separator: "/").prefix(level + 1)
        let name = String(parts[level])
        let folder = "/" + parts.joined(separator: "/")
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
