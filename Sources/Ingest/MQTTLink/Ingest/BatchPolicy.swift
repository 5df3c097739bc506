package import Environment
import Model

/// The reason why a batch was closed.
package enum CloseReason: String, Hashable, Sendable, CaseIterable {
    /// The commit window ended.
    case window
    /// The batch reached half of Receive Maximum.
    case count
    case bytes
    /// The sender stopped in the middle of a stream, as one does that has reached its in-flight limit.
    case stalled
    /// The batch reached the known in-flight limit of the sender.
    case inFlight = "in-flight"
    /// A subscription waits, and cannot be sent without the acknowledgements of the batch.
    case subscription
    /// The link is being stopped.
    case stop
    /// The connection has ended, so the batch is not acknowledged.
    case disconnect
}

/// Decides when a batch of messages is committed and acknowledged.
///
/// A pure state machine without I/O or a clock: callers pass the time. It balances two goals. Each commit wears flash,
/// so a batch should last for the whole commit window. But a broker sends only a limited number of unacknowledged
/// messages (mosquitto: 20 by default, whatever the subscriber allows), so that a whole window would give 20 messages
/// and then silence.
///
/// The policy learns the sender's limit from one fact: **a sender at its limit is silent until it gets
/// acknowledgements, and then sends at once.** So every closed batch is also an experiment; see `InFlightEstimator`.
package struct BatchPolicy: Sendable {
    package struct Settings: Hashable, Sendable {
        /// How long the first message of a batch may wait for its commit. Capped at a quarter of the keep-alive,
        /// because keep-alive packets are queued behind the acknowledgements.
        package var window: Duration
        package var keepAlive: Duration
        /// The Receive Maximum sent to an MQTT 5 broker: 1 to 65,535.
        package var receiveMaximum: Int
        /// Limit for the payload and topic bytes of one batch. 1 MiB keeps a batch within a few blocks of the ring, and
        /// memory small.
        package var maximumBytes = 1 << 20

        package init(window: Duration, keepAlive: Duration, receiveMaximum: Int) {
            self.window = window
            self.keepAlive = keepAlive
            self.receiveMaximum = receiveMaximum
        }
    }

    package enum Decision: Hashable, Sendable {
        /// The batch is empty.
        case idle
        /// Ask again after new messages, or at this time.
        case collect(until: MonotonicInstant)
        case close(CloseReason)
    }

    /// Minimum silence for a stall. Scheduling, a slow link or a lost segment cause shorter ones with every sender.
    static let shortestStall = Duration.milliseconds(20)
    /// Silence is a stall if it is this many times longer than the average gap between messages. With random (Poisson)
    /// arrivals this happens by chance once in e^8 = 3,000 gaps.
    static let stallGaps = 8
    /// Minimum number of messages for a stall. Fewer messages do not show their rate well enough.
    static let smallestStall = 8

    let window: Duration
    let countLimit: Int
    let byteLimit: Int

    /// Messages in the open batch, and how many of them need an acknowledgement.
    package private(set) var count = 0
    private(set) var acknowledgeable = 0
    private(set) var bytes = 0
    private(set) var first = MonotonicInstant(nanoseconds: 0)
    private(set) var last = MonotonicInstant(nanoseconds: 0)

    var inFlightEstimator = InFlightEstimator()

    package init(_ settings: Settings) {
        precondition((1...65_535).contains(settings.receiveMaximum), "receiveMaximum \(settings.receiveMaximum)")
        window = min(settings.window, settings.keepAlive / 4)
        countLimit = max(1, settings.receiveMaximum / 2)
        byteLimit = settings.maximumBytes
    }

    /// The sender's in-flight limit, if it is known.
    package var inFlightLimit: Int? { inFlightEstimator.limit }

    /// How many more messages fit into the batch. Reading more does no harm, but the batch is then closed anyway.
    package var room: Int { max(0, countLimit - count) }

    /// Records messages that were read: `acknowledgeable` with QoS 1, `others` with QoS 0, `bytes` of all topics and
    /// payloads.
    package mutating func arrived(
        acknowledgeable added: Int, others: Int = 0, bytes addedBytes: Int, now: MonotonicInstant
    ) {
        guard added + others > 0 else { return }
        if count == 0 { first = now }
        last = now
        if let learned = inFlightEstimator.limit, acknowledgeable >= learned, added > 0 {
            inFlightEstimator.limitExceeded()
        }
        count += added + others
        acknowledgeable += added
        bytes += addedBytes
        inFlightEstimator.arrived(added, now: now)
    }

    /// The open batch has waited in the socket since `moment`, which counts against its window.
    package mutating func backdate(to moment: MonotonicInstant) { first = min(first, moment) }

    /// Until when further messages may stay unread; `nil` if the batch is full, or their times may show a limit.
    var latestRead: MonotonicInstant? {
        guard (1..<countLimit).contains(count), bytes < byteLimit / 2, inFlightEstimator.isIdle else { return nil }
        return first.advanced(by: window)
    }

    /// The next step for the open batch.
    package func decision(now: MonotonicInstant) -> Decision {
        guard count > 0 else { return .idle }
        if count >= countLimit { return .close(.count) }
        if bytes >= byteLimit { return .close(.bytes) }
        let windowEnd = first.advanced(by: window)
        if let learned = inFlightEstimator.limit, acknowledgeable >= learned {
            let trialEnd = last.advanced(by: InFlightEstimator.trialTime)
            guard inFlightEstimator.isTrialDue(now: now), now < min(trialEnd, windowEnd) else {
                return .close(.inFlight)
            }
            return .collect(until: min(trialEnd, windowEnd))
        }
        if now >= windowEnd { return .close(.window) }
        guard inFlightEstimator.maySpeculate, acknowledgeable >= Self.smallestStall else {
            return .collect(until: windowEnd)
        }
        let stallEnd = last.advanced(by: stallThreshold)
        return now >= stallEnd ? .close(.stalled) : .collect(until: min(windowEnd, stallEnd))
    }

    /// Records that the batch was closed and is being committed.
    package mutating func closed(_ reason: CloseReason, now: MonotonicInstant) {
        let wasSilent = last.duration(to: now) >= stallThreshold
        inFlightEstimator.closed(reason, size: acknowledgeable, wasSilent: wasSilent, now: now)
        count = 0
        acknowledgeable = 0
        bytes = 0
    }

    /// Records that the acknowledgements of the closed batch were sent. `moreWaited`: `true` if more QoS 1 messages of
    /// this sender had arrived before that. `roundTrip`: round trip time of the connection, if known.
    package mutating func acknowledged(moreWaited: Bool, roundTrip: Duration, now: MonotonicInstant) {
        inFlightEstimator.acknowledged(moreWaited: moreWaited, roundTrip: roundTrip, countLimit: countLimit, now: now)
    }

    /// Discards the batch and what was learned, for a new connection: the broker may be another one.
    package mutating func reset() {
        inFlightEstimator = InFlightEstimator()
        count = 0
        acknowledgeable = 0
        bytes = 0
    }

    private var stallThreshold: Duration {
        let gap = count > 1 ? first.duration(to: last) / (count - 1) : .zero
        return max(Self.shortestStall, gap * Self.stallGaps)
    }
}
