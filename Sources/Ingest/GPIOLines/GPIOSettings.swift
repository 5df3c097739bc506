/// The settings for reading one line of a chip.
package struct GPIOSettings: Hashable, Sendable {
    /// A line, identified by its number on the chip or by the name that the board defines.
    package enum Line: Hashable, Sendable, CustomStringConvertible {
        case number(UInt32)
        case name(String)

        package var description: String {
            switch self {
            case .number(let number): String(number)
            case .name(let name): name
            }
        }
    }

    /// The edges to report. *Rising* means to the active level, which is low on an active-low line.
    package enum Edge: String, Hashable, Sendable, CaseIterable {
        case rising
        case falling
        case both
        /// No edges: the level is sampled at the interval. Only for ``Mode/level``.
        case none
    }

    /// The kind of readings.
    package enum Mode: String, Hashable, Sendable, CaseIterable {
        /// Metric `level`, `true` if active: one reading at the start, and one for each selected edge.
        case level
        /// Metric `count`: number of selected edges, which continues from the last stored one. Reported at the
        /// interval if it has changed.
        case count
        /// Metric `frequency` in hertz, at the interval. Without edges, 0 is reported once.
        case frequency
    }

    /// The bias resistor in the chip.
    package enum Bias: String, Hashable, Sendable, CaseIterable {
        case asIs = "as-is"
        case disabled
        case pullUp = "pull-up"
        case pullDown = "pull-down"
    }

    /// A chip's name (`gpiochip0`), its label (`pinctrl-bcm2835`), or the path of its device.
    package let chip: String
    package let line: Line
    package let mode: Mode
    package let edge: Edge
    package let bias: Bias
    package let activeLow: Bool
    /// How long a level must be stable before it counts; with zero every edge counts. If the kernel debounces, the
    /// change has the time at the end of this period. If the driver must, it has the time of the edge.
    package let debounce: Duration
    /// Time between reports of a count, a frequency or a sampled level.
    package let interval: Duration

    /// - Parameter edge: `nil` selects the default of the mode: `both` for levels, `rising` for counts and frequencies.
    package init(
        chip: String, line: Line, mode: Mode = .level, edge: Edge? = nil, bias: Bias = .asIs, activeLow: Bool = false,
        debounce: Duration = .zero, interval: Duration = .seconds(1)
    ) {
        self.chip = chip
        self.line = line
        self.mode = mode
        self.edge = edge ?? (mode == .level ? .both : .rising)
        self.bias = bias
        self.activeLow = activeLow
        self.debounce = debounce
        self.interval = interval
    }
}

extension GPIOSettings {
    /// The maximum is longer than any contact bounces, and far below the kernel's limit of 32 bits of microseconds.
    package static let debounceRange: ClosedRange<Duration> = .zero ... .seconds(10)
    /// The kernel's debounce counts in ticks of up to 10 ms and would suppress pulses that last only a few ticks.
    private static let shortestKernelDebounce = Duration.milliseconds(50)
    /// For shorter intervals, report each edge as a reading instead. With longer ones, nothing would show that the line
    /// still works.
    package static let intervalRange: ClosedRange<Duration> = .milliseconds(10) ... .seconds(86400)

    /// The fault of these settings in one line; `nil` if they are valid.
    package var fault: String? {
        if chip.isEmpty { return "the chip has no name" }
        if line == .name("") { return "the line has no name" }
        if !Self.debounceRange.contains(debounce) { return "debounce must be 0 to 10 s" }
        if !Self.intervalRange.contains(interval) { return "interval must be 10 ms to 1 d" }
        guard edge == .none else { return nil }
        if mode != .level { return "mode \"\(mode.rawValue)\" needs edges: set edge to rising, falling or both" }
        return debounce == .zero ? nil : "debounce needs edges: set edge to rising, falling or both"
    }

    /// The debounce period for the kernel. With zero the driver debounces, using the kernel's timestamps of the edges.
    var kernelDebounce: Duration { debounce < Self.shortestKernelDebounce ? .zero : debounce }

    /// The time until the first level is known. A false level may last for one debounce period, and the true one takes
    /// another to pass the debounce.
    package var settlingTime: Duration { debounce * 2 }

    /// The edges that the kernel reports. To detect bounces, the driver needs the edges of both directions.
    var watchedEdge: Edge {
        edge != .none && debounce > .zero ? .both : edge
    }
}
