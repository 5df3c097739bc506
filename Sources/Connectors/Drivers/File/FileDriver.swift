import ConnectorKit
import Devices
import Glibc
import Model
import Posix

/// `file`: reads all files that match a pattern. The search is repeated each time, as sensors come and go.
struct FileDriver: LocalDriver {
    let settings: FileSettings

    func run(_ port: any LocalPort) async throws {
        let level = settings.path.split(separator: "/").firstIndex(of: "{device}")
        let pattern = settings.path.split(separator: "{device}", omittingEmptySubsequences: false).joined(
            separator: "*")
        // The device of each file that has matched.
        var known: [String: String?] = [:]
        try await port.every(settings.interval) {
            let paths = files(matching: pattern)
            guard (1...Limits.readingsPerMessage).contains(paths.count) else {
                let count = paths.isEmpty ? "no file matches" : "more than \(Limits.readingsPerMessage) files match"
                return await port.readFailed("\(count) \(pattern)\(paths.isEmpty ? settings.failureHint : "")")
            }
            if known.count > 2 * Limits.readingsPerMessage { known = [:] }
            for path in paths { known.updateValue(level.map { Self.deviceName(of: path, at: $0) }, forKey: path) }
            for (name, all) in Dictionary(grouping: known.keys.sorted(), by: { known[$0] ?? nil }) {
                var decoded = Decoded()
                var raw: [UInt8] = []
                for group in Dictionary(grouping: all, by: metric).sorted(by: { $0.value[0] < $1.value[0] }).map(
                    \.value)
                {
                    try Task.checkCancellation()
                    port.heartbeat()
                    let present = group.filter(paths.contains)
                    decoded.add { () throws(Rejection) in
                        let path = try Self.only(of: group, present: present)
                        return try read(path, raw: &raw)
                    }
                }
                await port.deliver(decoded, raw: raw, from: name)
            }
        }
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
