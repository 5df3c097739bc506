import CGPIOD
import Catalogue
package import Devices
import Environment
import Glibc
import Model
import Synchronization
import Threads

/// Reads one line of a GPIO chip. It waits for edges on a thread of its own and leaves all decisions to
/// ``LineMachine``.
///
/// The line stays requested while ``run(_:)`` runs. If the chip is missing, in use or removed, it throws a
/// ``GPIOError``. The supervisor then runs the driver again, and a count continues at its last value. After a
/// restart or a reload, the port provides that. Its first reading has the quality `edges-missed`.
///
/// A line that another program has held is used within a minute of its release, or at once after a reload.
package final class GPIODriver: Driver {
    /// State that is kept between runs.
    private struct Memory {
        var count: UInt64 = 0
        var missed: UInt64 = 0
        var hasRun = false
    }

    private static let countTraits: TraitTable = {
        var traits = SeriesTraits(kind: .counter, role: .main)
        traits.isSentOnChange = true
        return TraitTable(metrics: [PulseMeter.metric: traits])
    }()

    package let settings: GPIOSettings
    private let bufferedEdges: Int
    private let memory = Mutex(Memory())

    /// - Parameter bufferedEdges: Number of edges that the kernel buffers while this process is busy, 16 to
    ///   ``bufferedEdgesLimit``. With libgpiod 1.x it is always 16.
    package init(_ settings: GPIOSettings, bufferedEdges: Int = GPIODriver.bufferedEdgesLimit) {
        self.settings = settings
        self.bufferedEdges = bufferedEdges
    }

    /// The version of the installed libgpiod, such as `1.6.3`; `nil` if there is none.
    package static var libraryVersion: String? {
        (try? Chip.openLibrary(for: ""))?.version().map { String(cString: $0) }
    }

    /// The largest buffer that the kernel provides for one line: one second at 1 kHz.
    package static let bufferedEdgesLimit = Int(COVEY_GPIO_EVENTS_MAX)

    /// The driver waits in `poll`.
    package var blocksThread: Bool { true }

    /// Number of edges known to be missed since the driver was created.
    package var edgesMissed: UInt64 { memory.withLock(\.missed) }

    /// Reads the line until the task is cancelled. Then it emits the remaining readings and returns within
    /// milliseconds. Throws ``GPIOError``.
    package func run(_ port: DriverPort) async throws {
        if let fault = settings.fault {
            throw GPIOError(.invalidSettings, place: settings.place, message: fault)
        }
        if !memory.withLock(\.hasRun), let count = port.countedPulses {
            memory.withLock { $0 = Memory(count: count, hasRun: true) }
        }
        let lastRate = settings.mode == .frequency ? await port.lastSample("frequency") : nil
        let wakeup: Wakeup
        do {
            wakeup = try Wakeup()
        } catch {
            throw GPIOError(.system, place: settings.place, message: "\(error)")
        }
        try await withTaskCancellationHandler {
            try watch(port, wakeup, lastRate: lastRate)
        } onCancel: {
            wakeup.signal()
        }
    }

    private func watch(_ port: DriverPort, _ wakeup: Wakeup, lastRate: Sample?) throws(GPIOError) {
        port.heartbeat()
        let line = try Chip(opening: settings.chip).request(settings, bufferedEdges: bufferedEdges)
        let clock = port.clock
        let from = clock.now.nanoseconds
        let level = try line.level()
        let before = memory.withLock { memory in
            defer { memory.hasRun = true }
            return memory
        }
        var machine = LineMachine(
            LineMachine.Plan(settings, isDebouncedByKernel: line.isDebouncedByKernel),
            level: level, from: from, until: clock.now.nanoseconds, settlingTime: settings.settlingTime.nanoseconds,
            count: before.count, isResumed: before.hasRun)
        if let hertz = lastRate?.value.asNumber { machine.resume(hertz: hertz) }

        while !Task.isCancelled {
            deliver(&machine, missedBefore: before.missed, to: port)
            try line.wait(for: wakeup, atMost: machine.deadline - clock.now.nanoseconds)
            port.heartbeat()
            // Read the clock before draining the edges, so that the machine has all edges up to this time.
            let now = clock.now.nanoseconds
            try line.drain(into: &machine)
            if machine.isLevelReadDue(at: now) { machine.levelRead(try line.level(), at: now) }
            machine.tick(at: now)
        }
        let now = clock.now.nanoseconds
        try line.drain(into: &machine)
        machine.finish(at: now)
        deliver(&machine, missedBefore: before.missed, to: port)
    }

    private func deliver(_ machine: inout LineMachine, missedBefore: UInt64, to port: DriverPort) {
        memory.withLock { memory in
            memory.count = machine.count
            memory.missed = missedBefore + machine.missed
        }
        let readings = machine.drainReadings()
        let confirmation = machine.takeConfirmation()
        guard !readings.isEmpty || confirmation != nil else { return }
        let time = EdgeTime(sampling: port.clock)
        if !readings.isEmpty { port.emit(readings.map { sample($0, time) }) }
        if let confirmation { port.confirm(sample(confirmation, time)) }
    }

    private func sample(_ reading: LineReading, _ time: EdgeTime) -> Sample {
        let timestamp = time.timestamp(at: reading.nanoseconds)
        switch reading.content {
        case .level(let level):
            return Sample(metric: "level", value: .flag(level), quality: reading.quality, timestamp: timestamp)
        case .count(let count):
            var sample = Sample(
                metric: PulseMeter.metric, value: .number(Double(count)), quality: reading.quality, timestamp: timestamp
            )
            sample.traits = Self.countTraits
            return sample
        case .frequency(let hertz):
            return Sample(
                metric: "frequency", unit: "Hz", value: .number(hertz), quality: reading.quality, timestamp: timestamp)
        }
    }
}
