import Console
import Model

/// Readings of one log that were lost to damage and are not restored yet.
package struct MissingReadings {
    package let log: String
    package let first: Int64
    package let count: Int64

    package init(log: String, first: Int64, count: Int64) {
        self.log = log
        self.first = first
        self.count = count
    }

    /// Limit for the ranges that are listed; `ring info` has all.
    private static let maxLines = 16

    /// Returns one line for each range, and one with the total.
    package static func lines(_ missing: [MissingReadings]) -> [String] {
        var lines = missing.prefix(maxLines).map {
            "missing: \($0.count) reading\($0.count == 1 ? "" : "s") of log \($0.log), from offset \($0.first) on"
        }
        let more = missing.count - maxLines
        if more > 0 { lines.append("and \(more) range\(more == 1 ? "" : "s") more: covey ring info --json") }
        let count = missing.reduce(0) { $0 &+ $1.count }
        guard count > 0 else { return lines + ["nothing is missing"] }
        return lines + ["\(count) reading\(count == 1 ? " is" : "s are") missing because of damage"]
    }

    /// Copies of other gateways' readings that are missing here. The originals still exist, so nothing is lost.
    package static func copies(_ count: Int) -> String {
        "\(count) cop\(count == 1 ? "y" : "ies") of other gateways' readings damaged; replaced where needed"
    }
}
