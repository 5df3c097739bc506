/// An MQTT topic filter (`+` matches one level, `#` the rest). `{device}` and `{metric}` match like `+`, and the
/// matched level names the device or the metric.
package struct TopicFilter: Hashable, Sendable {
    enum Level: Hashable, Sendable {
        case literal(String)
        case any
        case capture
        case metric
        /// `#`: matches all remaining levels, and also the parent topic.
        case rest
    }

    /// The filter as written in the configuration.
    package let text: String
    let levels: [Level]

    /// MQTT encodes the length of a topic in 16 bits.
    static let lengthLimit = 65_535

    package init(_ text: String) throws(TopicFilterError) {
        guard !text.isEmpty else { throw TopicFilterError("a topic filter cannot be empty") }
        guard text.utf8.count <= Self.lengthLimit else {
            throw TopicFilterError("a topic filter has at most \(Self.lengthLimit) bytes, not \(text.utf8.count)")
        }
        guard !text.utf8.contains(0) else { throw TopicFilterError("a topic filter cannot hold a NUL character") }
        let parts = Self.split(text)
        var levels: [Level] = []
        levels.reserveCapacity(parts.count)
        for (index, part) in parts.enumerated() {
            levels.append(try Self.level(part, isLast: index == parts.count - 1, in: text))
        }
        guard levels.count(where: { $0 == .capture }) <= 1 else {
            throw TopicFilterError("'\(text)' contains {device} twice; only one level can name the device")
        }
        self.text = text
        self.levels = levels
    }

    private static func level(_ part: Substring, isLast: Bool, in text: String) throws(TopicFilterError) -> Level {
        switch part {
        case "+": return .any
        case "{device}": return .capture
        case "{metric}": return .metric
        case "#" where isLast: return .rest
        case "#": throw TopicFilterError("'#' is only allowed as the last level of '\(text)'")
        default: break
        }
        guard part.utf8.contains(where: { "+#{}".utf8.contains($0) }) else { return .literal(String(part)) }
        // A broker also finds a wildcard before a combining mark.
        for wildcard in ["+", "#", "{device}", "{metric}"] where part.utf8.firstRange(of: wildcard.utf8) != nil {
            throw TopicFilterError("'\(wildcard)' must be a whole level of '\(text)', not a part of '\(part)'")
        }
        if part.contains("{") || part.contains("}") {
            throw TopicFilterError("'\(part)' in '\(text)': only {device} and {metric} are allowed in braces")
        }
        return .literal(String(part))
    }

    package static func split(_ topic: String) -> [Substring] {
        topic.split(separator: "/", omittingEmptySubsequences: false)
    }

    /// The filter for the broker, with `+` for `{device}` and `{metric}`.
    package var subscription: String {
        levels.map { level in
            switch level {
            case .literal(let text): text
            case .any, .capture, .metric: "+"
            case .rest: "#"
            }
        }.joined(separator: "/")
    }

    /// `true` if the filter contains `{metric}`.
    package var namesMetric: Bool { levels.contains(.metric) }

    package var hasCapture: Bool { levels.contains(.capture) }

    /// `true` if any level is a wildcard. Otherwise the filter is equal to the topic.
    package var hasWildcard: Bool { !levels.allSatisfy { if case .literal = $0 { true } else { false } } }

    /// A topic that matches the filter.
    package struct Match: Hashable, Sendable {
        /// The level at `{device}`; `nil` if the filter has none.
        package let device: String?
    }

    /// `nil` if `topic` does not match. A wildcard at the first level does not match topics that begin with `$`.
    package func match(_ topic: String) -> Match? {
        let parts = Self.split(topic)
        if topic.utf8.first == UInt8(ascii: "$"), Self.isWildcard(levels[0]) { return nil }
        var device: String?
        for (index, level) in levels.enumerated() {
            if level == .rest { return Match(device: device) }
            guard index < parts.count else { return nil }
            switch level {
            case .literal(let text): if text != parts[index] { return nil }
            case .capture: device = String(parts[index])
            case .any, .metric, .rest: break
            }
        }
        return parts.count == levels.count ? Match(device: device) : nil
    }

    /// `true` if some topic matches both filters.
    package func overlaps(_ other: TopicFilter) -> Bool {
        for index in 0..<max(levels.count, other.levels.count) {
            let one = index < levels.count ? levels[index] : nil
            let two = index < other.levels.count ? other.levels[index] : nil
            // `a/#` also matches `a`.
            if one == .rest || two == .rest { return true }
            guard let one, let two else { return false }
            if case .literal(let text) = one, case .literal(let name) = two, text != name { return false }
        }
        return true
    }

    static func isWildcard(_ level: Level) -> Bool { if case .literal = level { false } else { true } }
}

/// The fault of a configured topic filter or device id.
package struct TopicFilterError: Error, Hashable, Sendable, CustomStringConvertible {
    /// One line: `'#' is only allowed as the last level of 'a/#/b'`.
    package let message: String

    package init(_ message: String) {
        self.message = message
    }

    package var description: String { message }
}
