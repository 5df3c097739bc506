import Environment
import GatewayCore
import GatewayStatus
import Model
import Posix
import Rules
import Supervision
import Uploads

/// Looks at the gateway every ten seconds, so that conditions get their beginnings although nobody asks. Tells them to
/// the other gateways, reports the health, and writes the status line of `systemctl status` if it has changed.
struct HealthWatch: Sendable {
    let source: StatusSource
    let manager: ServiceManager

    /// Feeds the watchdog while the supervisors make progress. A hung disk does not stop them, so it is reported, and
    /// the gateway is not killed.
    private func feedWatchdog() async throws {
        guard let interval = manager.watchdogInterval else { return }
        let clock = source.context.clock
        while true {
            try await clock.sleep(for: interval / 3)
            if source.supervisor.lastProgress.duration(to: clock.now) < .seconds(20) { manager.feedWatchdog() }
        }
    }

    func run() async throws {
        async let _ = feedWatchdog()
        let clock = source.context.clock
        var written = ""
        var health = HealthReporter(context: source.context, duties: source.site.duties)
        var received = await source.snapshot().core.ledger.total.received
        while true {
            let began = clock.now
            try await clock.sleep(for: RuleTiming.faultCheckInterval)
            let status = await source.snapshot()
            if status.cluster != nil { await source.context.core.handle(.conditions(status.publishedConditions)) }
            await source.rules.checkFaults(status)
            await health.report(status)
            let total = status.core.ledger.total.received
            let rate = Double(total &- received) / began.duration(to: clock.now).inSeconds
            received = total
            let text = status.sentence(readingsPerSecond: rate)
            if text != written { manager.status(text) }
            written = text
        }
    }
}
