import Glibc

/// Sends notifications to systemd over `$NOTIFY_SOCKET` (`sd_notify`). Does nothing without a service manager.
package struct ServiceManager: Sendable {
    private let socketPath: String?
    /// Longest time between two calls of ``feedWatchdog()``; `nil` if there is no watchdog.
    package let watchdogInterval: Duration?

    package init() {
        socketPath = getenv("NOTIFY_SOCKET").map { String(cString: $0) }
        let microseconds = getenv("WATCHDOG_USEC").flatMap { Int64(String(cString: $0)) }
        let isForUs = getenv("WATCHDOG_PID").map { Int32(String(cString: $0)) == getpid() } ?? true
        watchdogInterval = isForUs ? microseconds.map { .microseconds($0) } : nil
    }

    /// `true` if there is a service manager.
    package var isPresent: Bool { socketPath != nil }

    package func ready(status: String) { send("READY=1\nSTATUS=\(status)\n") }
    /// Announces a reload, which ends with ``ready(status:)``.
    package func reloading() {
        var now = timespec()
        clock_gettime(CLOCK_MONOTONIC, &now)
        send("RELOADING=1\nMONOTONIC_USEC=\(Int64(now.tv_sec) * 1_000_000 + Int64(now.tv_nsec) / 1000)\n")
    }
    package func status(_ text: String) { send("STATUS=\(text)\n") }
    package func stopping() { send("STOPPING=1\n") }
    package func feedWatchdog() { send("WATCHDOG=1\n") }

    private func send(_ message: String) {
        guard let socketPath, let first = socketPath.utf8.first,
            first == UInt8(ascii: "/") || first == UInt8(ascii: "@")
        else { return }
        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return }
        defer { close(descriptor) }
        let bytes = Array(message.utf8)
        _ = UnixAddress(socketPath, isAbstract: first == UInt8(ascii: "@"))?.use {
            sendto(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL), $0, $1)
        }
    }
}
