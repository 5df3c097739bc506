import Environment
package import MQTTLink
import Model

/// A broker in ``StatusDocument``.
package struct BrokerDocument: Sendable {
    package let name: String
    package let link: LinkStatus
    /// Messages that were stored although they may be redeliveries.
    let possibleDuplicates: Int
    /// `nil` if no other gateway may read the broker.
    package let shared: SharedBrokerDocument?
    let stamps: StampsDocument
    /// `true` for a broker of the site that has no sensors now, and so is silent.
    package var isStandby = false
    /// `true` for the broker of a board that is away. That has a condition of its own.
    package var isAway = false

    package init(
        _ name: String, _ link: LinkStatus, possibleDuplicates: Int, shared: SharedBrokerDocument?,
        stamps: StampsDocument
    ) {
        self.name = name
        self.link = link
        self.possibleDuplicates = possibleDuplicates
        self.shared = shared
        self.stamps = stamps
    }

    /// How long it has been connected without a message, once that is longer than the configured alarm.
    func silence(now: MonotonicInstant) -> Duration? {
        link.isSilent && !isStandby ? (link.lastMessageAt ?? link.since)?.duration(to: now) : nil
    }

    var outage: Condition? {
        guard link.state != .connected, link.state != .connecting || link.isRecovering, !isAway else { return nil }
        let error = link.lastFailure.map { ": \($0.message)" } ?? ""
        return Condition(.brokerUnavailable, name, "broker \(name) is \(link.state.rawValue)\(error)")
    }

    /// Those besides an ``outage``.
    func conditions(now: MonotonicInstant) -> [Condition] {
        var conditions = link.refusedFilters.map {
            Condition(.subscriptionRefused, name, "broker \(name) refuses \($0.filter): \($0.reason)")
        }
        if let silence = silence(now: now) {
            let filters = link.filters.prefix(3).joined(separator: ", ") + (link.filters.count > 3 ? ", …" : "")
            let text = "broker \(name) is connected, but there was no message for \(filters) in \(silence.text)"
            conditions.append(Condition(.brokerSilent, name, text))
        }
        return conditions + stamps.conditions(broker: name) + (shared?.conditions(broker: name) ?? [])
    }

    func write(to json: inout JSONWriter, now: MonotonicInstant) {
        json.object { json in
            json.member("name", name)
            json.member("state", link.state.rawValue)
            json.member("error", link.lastFailure?.message)
            json.member("received", link.messages)
            json.member("batches", link.batches)
            json.member("connects", link.connects)
            json.member("failures", link.failures)
            json.member("sessions_forgotten", link.sessionsForgotten)
            json.member("possible_duplicates", possibleDuplicates)
            json.member("silent_s", silence(now: now)?.components.seconds)
            json.member("session_expiry_s", link.grantedExpiry?.components.seconds)
            json.key("refused")
            json.array { json in
                for refused in link.refusedFilters {
                    json.object { json in
                        json.member("filter", refused.filter)
                        json.member("reason", refused.reason)
                    }
                }
            }
            json.key("stamps")
            stamps.write(to: &json)
            json.key("shared")
            if let shared { shared.write(to: &json, broker: name) } else { json.null() }
        }
    }
}
