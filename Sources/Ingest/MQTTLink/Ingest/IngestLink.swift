import Synchronization
import Threads

/// The receiving connection to one broker. It sends a PUBACK only after `deliver` has reported that the message is
/// durable.
///
/// One OS thread reads messages into a batch until ``BatchPolicy`` closes it. Then the thread stops reading, and
/// `deliver` runs as a task. If it returns `true`, all acknowledgements of the batch are sent. If it returns `false`,
/// none is sent: the link closes the connection, and the broker sends all messages again on the next one. So at most
/// one batch is between the broker and the disk, and back-pressure is a socket that is not read.
///
/// A closed ``AcknowledgementGate`` delays the acknowledgements beyond that, while the link reads further batches.
///
/// A commit that takes longer than one and a half keep-alives loses the connection, but no message: the broker
/// redelivers them.
package final class IngestLink: Sendable {
    package typealias Delivery = @Sendable (LinkBatch) async -> Bool

    struct Shared {
        var filters: [String]
        /// Incremented when `filters` change.
        var filtersVersion = 0
        /// `true` if refused filters must be requested again.
        var needsResubscribe = false
        var status = LinkStatus()
        var wakeup: Wakeup?
    }

    package let settings: BrokerSettings
    let seed: UInt64
    let previousFilters: [String]
    let offlineDuration: Duration?
    let repeatsRetained: Bool
    /// `nil` for a link that ignores stamps.
    let gate: AcknowledgementGate?
    let events: @Sendable (LinkEvent) -> Void
    let deliver: Delivery
    let shared: Mutex<Shared>

    /// `filters`: MQTT topic filters, subscribed with QoS 1 on every connection. `held`: filters that earlier links
    /// with this client id subscribed to. The broker's session may still contain them, so those not in `filters` are
    /// unsubscribed. `seed`: for the random reconnect delays, different on every gateway. `away`: time since this
    /// gateway last read messages; `nil` if unknown. `events` is called on the link's thread and must not block.
    /// `repeatsRetained`: asks for retained messages also if the session has the subscriptions already.
    package init(
        settings: BrokerSettings, filters: [String], held: [String] = [], seed: UInt64, away: Duration? = nil,
        repeatsRetained: Bool = false, gate: AcknowledgementGate? = nil,
        events: @escaping @Sendable (LinkEvent) -> Void, deliver: @escaping Delivery
    ) {
        self.settings = settings
        self.seed = seed
        self.previousFilters = held
        self.offlineDuration = away
        self.repeatsRetained = repeatsRetained
        self.gate = gate
        self.events = events
        self.deliver = deliver
        shared = Mutex(Shared(filters: filters))
    }

    /// Subscribes to new filters and unsubscribes old ones, at once. A batch with QoS 1 messages is committed
    /// first. Can be called on any thread and does not block.
    package func setFilters(_ filters: [String]) {
        let wakeup = shared.withLock { shared in
            shared.filters = filters
            shared.filtersVersion += 1
            return shared.wakeup
        }
        wakeup?.signal()
    }

    /// Subscribes again to filters that the broker refused. Thread-safe; does not block.
    package func resubscribe() {
        let wakeup = shared.withLock { shared -> Wakeup? in
            guard !shared.status.refusedFilters.isEmpty else { return nil }
            shared.filtersVersion += 1
            shared.needsResubscribe = true
            return shared.wakeup
        }
        wakeup?.signal()
    }

    package var status: LinkStatus { shared.withLock { $0.status } }

    /// Keeps the link connected until the task is cancelled. Then it returns within a second; messages that were read
    /// are either acknowledged or left to the broker. Throws ``LinkConfigurationError`` if retries are useless, and
    /// ``LinkFailure`` if the system cannot start a thread. Can be called again after it returned. `heartbeat` is
    /// called at least every second, except during name resolution, which can take half a minute.
    package func run(heartbeat: @escaping @Sendable () -> Void) async throws {
        try settings.validate()
        try await LinkThread.run(name: "mqtt-\(settings.name)", heartbeat: heartbeat) { thread in
            self.shared.withLock { $0.wakeup = thread.wakeup }
            let session = IngestSession(link: self, thread: thread)
            guard let gate = self.gate else { return try session.run() }
            try gate.waking(thread.wakeup, session.run)
        }
    }

    func update(_ change: (inout LinkStatus) -> Void) {
        shared.withLock { change(&$0.status) }
    }
}
