package import Model

/// One edge reported by the kernel.
package struct EdgeEvent: Hashable, Sendable {
    /// Time of the edge on `CLOCK_MONOTONIC`, recorded by the kernel.
    package let nanoseconds: Int64
    /// `true` for an edge to the active level.
    package let isRising: Bool
    /// Sequence number of the edge on its line, from 1; 0 if the kernel interface has none.
    package let sequence: UInt32

    package init(nanoseconds: Int64, isRising: Bool, sequence: UInt32 = 0) {
        self.nanoseconds = nanoseconds
        self.isRising = isRising
        self.sequence = sequence
    }
}

/// One reading of a line.
package struct LineReading: Hashable, Sendable {
    package enum Content: Hashable, Sendable {
        case level(Bool)
        case count(UInt64)
        /// Hertz.
        case frequency(Double)
    }

    package let content: Content
    /// ``Quality/good`` or ``Quality/edgesMissed``.
    package let quality: Quality
    /// Time on `CLOCK_MONOTONIC`, like the time of the edges.
    package let nanoseconds: Int64

    package init(_ content: Content, quality: Quality = .good, nanoseconds: Int64) {
        self.content = content
        self.quality = quality
        self.nanoseconds = nanoseconds
    }
}
