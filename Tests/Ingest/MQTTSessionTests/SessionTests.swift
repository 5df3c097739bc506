import Devices
import Environment
import Testing

@testable import MQTTSession

@Suite("Messages of a broker session")
struct SessionTests {
    private static let line = "Client gate received PUBLISH (d1, q1, r0, m5, 't/a', ... (12 bytes))"

    @Test("The flags in a log line are parsed, and other lines are ignored")
    func logLine() {
        let watch = RedeliveryWatch(clientID: "gate", receiveMaximum: 10)
        #expect(watch.parse(Self.line.utf8) == .init(isDuplicate: true, qos: 1, isRetained: false, messageID: 5))
        for other in [
            "Client gate received PINGRESP", "", "Client other received PUBLISH (d1, q1, r0, m5, 't', ... (1 bytes))",
            "Client gate received PUBLISH (d1, q1, r0", "Client gate received PUBLISH (d2, q1, r0, m5, 't'",
            "Client gate received PUBLISH (d1, q1, r0, m99999, 't'",
            "Client gate received PUBLISH (x1, q1, r0, m5, 't'",
        ] {
            #expect(watch.parse(other.utf8) == nil, "\(other)")
        }
    }

    @Test("A resumed session may have redeliveries until its first new message, and then the log is not needed")
    func redelivery() {
        var watch = RedeliveryWatch(clientID: "gate", receiveMaximum: 10)
        watch.connected(sessionPresent: true)
        #expect(watch.needsLog)
        watch.note(line: Self.line.utf8)
        let first = watch.classify(messageID: 5, qos: 1, isRetained: false)
        #expect(first)
        // A message with QoS 0 does not end the redeliveries.
        watch.note(line: "Client gate received PUBLISH (d0, q0, r0, m0, 't', ... (1 bytes))".utf8)
        let between = watch.classify(messageID: 0, qos: 0, isRetained: false)
        #expect(!between)
        #expect(watch.needsLog)
        watch.note(line: Self.line.replacing("d1", with: "d0").replacing("m5", with: "m6").utf8)
        let new = watch.classify(messageID: 6, qos: 1, isRetained: false)
        #expect(!new)
        #expect(!watch.needsLog)
    }

    /// RabbitMQ restarts message ids at 1 on each connection, so "ON" with id 1 differs from "ON" with id 1 of the
    /// previous connection.
    @Test("Redeliveries of a broker that restarts message ids on each connection are not matched by id")
    func numberedAnew() {
        func kinds(_ ids: ClosedRange<UInt16>, isNewSession: Bool = false) -> [MessageClassifier.Kind] {
            var classifier = MessageClassifier(clientID: "gate", receiveMaximum: 10)
            if isNewSession { classifier.connected(sessionPresent: false, filters: [], now: .init(nanoseconds: 0)) }
            classifier.connecting(away: nil, now: .init(nanoseconds: 0))
            classifier.connected(sessionPresent: true, filters: [], now: .init(nanoseconds: 0))
            return ids.map { id in
                let packet = MessageClassifier.Packet(
                    topic: "t", messageID: id, qos: 1, isRetained: false, identifiers: [])
                classifier.note(isDuplicate: true, of: packet)
                return classifier.classify(packet, now: .init(nanoseconds: 1)) { .zero }
            }
        }
        #expect(kinds(1...3).allSatisfy { $0.isResent && !$0.isRedelivery && $0.isQueued })
        #expect(kinds(2...3).allSatisfy { $0.isResent && $0.isRedelivery })
        // Without any acknowledgement in the session, the first message is sent again with the same id.
        #expect(kinds(1...3, isNewSession: true).allSatisfy { $0.isResent && $0.isRedelivery })
    }

    @Test("Queued messages are recognized even if the first waits long for its acknowledgement")
    func heldBacklog() {
        func second(_ seconds: Double) -> MonotonicInstant { MonotonicInstant(nanoseconds: Int64(seconds * 1e9)) }
        var watch = BacklogWatch()
        watch.connected(sessionPresent: true, away: .seconds(2), now: second(10))
        let first = watch.isQueued(now: second(10.1)) { .zero }
        watch.acknowledged(now: second(20))
        let next = watch.isQueued(now: second(20.01)) { .zero }
        // A pause before this message shows that it is live.
        let new = watch.isQueued(now: second(20.5)) { .zero }
        #expect((first, next, new) == (true, true, false))
    }

    @Test("A gateway that is slow to read a queue does not take the rest for live messages")
    func slowReader() {
        var watch = BacklogWatch()
        watch.connected(sessionPresent: true, away: nil, now: MonotonicInstant(nanoseconds: 0))
        let queued = (1...20).count { (number: Int64) in
            let now = MonotonicInstant(nanoseconds: number * 300_000_000)
            watch.foundWaiting(now: now)
            return watch.isQueued(now: now) { .zero }
        }
        #expect(queued == 20)
    }

    @Test("QoS 0 messages that arrive a round trip before the next part of the queue do not end it")
    func overtakenBacklog() {
        var classifier = MessageClassifier(clientID: "gate", receiveMaximum: 20)
        func at(_ milliseconds: Int64) -> MonotonicInstant { MonotonicInstant(nanoseconds: milliseconds * 1_000_000) }
        func queued(_ ids: [UInt16], at milliseconds: Int64) -> Int {
            ids.count { id in
                let packet = MessageClassifier.Packet(
                    topic: "t", messageID: id, qos: id > 0 ? 1 : 0, isRetained: false, identifiers: [])
                return classifier.classify(packet, now: at(milliseconds)) { .milliseconds(100) }.isQueued
            }
        }
        classifier.connecting(away: .seconds(60), now: at(0))
        #expect(queued(Array(2...21), at: 100) == 20)
        classifier.acknowledged(now: at(1100))
        for milliseconds in stride(from: 1100 as Int64, to: 1200, by: 10) { _ = queued([0], at: milliseconds) }
        #expect(queued(Array(22...41), at: 1200) == 20)
    }

    @Test("If the log cannot be parsed, the next messages up to Receive Maximum may be redeliveries")
    func unknownLog() {
        var watch = RedeliveryWatch(clientID: "gate", receiveMaximum: 3)
        watch.connected(sessionPresent: true)
        watch.note(line: "Client gate got a PUBLISH".utf8)
        let answers = (1...5).map { watch.classify(messageID: $0, qos: 1, isRetained: false) }
        #expect(answers == [true, true, true, false, false])
        #expect(!watch.needsLog)
    }

    @Test("The hash of a message never changes, and separates topic from payload")
    func deliveryHash() {
        #expect(Message(topic: "", payload: []).deliveryHash == 17_185_467_003_596_938_481)
        let real = Message(topic: "tele/soil-3/SENSOR", payload: Array("{\"a\":1}".utf8))
        #expect(real.deliveryHash == 1_886_846_813_694_579_773)
        let hashes = [
            Message(topic: "ab", payload: Array("c".utf8)), Message(topic: "a", payload: Array("bc".utf8)),
            Message(topic: "a", payload: [0]), Message(topic: "a", payload: [0, 0]), Message(topic: "a", payload: []),
            Message(topic: "12345678", payload: []), Message(topic: "", payload: Array("12345678".utf8)),
        ].map(\.deliveryHash)
        #expect(Set(hashes).count == hashes.count)
    }

    @Test("Filters are requested in small packets, and again on every connection")
    func subscriptions() {
        var book = SubscriptionState(wanted: (0..<100).map { "t/\($0)" } + ["t/0"])
        let requests = book.requests()
        #expect(requests.count == 13)
        let nothing = book.requests()
        #expect(nothing.isEmpty)
        book.change(to: ["t/5", "new"])
        let change = book.requests()
        #expect(change.first == .subscribe(["new"]))
        #expect(change.dropFirst().allSatisfy { if case .unsubscribe = $0 { true } else { false } })
        book.connected(sessionPresent: false)
        #expect(book.requests() == [.subscribe(["new", "t/5"])])
        book.sent(["new", "t/5"], messageID: 9)
        let answers = book.answered(messageID: 9, codes: [0x87, 0]) { "code \($0)" }
        #expect(answers == [.refused(filter: "new", reason: "code 135"), .subscribed(filter: "t/5", qos: 0)])
        let twice = book.answered(messageID: 9, codes: [1]) { "\($0)" }
        #expect(twice.isEmpty)
    }

    @Test("Old filters of a resumed session are unsubscribed on each connection")
    func heldSubscriptions() {
        var book = SubscriptionState(wanted: ["b"], held: ["a", "b"])
        book.connected(sessionPresent: true)
        #expect(book.requests() == [.subscribe(["b"]), .unsubscribe(["a"])])
        let nothing = book.requests()
        #expect(nothing.isEmpty)
        book.change(to: ["a"])
        #expect(book.requests() == [.subscribe(["a"]), .unsubscribe(["b"])])
        book.connected(sessionPresent: true)
        #expect(book.requests() == [.subscribe(["a"]), .unsubscribe(["b"])])
        book.connected(sessionPresent: false)
        #expect(book.requests() == [.subscribe(["a"])])
    }
}
