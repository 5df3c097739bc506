import RingLog

extension Scenario {
    /// The policy of the rings when readings not yet uploaded fill them (`when_full`).
    var retention: RingOptions.Retention {
        faults.contains(.rejectNew) ? .rejectNew : faults.contains(.downsample) ? .downsample : .dropOldest
    }

    /// Factor by which readings come faster than usual, so that rings fill up during the fault phase.
    var loadFactor: Int64 { retention == .dropOldest ? 1 : 6 }

    /// Makes full rings likely if the policy is not the default: small rings, frequent readings, a required sink.
    mutating func crowdRings() {
        guard retention != .dropOldest else { return }
        pace = 1
        segments = segments.map { _ in 8 }
        requireFirstSink()
    }
}
