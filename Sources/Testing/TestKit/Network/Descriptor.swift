import Glibc

/// A socket that is closed with its last reference. If it were closed while a thread waits on it, that thread could
/// soon read from another file with the same number.
package final class Descriptor: Sendable {
    package let number: Int32

    package init(_ number: Int32) {
        precondition(number >= 0, "no socket: \(errno)")
        self.number = number
    }

    deinit { _ = close(number) }

    /// Shuts the connection down, which wakes waiting threads.
    package func shutdown() {
        _ = Glibc.shutdown(number, Int32(SHUT_RDWR))
    }
}
