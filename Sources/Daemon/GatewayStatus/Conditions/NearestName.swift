// Pure.
import Model
import Settings

/// Finds the name that a user has probably meant.
enum NearestName {
    /// Comparing costs time in each status.
    private static let candidateLimit = 2000

    /// For a pattern of `DEVICE` or `DEVICE/METRIC`. The part that is right stays as it is, with its wildcards.
    static func series(_ pattern: String, among series: [Series]) -> String? {
        let devices = Set(series.map(\.device.rawValue)).sorted()
        guard let slash = pattern.lastIndex(of: "/") else {
            return name(pattern, among: devices) ?? name(pattern, among: metrics(of: series)).map { "*/" + $0 }
        }
        var device = String(pattern[..<slash])
        var metric = String(pattern[slash...].dropFirst())
        if !devices.contains(where: Glob(device).matches) {
            // A name with another number is another sensor.
            guard let other = name(device, among: devices),
                other.filter({ !$0.isNumber }) != device.filter({ !$0.isNumber })
            else { return nil }
            device = other
        }
        let glob = Glob(device)
        let known = metrics(of: series.filter { glob.matches($0.device.rawValue) })
        if !known.contains(where: Glob(metric).matches) {
            guard let other = name(metric, among: known) ?? (known.count == 1 ? known[0] : nil) else { return nil }
            metric = other
        }
        return device + "/" + metric
    }

    static func metrics(of series: [Series]) -> [String] { Set(series.map(\.metric)).sorted() }

    /// Tries another case, the last part of dotted names, a typo, and a part of a name, in this order.
    static func name(_ pattern: String, among all: [String]) -> String? {
        let names = Array(all.prefix(candidateLimit))
        func lastPart(_ name: String) -> String { String(name.split(separator: ".").last ?? "") }
        let glob = Glob(pattern.lowercased())
        let word = pattern.filter { $0 != "*" && $0 != "?" }
        if let found = names.first(where: { glob.matches($0.lowercased()) }) { return found }
        if let found = names.first(where: { glob.matches(lastPart($0).lowercased()) }) { return found }
        if let found = Suggestion.nearest(to: word, among: names) { return found }
        if let part = Suggestion.nearest(to: lastPart(word), among: names.map(lastPart)) {
            return names.first { lastPart($0) == part }
        }
        return word.count < 3 ? nil : names.first { $0.lowercased().contains(word.lowercased()) }
    }
}
