import Glibc

/// The reader closed standard output, as `head` does. This is not an error, but there is nothing left to do.
package struct BrokenPipe: Error {}

/// Buffered output to standard output or to a new file. Write errors are thrown, so that a full disk cannot truncate an
/// answer unnoticed.
package final class Output {
    private var buffer: [UInt8] = []
    private let descriptor: Int32
    private let name: String
    private let isTerminal: Bool
    private static let bufferBytes = 64 * 1024

    package init() {
        signal(SIGPIPE, SIG_IGN)
        descriptor = STDOUT_FILENO
        name = "standard output"
        isTerminal = isatty(STDOUT_FILENO) == 1
    }

    /// Creates the file. Throws if it exists.
    package init(newFile path: String, mode: UInt32 = 0o640) throws {
        descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        name = path
        isTerminal = false
        guard descriptor < 0 else { return }
        let reason = errno == EEXIST ? "it already exists and is not changed" : String(cString: strerror(errno))
        throw Failure(.usage, "\(path): \(reason)")
    }

    /// Writes the rest of the buffer, and syncs a file to disk.
    package func finish() throws {
        try flush()
        guard descriptor != STDOUT_FILENO else { return }
        if fsync(descriptor) != 0 { throw Failure(.unhealthy, "\(name): \(String(cString: strerror(errno)))") }
    }

    package func write(_ text: String) throws { try write(text.utf8) }

    package func write(_ bytes: some Sequence<UInt8>) throws {
        buffer.append(contentsOf: bytes)
        if buffer.count >= Self.bufferBytes { try flush() }
    }

    package func line(_ text: String) throws {
        buffer.append(contentsOf: text.utf8)
        try write(CollectionOfOne(UInt8(ascii: "\n")))
    }

    /// Writes a line that has texts of devices. Files and pipes get them unchanged, and a terminal as
    /// ``printable(_:)``.
    package func record(_ text: String) throws { try line(isTerminal ? printable(text) : text) }

    /// The same for UTF-8.
    package func record(_ bytes: ArraySlice<UInt8>) throws {
        guard !isTerminal else { return try record(String(decoding: bytes, as: UTF8.self)) }
        buffer.append(contentsOf: bytes)
        buffer.append(UInt8(ascii: "\n"))
        if buffer.count >= Self.bufferBytes { try flush() }
    }

    package func flush() throws {
        guard !buffer.isEmpty else { return }
        if isTerminal {
            Progress.clear()
            buffer = Self.withoutHiddenControls(buffer)
        }
        var done = 0
        defer { buffer.removeAll(keepingCapacity: true) }
        while done < buffer.count {
            let count = buffer.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress! + done, $0.count - done) }
            if count < 0 {
                if errno == EINTR { continue }
                if errno == EPIPE { throw BrokenPipe() }
                throw Failure(.unhealthy, "\(name): \(String(cString: strerror(errno)))")
            }
            done += count
        }
    }

    /// JSON may contain C1 controls and direction overrides as they are, and a terminal would obey them. Their escapes
    /// mean the same in JSON.
    private static func withoutHiddenControls(_ bytes: [UInt8]) -> [UInt8] {
        guard bytes.contains(where: { $0 >= 0x80 }) else { return bytes }
        var text = ""
        for scalar in String(decoding: bytes, as: UTF8.self).unicodeScalars {
            switch scalar.value {
            case 0x80...0x9F: text += "\\u00" + String(scalar.value, radix: 16)
            case 0x202A...0x202E, 0x2066...0x2069: text += "\\u" + String(scalar.value, radix: 16)
            default: text.unicodeScalars.append(scalar)
            }
        }
        return Array(text.utf8)
    }
}

/// Width and colours of the terminal or pipe that standard output goes to.
package struct Terminal {
    /// In columns, 40 to 1000. A pipe has 80, or the value of `COLUMNS`.
    package let width: Int
    package let hasColour: Bool

    package init(width: Int, hasColour: Bool) {
        self.width = width
        self.hasColour = hasColour
    }

    package static let current: Terminal = {
        let size = width(of: STDOUT_FILENO)
        let columns = size ?? environment("COLUMNS").flatMap { Int($0) } ?? 80
        let wantsColour = environment("NO_COLOR") == nil && environment("TERM") != "dumb"
        return Terminal(width: min(max(columns, 40), 1000), hasColour: isatty(STDOUT_FILENO) == 1 && wantsColour)
    }()

    /// Columns of the terminal behind a descriptor. `nil` if there is no terminal or its width is unknown.
    package static func width(of descriptor: CInt) -> Int? {
        var size = winsize()
        guard isatty(descriptor) == 1, ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0 else {
            return nil
        }
        return Int(size.ws_col)
    }
}

/// The value of a variable; `nil` if it is not set or empty.
package func environment(_ name: String) -> String? {
    getenv(name).map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 }
}
