// Pure: no clock, no I/O.
import Environment
import Logging

/// Limits repeating log lines: each source may write a number of lines within an interval. Of the others, the newest
/// one is written at the end of the interval, with the number of events. No event is thus left out of the counts, also
/// if the source falls silent.
package struct LineLimiter: Sendable {
    package typealias Text = @Sendable () -> String

    /// A line to write. `more` is the number of events since the source's last line, without this one.
    struct Line: Sendable {
        let level: Logger.Level
        let text: Text
        let more: Int
        /// For how long the line was held back.
        var age = Duration.zero
    }

    private struct Source {
        var since: MonotonicInstant
        /// Lines written since then.
        var written = 0
        var held = 0
        var newest: (level: Logger.Level, text: Text, at: MonotonicInstant)?
    }

    /// The limits apply to one minute.
    static let interval = Duration.seconds(60)
    /// Sources with limits of their own. Further ones share one. Each source keeps its newest line in memory.
    static let maxSources = 4096

    private var sources: [String: Source] = [:]
    /// All lines that were suppressed.
    private(set) var suppressed: UInt64 = 0

    /// - Parameters:
    ///   - count: The number of events that the line reports.
    ///   - burst: Lines of the source within an interval.
    /// - Returns: `nil` if the line is suppressed.
    mutating func admit(
        _ level: Logger.Level, from name: String, count: Int = 1, burst: Int = 1, now: MonotonicInstant,
        _ text: @escaping Text
    ) -> Line? {
        let key = sources[name] != nil || sources.count < Self.maxSources ? name : "(others)"
        var source = sources[key] ?? Source(since: now)
        defer { sources[key] = source }
        if source.since.duration(to: now) >= Self.interval {
            source.since = now
            source.written = 0
        }
        guard source.written < burst else {
            source.held += count
            source.newest = (level, text, now)
            suppressed += 1
            return nil
        }
        source.written += 1
        defer {
            source.held = 0
            source.newest = nil
        }
        return Line(level: level, text: text, more: source.held + count - 1)
    }

    /// Suppressed lines whose interval is over, sorted by source. Removes sources without such lines.
    mutating func overdue(now: MonotonicInstant) -> [Line] {
        var lines: [Line] = []
        for (key, source) in sources.sorted(by: { $0.key < $1.key })
        where source.since.duration(to: now) >= Self.interval {
            guard let newest = source.newest else {
                sources[key] = nil
                continue
            }
            lines.append(
                Line(level: newest.level, text: newest.text, more: source.held - 1, age: newest.at.duration(to: now)))
            sources[key] = Source(since: now, written: 1)
        }
        return lines
    }
}
