package import Environment
package import GatewaySetup
package import Model
import Synchronization
import TOMLConfiguration
import Threads

/// Looks at the configured certificates once a minute, on a thread of its own, as the status must not wait for a card.
package final class CertificateMonitor: Sendable {
    private struct State {
        var conditions: [Condition] = []
        var lastLook: (time: MonotonicInstant, configuredAt: UnixTime)?
        var isLooking = false
    }

    private static let interval = Duration.seconds(60)

    private let state = Mutex(State())

    /// Returns the result of the last look.
    package func conditions(of configuration: RunningConfiguration, now: MonotonicInstant, wall: UnixTime)
        -> [Condition]
    {
        state.withLock { state in
            let isCurrent = state.lastLook.map {
                $0.configuredAt == configuration.since && $0.time.duration(to: now) < Self.interval
            }
            guard isCurrent != true, !state.isLooking else { return state.conditions }
            state.lastLook = (now, configuration.since)
            let current = configuration.current
            let started: Void? = try? Thread.start("certificates") { [self] in
                let found = current.expiringCertificates(at: wall)
                self.state.withLock { state in
                    state.conditions = found
                    state.isLooking = false
                }
            }
            state.isLooking = started != nil
            return state.conditions
        }
    }
}
