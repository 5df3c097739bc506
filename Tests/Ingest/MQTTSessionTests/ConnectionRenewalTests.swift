import Environment
import MQTTSession
import Testing

@Suite struct ConnectionRenewalTests {
    private let now = MonotonicInstant(nanoseconds: 0)
    private var renewal = ConnectionRenewal(receiveMaximum: 4096)
    private var action: ConnectionRenewal.Action? { renewal.action(now: now) }

    /// The broker sends messages with these QoS, and then answers the subscription.
    private mutating func connect(backlog: [UInt8], isRenewal: Bool = false, sessionPresent: Bool = true) {
        renewal.connecting(isRenewal: isRenewal)
        renewal.connected(sessionPresent: sessionPresent)
        for qos in backlog { renewal.received(qos: qos, isQueued: true, wasInFlight: false) }
        renewal.answered(messageID: 1)
    }

    @Test mutating func `a backlog with QoS 0 renews the connection once the barrier is answered`() {
        connect(backlog: [0])
        #expect(action == .sendBarrier)
        renewal.sentBarrier(messageID: 3, now: now)
        renewal.answered(messageID: 2)
        #expect(action == nil)
        #expect(renewal.action(now: now.advanced(by: .seconds(10))) == .sendBarrier)
        renewal.answered(messageID: 3)
        #expect(action == .renew)
        connect(backlog: [0, 1], isRenewal: true)
        #expect(action == nil)
    }

    @Test mutating func `live messages and new sessions need no renewal`() {
        connect(backlog: [1, 1])
        renewal.received(qos: 0, isQueued: true, wasInFlight: false)
        #expect(action == nil)
        connect(backlog: [0], sessionPresent: false)
        #expect(action == nil)
    }

    @Test mutating func `a large backlog with QoS 1 needs a renewal only if QoS 0 follows`() {
        connect(backlog: Array(repeating: 1, count: 20))
        #expect(action == nil)
        renewal.received(qos: 0, isQueued: false, wasInFlight: false)
        #expect(action == .sendBarrier)
    }

    @Test mutating func `the barrier is repeated while more of the queue may follow it`() {
        connect(backlog: [0])
        renewal.sentBarrier(messageID: 2, now: now)
        renewal.received(qos: 1, isQueued: true, wasInFlight: false)
        renewal.answered(messageID: 2)
        #expect(action == .sendBarrier)
        renewal.sentBarrier(messageID: 3, now: now)
        renewal.acknowledged()
        renewal.answered(messageID: 3)
        #expect(action == .sendBarrier)
    }

    @Test mutating func `a busy broker does not cause renewals for ever`() {
        for number in 0...ConnectionRenewal.renewalLimit {
            connect(backlog: Array(repeating: 0, count: 50), isRenewal: number > 0)
            #expect((action == nil) == (number == ConnectionRenewal.renewalLimit))
        }
    }
}
