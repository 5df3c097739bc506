package import Glibc
import Synchronization

/// An error of a test's broker or publisher.
package struct MosquittoFailure: Error, CustomStringConvertible {
    package let description: String
}

/// A real mosquitto on a loopback port, with persistence in a folder of its own. It ends with its last reference.
package final class MosquittoBroker: Sendable {
    /// The path in Debian.
    package static let program = "/usr/sbin/mosquitto"
    /// Command prefix that kills the broker if the test run crashes. Every Debian has `setpriv`, a part of util-linux.
    package static let killWithParent = ["/usr/bin/setpriv", "--pdeathsig", "KILL"]

    package let port: Int
    /// The folder with its configuration, its database, and files of tests.
    package let directory: String
    private let wrapper: [String]
    private let process = Mutex<ChildProcess?>(nil)

    /// - Parameters:
    ///   - options: Additional lines of the configuration, for the listener on ``port``. An `allow_anonymous` there
    ///     replaces the default, `true`.
    ///   - wrapper: Command prefix. It must ensure that the broker does not outlive a test run.
    package init(options: [String] = [], under wrapper: [String] = MosquittoBroker.killWithParent) throws {
        guard access(Self.program, X_OK) == 0 else {
            throw MosquittoFailure(description: "\(Self.program) is missing: install the package mosquitto")
        }
        self.wrapper = wrapper
        port = try Self.freePort()
        directory = try Self.makeFolder()
        try configure(options: options)
    }

    deinit {
        current?.send(SIGKILL)
        for name in ["mosquitto.conf", "mosquitto.db", "mosquitto.db.new"] { _ = unlink("\(directory)/\(name)") }
        _ = rmdir(directory)
    }

    /// Replaces the configuration. The next ``start()`` applies it.
    package func configure(options: [String]) throws {
        var lines = [
            "listener \(port) 127.0.0.1", "persistence true", "persistence_location \(directory)/",
            "log_dest stderr", "connection_messages true", "set_tcp_nodelay true",
        ]
        if geteuid() == 0 { lines.append("user root") }
        lines += ["log_type error", "log_type warning", "log_type notice", "log_type information"]
        if !options.contains(where: { $0.hasPrefix("allow_anonymous") }) { lines.append("allow_anonymous true") }
        try Self.write((lines + options).joined(separator: "\n") + "\n", to: "\(directory)/mosquitto.conf")
    }

    /// Starts the broker, and returns when it accepts connections.
    package func start() async throws {
        let arguments = wrapper.dropFirst() + [Self.program, "-c", "\(directory)/mosquitto.conf"]
        let started = try ChildProcess(wrapper[0], Array(arguments))
        process.withLock { process in
            precondition(process?.isRunning != true, "the broker runs already")
            process = started
        }
        guard await started.waitForLog(containing: " running") else {
            throw MosquittoFailure(
                description: "mosquitto ended at once: \(started.log.suffix(5).joined(separator: "; "))")
        }
    }

    /// Stops the broker, which saves its sessions and messages.
    package func stop() async {
        thaw()
        // mosquitto ignores a signal between the log line "running" and its main loop.
        let asking = Task { [current] in
            while !Task.isCancelled {
                current?.send(SIGTERM)
                try await Task.sleep(for: .milliseconds(200))
            }
        }
        defer { asking.cancel() }
        _ = await current?.waitForExit()
    }

    /// Kills the broker as a crash would. State that it had not saved is lost.
    package func kill() async {
        await current?.kill()
    }

    /// Suspends the broker. The kernel still acknowledges its TCP segments.
    package func freeze() {
        current?.send(SIGSTOP)
    }

    package func thaw() {
        current?.send(SIGCONT)
    }

    /// Returns `true` when a line of the current process's log contains `text`, and `false` if it ends without one.
    @discardableResult
    package func waitForLog(containing text: String) async -> Bool {
        await current?.waitForLog(containing: text) ?? false
    }

    /// Id of the current process; 0 while none runs.
    package var processID: pid_t {
        guard let current, current.isRunning else { return 0 }
        return current.processID
    }

    /// The log of the current process so far.
    package var log: [String] { current?.log ?? [] }

    /// The process started last.
    private var current: ChildProcess? { process.withLock { $0 } }

    /// Returns a free port below the range from which the kernel assigns ports itself: a port of that range could be
    /// assigned to another program before the broker uses it. No other test gets the same port.
    package static func freePort() throws -> Int {
        for _ in 0..<1000 {
            // Even, as the port after that of a cluster belongs to its invitations.
            let port = 2 * Int.random(in: 6_000..<16_000)
            let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
            guard descriptor >= 0 else { throw systemFailure("socket") }
            defer { _ = close(descriptor) }
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_port = UInt16(port).bigEndian
            address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
            let result = withUnsafePointer(to: &address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
                }
            }
            if result == 0, PortReservation.reserve(port) { return port }
        }
        throw MosquittoFailure(description: "no free port between 12000 and 32000")
    }

    private static func makeFolder() throws -> String {
        var template = Array("/tmp/covey-mosquitto-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw systemFailure("mkdtemp") }
        return String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    /// Writes a small file that only its owner can read.
    package static func write(_ text: String, to path: String) throws {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw systemFailure(path) }
        defer { _ = close(descriptor) }
        let bytes = Array(text.utf8)
        guard Glibc.write(descriptor, bytes, bytes.count) == bytes.count else { throw systemFailure(path) }
    }

    /// Returns the text of a small file.
    static func read(_ path: String) throws -> String {
        guard let file = fopen(path, "re") else { throw systemFailure(path) }
        defer { fclose(file) }
        var bytes = [UInt8](repeating: 0, count: 1 << 20)
        let count = fread(&bytes, 1, bytes.count, file)
        return String(decoding: bytes.prefix(count), as: UTF8.self)
    }

    private static func systemFailure(_ what: String, _ code: Int32 = errno) -> MosquittoFailure {
        MosquittoFailure(description: "\(what): \(String(cString: strerror(code)))")
    }
}
