/// A line that this process drives. Linux guarantees no level once it is released. Belongs to one thread.
package final class OutputLine {
    private let line: RequestedLine
    package private(set) var level: Bool

    /// Requests the line with its first level, so that it never has another one. Uses chip, line and polarity of
    /// `settings`.
    package init(_ settings: GPIOSettings, level: Bool) throws(GPIOError) {
        let chip = try Chip(opening: settings.chip)
        let output = GPIOSettings(
            chip: settings.chip, line: settings.line, edge: GPIOSettings.Edge.none, activeLow: settings.activeLow)
        line = try chip.request(output, bufferedEdges: 0, outputLevel: level)
        self.level = level
    }

    package func set(_ level: Bool) throws(GPIOError) {
        try line.setLevel(level)
        self.level = level
    }
}
