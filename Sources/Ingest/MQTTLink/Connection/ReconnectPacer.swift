import Model

/// Computes the delay before a reconnect. Pure: callers pass the random generator.
package struct ReconnectPacer: Sendable {
    /// Minimum delay, so that a broker is never flooded with attempts.
    private static let shortest = Duration.milliseconds(100)

    private let settings: ReconnectSettings
    private var failures = 0

    package init(_ settings: ReconnectSettings) {
        self.settings = settings
    }

    /// Number of failed attempts and short connections since the last stable connection.
    package var failuresInRow: Int { failures }

    /// Returns the delay after a failed attempt or a lost connection. `connectedFor`: duration of the connection; `nil`
    /// if there was none.
    package mutating func failed(
        connectedFor: Duration?, isLocal: Bool = false, using generator: inout some RandomNumberGenerator
    ) -> Duration {
        if let connectedFor, connectedFor >= settings.stableAfter { failures = 0 }
        let cap = isLocal ? settings.localCap ?? settings.cap : settings.cap
        let limit = settings.base.doubled(failures, upTo: cap).nanoseconds
        failures += 1
        let shortest = min(Self.shortest.nanoseconds, limit)
        return .nanoseconds(Int64.random(in: shortest...max(shortest, limit), using: &generator))
    }
}
