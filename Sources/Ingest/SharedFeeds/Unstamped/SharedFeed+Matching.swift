// Pure.
import Environment
import Model

/// Finds the message that a report is about. Each report is for one message, and may arrive before or after it.
///
/// Messages with the same content have the same key. A report about a message that this gateway never received must not
/// be applied to a later one, which would be lost. Only the arrival times can tell them apart.
extension SharedFeed {
    /// Uses up a report that the message is durable elsewhere. Returns `false` if there is none.
    mutating func consumeReport(_ message: SharedMessage) -> Bool {
        // Brokers always queue QoS 1, so each of these reports has its message, however live the messages seem.
        let isInBacklog = isFromQueue(message) || (message.messageID > 0 && mayBeQueued(message))
        if isInBacklog, let arrival = unstamped.backlogReports.use(message) {
            noteMatch(message, arrivalAtOwner: arrival)
            return true
        }
        if message.wasInFlight, let arrival = unstamped.redeliveryReports.use(message) {
            unstamped.unacknowledgedSince = max(unstamped.unacknowledgedSince ?? arrival, arrival)
            return true
        }
        // A slow gateway was behind its reported progress. It has acknowledged nothing after the redelivered messages.
        if isInBacklog, message.messageID > 0, let since = unstamped.unacknowledgedSince {
            let earliest = since.advanced(by: .zero - settings.simultaneousArrivalSkew)
            if unstamped.redeliveryReports.use(message, where: { $0 >= earliest }) != nil { return true }
        }
        let rule = reportRule(for: message)
        guard let arrival = unstamped.earlyReports.use(message, where: rule.applies) else { return false }
        noteMatch(message, arrivalAtOwner: arrival)
        return true
    }

    /// `true` if the broker had queued the message. At a high rate live messages are flagged like queued ones.
    func isFromQueue(_ message: SharedMessage) -> Bool {
        (message.isQueued || message.isRedelivery)
            && !(message.messageID > 0 ? unstamped.isLive.atLeastOnce : unstamped.isLive.atMostOnce)
    }

    /// On an uneven network, the link takes some of the first messages for live ones although they were queued.
    private func mayBeQueued(_ message: SharedMessage) -> Bool {
        guard !message.isQueued, message.messageID > 0, hasSession, let connectedAt = unstamped.connectedAt else {
            return message.isQueued
        }
        return message.arrival <= connectedAt.advanced(by: settings.simultaneousArrivalSkew)
    }

    private mutating func noteMatch(_ message: SharedMessage, arrivalAtOwner: MonotonicInstant) {
        let skew = settings.simultaneousArrivalSkew
        // The owner may have read a message from just before the connection a little later.
        guard let settled = unstamped.connectedAt?.advanced(by: skew) else { return }
        let isSimultaneous =
            min(arrivalAtOwner, message.arrival) >= settled && arrivalAtOwner.advanced(by: skew) >= message.arrival
        if message.messageID > 0 {
            unstamped.simultaneousMatches = isSimultaneous ? unstamped.simultaneousMatches + 1 : 0
            if unstamped.simultaneousMatches >= SharedFeedLimits.matchesToEndBacklog {
                unstamped.isLive.atLeastOnce = true
            }
        } else if isSimultaneous {
            unstamped.isLive.atMostOnce = true
        }
    }

    /// Removes a message that is durable elsewhere from the memory, or keeps the report until the message arrives. Of
    /// messages with the same content the oldest is removed, so that as many remain as were not reported.
    mutating func applyReport(_ report: Report) {
        let isFromAbsence = unstamped.connectedAt.map { report.arrival <= $0 } ?? false
        unstamped.absenceReports? += 1
        var memory = StandbyMemory()
        swap(&memory, &self.unstamped.memory)
        let found = memory.removeFirst(report) { message in
            // Messages from an earlier connection may still be in memory.
            if isFromAbsence {
                return mayBeQueued(message) || message.arrival <= unstamped.connectedAt ?? message.arrival
            }
            return reportRule(for: message).applies(report.arrival)
        }
        swap(&memory, &self.unstamped.memory)
        if let found {
            counts.confirmed += 1
            noteMatch(found, arrivalAtOwner: report.arrival)
        } else if isFromAbsence {
            unstamped.backlogReports.add(report)
        } else {
            unstamped.earlyReports.add(report)
        }
    }

    /// `true` if the message may be in the batch that the link still collects. Progress counts such messages as
    /// received.
    func mayBeUnadmitted(_ report: Report) -> Bool {
        guard let connectedAt = unstamped.connectedAt, report.arrival > connectedAt else { return false }
        return unstamped.lastReadAt.map { $0 <= report.arrival.advanced(by: settings.simultaneousArrivalSkew) } ?? true
    }

    /// Applies a report from a time in which this gateway received the messages. It may still remember the message, if
    /// the first report came while it was disconnected, or not have acknowledged it.
    mutating func applyEarlierReport(_ report: Report, missedSince: MonotonicInstant) {
        let latest = report.arrival.advanced(by: settings.simultaneousArrivalSkew)
        if unstamped.memory.removeFirst(report, where: { $0.earliestArrival <= latest }) != nil {
            counts.confirmed += 1
        } else if !isCurrent || !isConfirmed, report.arrival.advanced(by: settings.unacknowledgedAge) >= missedSince {
            unstamped.redeliveryReports.add(report)
        }
    }

    /// The reports that may be about one message, by the time at which their message reached its owner.
    private struct ReportRule {
        /// `nil` for no limit.
        var since: MonotonicInstant?
        /// A stricter limit for reports from before `handOver`, or for all if that is `nil`.
        var strict: (since: MonotonicInstant, handOver: MonotonicInstant?)?

        func applies(_ arrival: MonotonicInstant) -> Bool {
            if let since, arrival < since { return false }
            guard let strict, strict.handOver.map({ arrival < $0 }) ?? true else { return true }
            return arrival >= strict.since
        }
    }

    private func reportRule(for message: SharedMessage) -> ReportRule {
        var rule = ReportRule()
        guard !isFromQueue(message) else { return rule }
        let simultaneity = Duration.zero - settings.simultaneousArrivalSkew
        // Until the hand-over, a broker may still be working through its queue for this gateway. So it may afterwards
        // while QoS 1 arrives without a pause: a repeated payload can match a later report, and only seem to be live.
        let mayBeLate = message.isQueued && message.messageID > 0
        if let confirmedAt, message.arrival >= confirmedAt, !mayBeLate { rule.since = early(message.earliestArrival) }
        if let added = unstamped.addedAt[message.route] {
            let subscribed = min(added, message.earliestArrival).advanced(by: simultaneity)
            rule.since = max(rule.since ?? subscribed, subscribed)
        }
        // Brokers need not queue QoS 0, so a gateway that has just connected gets reports about messages that it never
        // receives. But they do not hold it back either.
        if message.messageID == 0 { rule.strict = (message.earliestArrival.advanced(by: simultaneity), confirmedAt) }
        return rule
    }
}
