import CGPIOD
import Glibc
import Threads

/// A requested line. It is released when this value ends. Belongs to one thread.
struct RequestedLine: ~Copyable {
    let isDebouncedByKernel: Bool
    /// Size of the kernel's buffer. If one read returns this many edges without sequence numbers, some may be lost.
    private let bufferSize: Int
    private let place: String
    private let library: covey_gpio_library
    private let line: OpaquePointer
    private let descriptor: Int32
    private let events: UnsafeMutableBufferPointer<covey_gpio_event>

    init(_ line: OpaquePointer, of library: covey_gpio_library, place: String) {
        self.library = library
        self.line = line
        self.place = place
        descriptor = library.line_get_fd(line)
        isDebouncedByKernel = library.line_is_debounced(line)
        bufferSize = Int(library.line_get_buffer_size(line))
        events = .allocate(capacity: Int(COVEY_GPIO_EVENTS_MAX))
    }

    deinit {
        events.deallocate()
        library.line_release(line)
    }

    /// `true` if the line is active.
    func level() throws(GPIOError) -> Bool {
        let value = library.line_get_value(line)
        guard value >= 0 else { throw failure(errno) }
        return value == 1
    }

    func setLevel(_ isActive: Bool) throws(GPIOError) {
        guard library.line_set_value(line, isActive) == 0 else { throw failure(errno) }
    }

    /// Waits for an edge, the wake-up or the timeout, whichever comes first.
    func wait(for wakeup: Wakeup, atMost nanoseconds: Int64) throws(GPIOError) {
        // Rounded up, because a wait that ends before its deadline would cause a busy loop.
        let milliseconds = Int32(clamping: (max(nanoseconds, 0) + 999_999) / 1_000_000)
        // `poll` ignores negative descriptors, which lines without edges have.
        let polled: [pollfd] = [
            pollfd(fd: wakeup.descriptor, events: Int16(POLLIN), revents: 0),
            pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0),
        ]
        var descriptors = polled
        guard poll(&descriptors, nfds_t(descriptors.count), milliseconds) >= 0 else {
            if errno == EINTR { return }
            throw GPIOError(.system, place: place, message: "cannot wait for edges: \(describe(errno: errno))")
        }
        let gone = Int16(POLLERR | POLLHUP | POLLNVAL)
        guard descriptors[1].revents & gone == 0 else { throw failure(ENODEV) }
    }

    /// Limit of full buffers per round, so that the thread can be cancelled during a flood of edges.
    private static let readsPerRound = 16

    /// Passes pending edges to the state machine, oldest first.
    func drain(into machine: inout LineMachine) throws(GPIOError) {
        guard descriptor >= 0 else { return }
        for _ in 0..<Self.readsPerRound {
            let read = library.line_read_events(line, events.baseAddress, events.count)
            guard read >= 0 else { throw failure(errno) }
            let batch = events.prefix(Int(read))
            for event in batch {
                machine.edge(
                    EdgeEvent(
                        nanoseconds: Int64(event.timestamp_ns), isRising: event.is_rising, sequence: event.sequence))
            }
            // Without sequence numbers (libgpiod 1.x), a full buffer drops the newest edges, so the lost ones came
            // after these.
            if batch.count == bufferSize, batch.last?.sequence == 0 { machine.bufferWasFull() }
            if batch.count < bufferSize { return }
        }
    }

    private func failure(_ code: Int32) -> GPIOError {
        switch code {
        case ENODEV, EBADF, EIO:
            GPIOError(
                .chipVanished, place: place,
                message: "the chip was removed (\(describe(errno: code))): was its driver or overlay unloaded?")
        default:
            GPIOError(.system, place: place, message: "cannot use the line: \(describe(errno: code))")
        }
    }
}
