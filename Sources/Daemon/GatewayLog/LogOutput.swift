package import Logging
import Glibc
import Model
import Synchronization

/// The lowest level that is written. A reload may change it for all loggers.
package final class LogThreshold: Sendable {
    private let current: Mutex<Logger.Level>

    package init(_ level: Logger.Level) { current = Mutex(level) }

    package var level: Logger.Level {
        get { current.withLock { $0 } }
        set { current.withLock { $0 = newValue } }
    }
}

/// Writes log lines to standard error. Each begins with its priority if that is the journal, which removes and stores
/// it, and otherwise with the time. Metadata follows the message as `key=value`, sorted by key.
package struct LogOutput: LogHandler {
    package var logLevel: Logger.Level {
        get { own ?? threshold.level }
        set { own = newValue }
    }
    package var metadata: Logger.Metadata = [:]
    package var metadataProvider: Logger.MetadataProvider?
    private let isJournal: Bool
    private let threshold: LogThreshold
    /// The level of this logger, if it differs from `threshold`.
    private var own: Logger.Level?

    package init(_ threshold: LogThreshold) {
        self.threshold = threshold
        isJournal = Self.isJournal(
            getenv("JOURNAL_STREAM").map { String(cString: $0) }, descriptor: STDERR_FILENO)
    }

    /// `true` if `descriptor` is the stream that systemd names in `$JOURNAL_STREAM` (`DEVICE:INODE`). A child may
    /// inherit the variable while its standard error is a file or a terminal, which must not contain priorities.
    static func isJournal(_ stream: String?, descriptor: Int32) -> Bool {
        guard let parts = stream?.split(separator: ":"), parts.count == 2 else { return false }
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { return false }
        return UInt64(parts[0]) == UInt64(status.st_dev) && UInt64(parts[1]) == UInt64(status.st_ino)
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        let head = isJournal ? "<\(Self.priority(event.level))>" : "\(Self.time()) \(event.level.rawValue) "
        // One write for each line, so that lines of several threads do not mix.
        let bytes = Self.line(head, event, own: metadata, provided: metadataProvider?.get() ?? [:])
        _ = bytes.withUnsafeBytes { write(STDERR_FILENO, $0.baseAddress, $0.count) }
    }

    /// A line of at most ``longestLine`` bytes with its line feed, cut between two characters. For equal keys, metadata
    /// of the line replaces that of the provider, and that replaces the logger's own.
    package static func line(
        _ head: String, _ event: LogEvent, own: Logger.Metadata = [:], provided: Logger.Metadata = [:]
    ) -> [UInt8] {
        var text = head + event.message.description
        var all = own.merging(provided) { _, new in new }.merging(event.metadata ?? [:]) { _, new in new }
        if let error = event.error, all["error"] == nil { all["error"] = "\(error)" }
        for (key, value) in all.sorted(by: { $0.key < $1.key }) { text += " \(key)=\(quoted(value.description))" }
        var bytes = Array(text.replacingControls.utf8)
        if bytes.count >= longestLine {
            var end = longestLine - 1 - ellipsis.count
            while end > 0, bytes[end] & 0xC0 == 0x80 { end -= 1 }
            bytes = bytes[..<end] + ellipsis
        }
        bytes.append(UInt8(ascii: "\n"))
        return bytes
    }

    /// The journal cuts longer lines too.
    static let longestLine = 2048
    private static let ellipsis = Array("…".utf8)

    /// Adds quotes unless the value is one plain word.
    private static func quoted(_ value: String) -> String {
        let isPlain = value.utf8.allSatisfy { $0 > 0x20 && $0 != 0x7F && !"\"\\=".utf8.contains($0) }
        if isPlain, !value.isEmpty { return value }
        var quoted = "\""
        for scalar in value.unicodeScalars {
            switch scalar {
            case "\"", "\\": quoted += "\\\(scalar)"
            case "\n": quoted += "\\n"
            default: quoted.unicodeScalars.append(scalar)
            }
        }
        return quoted + "\""
    }

    private static func time() -> String {
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        return UnixTime(Int64(now.tv_sec) * 1000 + Int64(now.tv_nsec) / 1_000_000).iso8601
    }

    /// The priority of syslog(3).
    static func priority(_ level: Logger.Level) -> Int {
        switch level {
        case .trace, .debug: 7
        case .info: 6
        case .notice: 5
        case .warning: 4
        case .error: 3
        case .critical: 2
        }
    }
}

extension String {
    /// Messages may quote a sensor's text. It must not begin a new line, control a terminal or reorder the line.
    fileprivate var replacingControls: String {
        let controls: [ClosedRange<UInt32>] = [0...0x1F, 0x7F...0x9F, 0x2028...0x202E, 0x2066...0x2069]
        return String(
            UnicodeScalarView(unicodeScalars.map { scalar in controls.contains { $0 ~= scalar.value } ? " " : scalar }))
    }
}
