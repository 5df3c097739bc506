import Duties
import GatewaySetup
import Model
import Rules
import TOMLConfiguration

/// What the daemon's `Notifier`s keep.
struct NotifierShell {
    var schedules: [DutyID: RetrySchedule] = [:]
    /// Those with an attempt under way.
    var busy: Set<DutyID> = []
}

extension Gateway {
    private static let requestTime: Duration = .milliseconds(300)

    /// Begins the attempts that are due. All notifiers lead to the site's phone.
    func notify() {
        for notifier in configuration.monitoring.notifiers.map({ configuration.duty(of: $0).id }) {
            guard peers.duties.holds(notifier), !notifiers.busy.contains(notifier),
                let delivery = rules.engine.nextDelivery(for: notifier, at: timestamp),
                notifiers.schedules[notifier]?.permits(delivery, now: uptime) ?? true
            else { continue }
            notifiers.busy.insert(notifier)
            ask {
                .sending(delivery, ticket: $0)
            } answer: { [self] _ in
                schedule(Self.requestTime) { [self] in finish(delivery, of: notifier) }
            }
        }
    }

    private func finish(_ delivery: Delivery, of notifier: DutyID) {
        notifiers.busy.remove(notifier)
        let hasReached = !site.outages.contains(.uplink)
        step(duties: .attempt(notifier, hasReached: hasReached))
        guard hasReached else {
            return notifiers.schedules[notifier, default: RetrySchedule()].failed(
                delivery, retryAfter: nil, now: uptime)
        }
        trace("notifies: \(delivery.members["text"] ?? "")")
        site.phone.append((site.timeline.now, delivery.members))
        _ = notifiers.schedules[notifier]?.finished(delivery)
        step(rules: .answered)
        step(rules: .responded(delivery, notifier: notifier, .receiver))
        step(rules: .finished(delivery, isDelivered: true))
    }
}
