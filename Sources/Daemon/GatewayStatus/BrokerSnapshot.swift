import APIDocuments
import Environment
package import MQTTLink
import Model
import SharedFeeds

/// A broker in ``StatusSnapshot``.
package struct BrokerSnapshot: Sendable {
    /// Just over two of their reports.
    private static let silenceOfSlowSensors: Duration = .seconds(130 * 60)

    package let name: String
    package let link: LinkStatus
    /// Messages that were stored although they may be redeliveries.
    let possibleDuplicates: Int
    /// `nil` if no other gateway may read the broker.
    package let shared: SharedBrokerSnapshot?
    let stamps: StampsSnapshot
    /// `true` for a broker of the site that has no sensors now, and so is silent.
    package var isStandby = false
    /// `true` for the broker of a board that is away. That has a condition of its own.
    package var isAway = false
    /// `true` if all its sensors report only about once an hour, and the owner has set no time for a silence.
    package var hasOnlySlowSensors: Bool = false
    /// See `PublishStatus.eventsSkipped`.
    package var eventsSkipped: UInt64 = 0
    /// The filters of wills and answers that the configuration does not name. Their refusal is no fault.
    package var impliedFilters: Set<String> = []

    package init(
        _ name: String, _ link: LinkStatus, possibleDuplicates: Int, shared: SharedBrokerSnapshot?,
        stamps: StampsSnapshot
    ) {
        self.name = name
        self.link = link
        self.possibleDuplicates = possibleDuplicates
        self.shared = shared
        self.stamps = stamps
    }

    /// How long it has been connected without a message, once that is longer than the configured alarm.
    func silence(now: MonotonicInstant) -> Duration? {
        guard link.isSilent, !isStandby, let silence = (link.lastMessageAt ?? link.since)?.duration(to: now)
        else { return nil }
        return hasOnlySlowSensors && silence < Self.silenceOfSlowSensors ? nil : silence
    }

    var outage: Condition? {
        guard link.state != .connected, link.state != .connecting || link.isRecovering, !isAway else { return nil }
        let error = link.lastFailure.map { ": \($0.message)" } ?? ""
        return Condition(.brokerUnavailable, name, "broker \(name) is \(link.state.rawValue)\(error)")
    }

    /// Those besides an ``outage``.
    func conditions(now: MonotonicInstant) -> [Condition] {
        var conditions = link.refusedFilters.filter { !impliedFilters.contains($0.filter) }.map {
            Condition(.subscriptionRefused, name, "broker \(name) refuses \($0.filter): \($0.reason)")
        }
        if let silence = silence(now: now) {
            let filters = link.filters.prefix(3).joined(separator: ", ") + (link.filters.count > 3 ? ", …" : "")
            let text = "broker \(name) is connected, but there was no message for \(filters) in \(silence.text)"
            conditions.append(Condition(.brokerSilent, name, text))
        }
        return conditions + stamps.conditions(broker: name) + (shared?.conditions(broker: name) ?? [])
    }

    func document(now: MonotonicInstant) -> BrokerDocument {
        var broker = BrokerDocument()
        broker.name = name
        broker.state = link.state.rawValue
        broker.error = link.lastFailure?.message
        broker.received = Int(clamping: link.messages)
        broker.batches = Int(clamping: link.batches)
        broker.connects = Int(clamping: link.connects)
        broker.failures = Int(clamping: link.failures)
        broker.sessionsForgotten = Int(clamping: stamps.losses.lostSessions)
        broker.possibleDuplicates = possibleDuplicates
        broker.silence = silence(now: now).map { Int($0.components.seconds) }
        broker.sessionExpiry = link.grantedExpiry.map { Int($0.components.seconds) }
        broker.refused = link.refusedFilters.map { refused in
            BrokerDocument.RefusedFilter {
                $0.filter = refused.filter
                $0.reason = refused.reason
            }
        }
        broker.stamps = stamps.document
        broker.shared = shared?.document(broker: name)
        return broker
    }
}
