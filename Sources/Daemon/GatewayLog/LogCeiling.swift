import Environment
import Logging
import Model
import Synchronization

/// Limits all log lines of a gateway together. A journal on an SD card wears the flash, and too many lines hide the
/// important ones. Further lines are counted, and their number is logged at the end of the window. Critical lines are
/// always written.
final class LogCeiling: Sendable {
    /// Lines within one window: more than a healthy site writes in a day. Warnings count apart from lesser lines, as
    /// a flood of those would otherwise hide the warning that explains it.
    static let lines = 100
    /// Errors have a limit of their own, so that warnings do not suppress them. A site may have an error for each
    /// quarantined device.
    static let errors = 400
    static let window = Duration.seconds(10)

    private struct State {
        var since: MonotonicInstant
        var written = 0
        var warnings = 0
        var errors = 0
        var held = 0
        var totals: [Logger.Level: UInt64] = [:]
        var suppressed: UInt64 = 0
    }

    private let clock: any Environment.Clock
    private let state: Mutex<State>

    init(clock: any Environment.Clock) {
        self.clock = clock
        state = Mutex(State(since: clock.now))
    }

    /// Returns a copy of the logger with this limit.
    func over(_ logger: Logger) -> Logger {
        var logger = logger
        logger.handler = Handler(inner: logger.handler, ceiling: self)
        return logger
    }

    /// Lines that were written, by level, and lines that were suppressed.
    var counts: (written: [Logger.Level: UInt64], suppressed: UInt64) {
        state.withLock { ($0.totals, $0.suppressed) }
    }

    /// Logs the number of suppressed lines if the window is over. Call it regularly, as the next line may be hours
    /// away.
    func flush(to logger: Logger) {
        if let held = state.withLock({ beginWindowIfDue(&$0) }) { logSuppressed(held, logger.handler) }
    }

    private func forward(_ event: LogEvent, to handler: any LogHandler) {
        let (held, isAdmitted) = state.withLock { state in
            let held = beginWindowIfDue(&state)
            guard hasRoom(event.level, &state) else {
                state.held += 1
                state.suppressed += 1
                return (held, false)
            }
            state.totals[event.level, default: 0] += 1
            return (held, true)
        }
        if let held { logSuppressed(held, handler) }
        if isAdmitted { handler.log(event: event) }
    }

    private func hasRoom(_ level: Logger.Level, _ state: inout State) -> Bool {
        switch level {
        case .critical: return true
        case .error:
            state.errors += 1
            return state.errors <= Self.errors
        case .warning:
            state.warnings += 1
            return state.warnings <= Self.lines
        default:
            state.written += 1
            return state.written <= Self.lines
        }
    }

    /// Begins a new window if the old one is over. Returns the number of its suppressed lines.
    private func beginWindowIfDue(_ state: inout State) -> Int? {
        guard state.since.duration(to: clock.now) >= Self.window else { return nil }
        defer {
            state.since = clock.now
            state.written = 0
            state.warnings = 0
            state.errors = 0
            state.held = 0
        }
        return state.held > 0 ? state.held : nil
    }

    private func logSuppressed(_ held: Int, _ handler: any LogHandler) {
        let handler = (handler as? Handler)?.inner ?? handler
        handler.log(
            event: LogEvent(
                level: .warning,
                message:
                    "\(held) log lines were left out: more than \(Self.lines), or \(Self.errors) errors, came within \(Self.window.text)",
                metadata: nil, source: nil, file: #fileID, function: #function, line: #line))
    }

    private struct Handler: LogHandler {
        var inner: any LogHandler
        let ceiling: LogCeiling

        var logLevel: Logger.Level {
            get { inner.logLevel }
            set { inner.logLevel = newValue }
        }
        var metadata: Logger.Metadata {
            get { inner.metadata }
            set { inner.metadata = newValue }
        }
        var metadataProvider: Logger.MetadataProvider? {
            get { inner.metadataProvider }
            set { inner.metadataProvider = newValue }
        }

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { inner[metadataKey: key] }
            set { inner[metadataKey: key] = newValue }
        }

        func log(event: LogEvent) { ceiling.forward(event, to: inner) }
    }
}
