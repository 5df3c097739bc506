import Glibc
package import Model

/// A serial port or a TCP connection for a thread that may block. Waits end when the task is cancelled. It closes when
/// the object is released.
package final class ByteStream {
    package struct Failure: Error, Sendable, CustomStringConvertible {
        /// The place, the fault and what to check.
        package let description: String
    }

    private let descriptor: CInt
    private let name: String
    private let isSocket: Bool

    private static let speeds = [B300, B600, B1200, B2400, B4800, B9600, B19200, B38400, B57600, B115200, B230400]
    /// A wait looks for its cancellation this often.
    private static let waitStep = Duration.milliseconds(200)

    private init(_ descriptor: CInt, name: String, isSocket: Bool) {
        self.descriptor = descriptor
        self.name = name
        self.isSocket = isSocket
    }

    deinit { close(descriptor) }

    /// Locks the port, as two readers would take each other's bytes.
    package static func serial(_ settings: SerialSettings) throws(Failure) -> ByteStream {
        let descriptor = open(settings.path, O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { throw failure(errno, at: settings.path) }
        let stream = ByteStream(descriptor, name: settings.path, isSocket: false)
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else { throw failure(EBUSY, at: settings.path) }
        var mode = termios()
        guard tcgetattr(descriptor, &mode) == 0 else { throw failure(errno, at: settings.path) }
        cfmakeraw(&mode)
        mode.c_iflag = tcflag_t(settings.parity == .none ? 0 : INPCK) | tcflag_t(settings.dataBits == 7 ? ISTRIP : 0)
        mode.c_cflag = tcflag_t(CREAD | CLOCAL | (settings.dataBits == 7 ? CS7 : CS8))
        if settings.stopBits == 2 { mode.c_cflag |= tcflag_t(CSTOPB) }
        if settings.parity != .none { mode.c_cflag |= tcflag_t(settings.parity == .odd ? PARENB | PARODD : PARENB) }
        cfsetspeed(&mode, speed_t(speeds[SerialSettings.baudRates.firstIndex(of: settings.baud) ?? 0]))
        // A pseudo-terminal takes the settings, but reports that it has no parity.
        guard tcsetattr(descriptor, TCSANOW, &mode) == 0 || errno == EINVAL && isPseudoTerminal(settings.path) else {
            throw failure(errno, at: settings.path)
        }
        tcflush(descriptor, TCIOFLUSH)
        return stream
    }

    private static func isPseudoTerminal(_ path: String) -> Bool { File.resolved(path).hasPrefix("/dev/pts/") }

    /// - Parameter timeout: For each address of the host.
    package static func connect(host: String, port: Int, timeout: Duration) throws(Failure) -> ByteStream {
        let name = "\(host):\(port)"
        var hints = addrinfo()
        hints.ai_socktype = CInt(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, "\(port)", &hints, &found) == 0, let first = found?.pointee else {
            throw Failure(description: "the name \(host) cannot be resolved; check host")
        }
        defer { freeaddrinfo(found) }
        var code = ETIMEDOUT
        for address in sequence(first: first, next: { $0.ai_next?.pointee }).prefix(3) {
            let kind = SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
            let stream = ByteStream(socket(address.ai_family, CInt(kind), 0), name: name, isSocket: true)
            code = Glibc.connect(stream.descriptor, address.ai_addr, address.ai_addrlen) == 0 ? 0 : errno
            if code == EINPROGRESS {
                var size = socklen_t(MemoryLayout<CInt>.size)
                code = ETIMEDOUT
                if try stream.wait(for: POLLOUT, timeout) {
                    getsockopt(stream.descriptor, SOL_SOCKET, SO_ERROR, &code, &size)
                }
            }
            guard code == 0 else { continue }
            stream.setSocketOptions()
            return stream
        }
        throw failure(code, at: name)
    }

    /// A server that has lost its power is noticed within a minute, also if nothing is sent to it.
    private func setSocketOptions() {
        let tcp = CInt(IPPROTO_TCP)
        let options: [(level: CInt, name: CInt, value: CInt)] = [
            (tcp, TCP_NODELAY, 1), (SOL_SOCKET, SO_KEEPALIVE, 1), (tcp, TCP_KEEPIDLE, 30), (tcp, TCP_KEEPINTVL, 10),
            (tcp, TCP_KEEPCNT, 3),
        ]
        for var option in options {
            setsockopt(descriptor, option.level, option.name, &option.value, socklen_t(MemoryLayout<CInt>.size))
        }
    }

    /// Returns as soon as there are bytes, and without any after the timeout. Throws at the end of the stream.
    package func read(within timeout: Duration) throws(Failure) -> [UInt8] {
        guard try wait(for: POLLIN, timeout) else { return [] }
        var buffer = [UInt8](repeating: 0, count: 4096)
        let count = Glibc.read(descriptor, &buffer, buffer.count)
        if count < 0, errno == EAGAIN || errno == EINTR { return [] }
        guard count > 0 else { throw Self.failure(count < 0 ? errno : isSocket ? ECONNRESET : ENODEV, at: name) }
        return Array(buffer[..<count])
    }

    /// For a few hundred bytes, which fit the kernel's buffer unless the other side hangs.
    package func write(_ bytes: [UInt8]) throws(Failure) {
        let count =
            isSocket
            ? send(descriptor, bytes, bytes.count, CInt(MSG_NOSIGNAL)) : Glibc.write(descriptor, bytes, bytes.count)
        guard count == bytes.count else { throw Self.failure(count < 0 ? errno : EAGAIN, at: name) }
    }

    /// Returns `false` after the timeout.
    private func wait(for event: CInt, _ timeout: Duration) throws(Failure) -> Bool {
        var left = max(timeout, .zero)
        repeat {
            guard !Task.isCancelled else { throw Failure(description: "stopped") }
            var request = pollfd(fd: descriptor, events: Int16(event), revents: 0)
            let step = min(left, Self.waitStep)
            if poll(&request, 1, CInt((step.nanoseconds + 999_999) / 1_000_000)) > 0 { return true }
            left -= step
        } while left > .zero
        return false
    }

    /// The login prompt on a board's own UART takes the port away from the group `dialout`.
    private static func mayBeConsole(_ path: String) -> Bool {
        ["/dev/ttyS", "/dev/ttyAMA"].contains(where: File.resolved(path).hasPrefix)
    }

    private static func failure(_ code: CInt, at name: String) -> Failure {
        let reason = String(cString: strerror(code))
        let text =
            switch code {
            case EACCES where mayBeConsole(name):
                "\(reason); run sudo covey init --drivers, and turn off the serial console if it uses this port"
            case EPERM, EACCES: "\(reason); run sudo covey init --drivers"
            case EBUSY: "another program or [[device]] uses the port"
            case ENOTTY: "this is not a serial port"
            case ETIMEDOUT, EHOSTUNREACH, ENETUNREACH: "does not answer; check host"
            case ECONNREFUSED: "\(reason); check the port, and that the device has this service enabled"
            case ECONNRESET, EPIPE: "the other side has closed the connection; it may accept only one client"
            default: reason
            }
        return Failure(description: "\(name): \(text)")
    }
}
