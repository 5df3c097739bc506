import DequeModule
import Environment
package import Model
package import Uploads

/// Limits of a ``PublishLink``.
package struct PublishLimits: Hashable, Sendable {
    /// Messages passed to the library and not yet acknowledged. The library's own queue has no limit.
    package var window = 32
    /// Publishes that wait for a place in the window. More are refused, as their callers can retry later.
    package var queued = 256
    /// Payload bytes of the waiting publishes.
    package var queuedBytes = ByteCount.mebibytes(8)
    /// Topics with a latest value to be sent. Each has only one value.
    package var latestTopics = Limits.series
    /// Events that wait to be sent. Beyond it, the oldest are skipped.
    package var events = 16_384
    /// For the acknowledgement of the oldest message. Without it the connection is replaced, as a router may have
    /// forgotten it.
    package var timeout = RequestTimeout.standard

    package init() {}
}

/// The result of a publish.
package enum PublishOutcome: Hashable, Sendable {
    /// The broker has accepted the message.
    case acknowledged
    /// The broker discarded the message because its topic has no subscriber. Only MQTT 5 reports this.
    case noSubscriber
    /// The message waits in a persistent session, and no subscriber is connected. Only Covey's brokers report this.
    case onlyQueued
    /// The message is larger than the broker accepts.
    case tooLarge(String)
    /// The message is not valid, or the broker refused it, so that a retry would fail too. The text is the reason.
    case refused(String)
    /// The broker cannot read the payload.
    case invalid(String)
    /// The broker refuses more messages for now.
    case overQuota(String)
    /// The queue is full.
    case queueFull
    /// There was no acknowledgement in time. The broker may have the message.
    case timedOut
    /// There is no connection, or it was lost before the acknowledgement. The broker may have the message.
    case disconnected(String)
    /// The caller's task was cancelled. The broker may have the message.
    case cancelled
}

/// Messages that wait to be published or acknowledged. Pure: a ticket stands for a waiting caller.
struct PublishQueue: Sendable {
    struct Ticket: Hashable, Sendable {
        let number: UInt64
    }

    struct Item: Sendable {
        let topic: String
        let payload: [UInt8]
        let retain: Bool
        /// `nil` for a latest value, which has no waiting caller.
        let ticket: Ticket?
        /// A latest value is not sent after it.
        var expiry: MonotonicInstant?
    }

    let limits: PublishLimits
    private var nextTicket: UInt64 = 0
    private var waiting = Deque<Item>()
    private var waitingBytes = 0
    private var latest: [HashedText: Item] = [:]
    /// The topics whose latest values have expired.
    private var overdue: Set<String> = []
    private var latestOrder = Deque<HashedText>()
    /// Retained values that are each sent, in order. A topic with some has no entry in ``latest``.
    private var events = Deque<Item>()
    private var eventCounts: [String: Int] = [:]
    /// `true` if the last retained value was an event. They alternate with the latest values.
    private var wasEvent = false
    /// Numbers count the messages that were sent.
    private var inFlight: [Int32: (number: UInt64, item: Item)] = [:]
    private var lastSent: UInt64 = 0
    private var lastAcknowledged: UInt64 = 0
    /// Tickets without a result yet. Cancelled ones are removed.
    private var open: Set<Ticket> = []
    /// `true` if the last message was a latest value. The two kinds alternate, so that neither starves.
    private var wasLatest = false

    private(set) var superseded: UInt64 = 0
    private(set) var droppedLatest: UInt64 = 0
    private(set) var skippedEvents: UInt64 = 0

    init(limits: PublishLimits) {
        self.limits = limits
    }

    var waitingCount: Int { waiting.count }
    var latestCount: Int { latest.count + events.count }
    var inFlightCount: Int { inFlight.count }

    /// The message that has waited longest for its acknowledgement. It has arrived whole if a later one is
    /// acknowledged.
    var oldestInFlight: (number: UInt64, hasArrived: Bool)? {
        inFlight.values.map(\.number).min().map { ($0, $0 < lastAcknowledged) }
    }

    mutating func makeTicket() -> Ticket {
        nextTicket += 1
        return Ticket(number: nextTicket)
    }

    /// Adds a publish; `false` if the queue is full.
    mutating func add(
        _ ticket: Ticket, topic: String, payload: [UInt8], retain: Bool
    ) -> Bool {
        guard open.count < limits.queued + limits.window, waiting.count < limits.queued,
            waitingBytes + payload.count <= limits.queuedBytes.rawValue
        else { return false }
        waiting.append(Item(topic: topic, payload: payload, retain: retain, ticket: ticket))
        waitingBytes += payload.count
        open.insert(ticket)
        return true
    }

    /// Sets the latest value of a topic. It replaces an older one that is still queued, but no event.
    mutating func offer(topic: String, payload: [UInt8], expiry: MonotonicInstant? = nil) {
        if !events.isEmpty, eventCounts[topic] != nil { return append(event: payload, topic: topic, expiry: expiry) }
        if !overdue.isEmpty { overdue.remove(topic) }
        let item = Item(topic: topic, payload: payload, retain: true, ticket: nil, expiry: expiry)
        let key = HashedText(topic)
        if latest.updateValue(item, forKey: key) != nil {
            superseded += 1
        } else if latest.count > limits.latestTopics {
            latest[key] = nil
            droppedLatest += 1
        } else {
            latestOrder.append(key)
        }
    }

    /// Queues a retained value that no later one replaces.
    mutating func append(event payload: [UInt8], topic: String, expiry: MonotonicInstant? = nil) {
        if !overdue.isEmpty { overdue.remove(topic) }
        if latest.removeValue(forKey: HashedText(topic)) != nil { superseded += 1 }
        events.append(Item(topic: topic, payload: payload, retain: true, ticket: nil, expiry: expiry))
        eventCounts[topic, default: 0] += 1
        if events.count > limits.events, let oldest = popEvent() { skip(oldest) }
    }

    private mutating func popEvent() -> Item? {
        guard let event = events.popFirst() else { return nil }
        eventCounts[event.topic] = eventCounts[event.topic].flatMap { $0 > 1 ? $0 - 1 : nil }
        return event
    }

    /// The last event of a topic is still its latest value.
    private mutating func skip(_ event: Item) {
        guard eventCounts[event.topic] == nil else { return skippedEvents += 1 }
        offer(topic: event.topic, payload: event.payload, expiry: event.expiry)
    }

    mutating func takeOverdue() -> Set<String> { exchange(&overdue, with: []) }

    /// The next message for the broker, if the window has room. Pass it to ``sent(_:messageID:)`` or ``answered(_:)``.
    mutating func next(now: MonotonicInstant) -> Item? {
        guard inFlight.count < limits.window else { return nil }
        while true {
            let isBehindEvents = !events.isEmpty && waiting.first.map { eventCounts[$0.topic] != nil } ?? false
            let isLatest = latestOrder.count + events.count > 0 && (waiting.count == 0 || !wasLatest || isBehindEvents)
            wasLatest = isLatest
            if isLatest { wasEvent = !events.isEmpty && (latestOrder.isEmpty || !wasEvent || isBehindEvents) }
            if isLatest, wasEvent, let event = popEvent() {
                guard let expiry = event.expiry, expiry <= now else { return event }
                skip(event)
                continue
            }
            if isLatest, let key = latestOrder.popFirst() {
                guard let item = latest.removeValue(forKey: key) else { continue }
                guard let expiry = item.expiry, expiry <= now else { return item }
                if overdue.count < limits.latestTopics { overdue.insert(key.text) } else { droppedLatest += 1 }
                continue
            }
            guard let item = waiting.popFirst() else { return nil }
            waitingBytes -= item.payload.count
            if let ticket = item.ticket, open.contains(ticket) { return item }
        }
    }

    mutating func sent(_ item: Item, messageID: Int32) {
        lastSent += 1
        inFlight[messageID] = (lastSent, item)
    }

    func topic(ofMessage messageID: Int32) -> String? { inFlight[messageID]?.item.topic }

    mutating func discardRetainedValues() {
        latest = [:]
        latestOrder = []
        overdue = []
        events = []
        eventCounts = [:]
    }

    /// Handles the broker's acknowledgement. Returns the ticket of the caller, if it still waits.
    mutating func acknowledged(messageID: Int32) -> Ticket? {
        guard let (number, item) = inFlight.removeValue(forKey: messageID) else { return nil }
        lastAcknowledged = max(lastAcknowledged, number)
        guard let ticket = item.ticket else { return nil }
        return answered(ticket) ? ticket : nil
    }

    /// Closes a ticket; `false` if it was closed already.
    mutating func answered(_ ticket: Ticket) -> Bool { open.remove(ticket) != nil }

    /// Handles a lost connection: closes and returns all tickets. Of the retained values that were not acknowledged,
    /// the newest of each topic is queued again.
    mutating func disconnected() -> [Ticket] {
        let sent = inFlight.values.sorted { $0.number < $1.number }.map(\.item)
        let unconfirmed = (sent + exchange(&events, with: [])).filter {
            $0.ticket == nil && latest[HashedText($0.topic)] == nil
        }
        for item in unconfirmed { offer(topic: item.topic, payload: item.payload, expiry: item.expiry) }
        eventCounts = [:]
        inFlight = [:]
        waiting = Deque()
        waitingBytes = 0
        defer { open = [] }
        return open.sorted { $0.number < $1.number }
    }
}
