package import Model

/// The bytes that an upload causes on a network, in both directions and with TLS. Benchmarks.md has the measurements.
package struct TrafficCost: Sendable {
    private let perRequest: Double
    private let perReading: Double
    /// For a request of few readings, which compress badly.
    private let perFirstReading: Double
    /// For keep-alives.
    private let perMinute: Double

    private static let minutesPerMonth = 30.0 * 24 * 60
    /// A ping of MQTT, and the probe of TCP between two of them.
    package static let pingBytes = 310.0

    /// - Parameters:
    ///   - plain: Bytes of a reading in a request that is not compressed.
    ///   - compressed: The same in a large, compressed one; `nil` without compression.
    ///   - keepAlive: The time between two probes of an idle connection; `nil` if the connection is not the upload's
    ///     own.
    package init(perRequest: Double, plain: Double, compressed: Double? = nil, keepAlive: Duration?, probeBytes: Double)
    {
        self.perRequest = perRequest
        perFirstReading = plain
        perReading = compressed ?? plain
        perMinute = keepAlive.map { probeBytes * (.seconds(60) / $0) } ?? 0
    }

    /// The bytes of 30 days, for readings that come at random times.
    package func perMonth(readingsPerMinute rate: Double, linger: Duration, readingsPerRequest limit: Int) -> ByteCount
    {
        let readings = min(1 + rate * (linger / .seconds(60)), Double(limit))
        let request = perRequest + perFirstReading + (readings - 1) * perReading
        return ByteCount(Int64((request * rate / readings + perMinute) * Self.minutesPerMonth))
    }
}

extension BatchLayout {
    /// Bytes of a reading.
    package var plainBytes: Double { self == .json ? 125 : 22 }
    /// The same with gzip.
    package var compressedBytes: Double { self == .json ? 11 : 5 }
}
