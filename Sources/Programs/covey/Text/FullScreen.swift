import Console
import Glibc

/// The terminal's alternate screen, with input key by key. Signals that end the program restore the terminal.
enum FullScreen {
    /// Written once, before the signal handlers that read it.
    nonisolated(unsafe) private static var saved = termios()

    static func enter() {
        tcgetattr(STDIN_FILENO, &saved)
        for number in [SIGINT, SIGTERM, SIGHUP, SIGQUIT] {
            signal(number) {
                FullScreen.leave()
                _exit(128 + $0)
            }
        }
        signal(SIGTSTP, SIG_IGN)
        var raw = saved
        raw.c_lflag &= ~tcflag_t(ICANON | ECHO)
        tcsetattr(STDIN_FILENO, TCSANOW, &raw)
        send("\u{1B}[?1049h\u{1B}[?25l\u{1B}[?7l")
    }

    static func leave() {
        send("\u{1B}[?7h\u{1B}[?25h\u{1B}[?1049l")
        tcsetattr(STDIN_FILENO, TCSANOW, &saved)
    }

    static var size: (terminal: Terminal, rows: Int) {
        var size = winsize()
        guard ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0, size.ws_row > 0 else { return (.current, 24) }
        return (
            Terminal(width: min(max(Int(size.ws_col), 40), 1000), hasColour: Terminal.current.hasColour),
            Int(size.ws_row)
        )
    }

    static func draw(_ lines: [String]) throws {
        let output = Output()
        try output.write("\u{1B}[H" + lines.map { "\u{1B}[K" + $0 }.joined(separator: "\n") + "\u{1B}[J")
        try output.flush()
    }

    /// The keys of the next second, with escape sequences as `[A`; `nil` if the terminal is gone.
    static func keys() -> [String]? {
        var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        guard poll(&input, 1, 1000) > 0 else { return [] }
        var buffer = [UInt8](repeating: 0, count: 256)
        let count = read(STDIN_FILENO, &buffer, 256)
        guard count > 0 else { return nil }
        let parts = String(decoding: buffer[..<count], as: UTF8.self).split(
            separator: "\u{1B}", omittingEmptySubsequences: false)
        return parts[0].map(String.init) + parts.dropFirst().map(String.init)
    }

    private static func send(_ codes: StaticString) {
        _ = write(STDOUT_FILENO, codes.utf8Start, codes.utf8CodeUnitCount)
    }
}
