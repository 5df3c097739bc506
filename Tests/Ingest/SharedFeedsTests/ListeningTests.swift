import Environment
import Model
import Testing

@testable import SharedFeeds

@Suite("The moment at which a listening gateway begins to read")
struct ListeningTests {
    /// A gateway that has returned to its session, and a peer that has read during its absence.
    private struct Listener {
        static let peer = NodeID(high: 0, low: 2)
        var feed = SharedFeed(node: NodeID(high: 0, low: 1), reporter: 1)
        var now = MonotonicInstant(nanoseconds: 100_000_000_000)
        var reported: UInt64 = 0

        /// - Parameter answersFirst: The peer's answer arrives before its announcement.
        init(answersFirst: Bool = false) {
            let route = FeedWorld.route
            let entry = SharedFeedEntry(epoch: 3, routes: .init(primary: [route]))
            _ = feed.step(.routes([route]), now: now)
            _ = feed.step(.members(own: feed.node, present: [Self.peer]), now: now)
            _ = feed.step(.linkUp(epoch: 2, hasSession: true), now: now)
            if answersFirst { report([]) }
            _ = feed.step(.entry(entry, of: Self.peer), now: now)
            wait(.seconds(3))
            if !answersFirst { report([]) }
        }

        var listens: Bool { feed.stage == .listens }

        /// A topic that the listener will own.
        var futureTopic: UInt64 {
            var reading = self
            reading.wait(.seconds(60))
            return (0...).first { reading.feed.owner(FeedWorld.route, $0) == feed.node }!
        }

        /// Steps only when the feed asks for it.
        mutating func wait(_ time: Duration) {
            let end = now.advanced(by: time)
            while let wake = feed.wake, wake <= end { _ = feed.step(.tick, now: wake) }
            now = end
        }

        func message(_ content: UInt64, topic: UInt64 = 0, isRedelivery: Bool = false, isQueued: Bool = false)
            -> SharedMessage
        {
            SharedMessage(
                route: FeedWorld.route, topic: topic, hash: content, bytes: 10, arrival: now, messageID: 1,
                isRedelivery: isRedelivery, isQueued: isQueued, payload: 0)
        }

        mutating func admit(_ message: SharedMessage) -> SharedDecision? {
            feed.admit([message], now: now)?.decisions.first
        }

        mutating func report(_ messages: [SharedMessage], age: UInt64 = 0) {
            let frame = ReportFrame(
                to: SharedFeed.listenerAddress(2), reporter: 9, isComplete: true, covers: true, first: reported,
                reports: messages.map { ReportFrame.Report(key: $0.key, age: age) })
            reported += UInt64(messages.count)
            _ = feed.step(.frame(frame.bytes, from: Self.peer), now: now)
        }
    }

    @Test("It reads its backlog at once, also if a peer's answer has overtaken that peer's announcement")
    func earlyAnswer() {
        var listener = Listener(answersFirst: true)
        #expect(listener.admit(listener.message(1, isQueued: true)) == .standBy)
    }

    @Test("It waits for the report of a message that it has acknowledged, and acknowledges no further one")
    func waitsForReport() {
        var listener = Listener()
        let topic = listener.futureTopic
        let first = listener.message(1, topic: topic)
        #expect(listener.admit(first) == .standBy)
        listener.wait(.seconds(4))
        #expect(listener.listens)
        #expect(listener.admit(listener.message(2, topic: topic)) == nil)
        listener.report([first])
        #expect(!listener.listens)
    }

    @Test("A message that nobody reports delays it for ten seconds")
    func missingReport() {
        var listener = Listener()
        #expect(listener.admit(listener.message(1, topic: listener.futureTopic)) == .standBy)
        listener.wait(.milliseconds(9999))
        #expect(listener.listens)
        listener.wait(.milliseconds(1))
        #expect(!listener.listens)
    }

    @Test("A message of the backlog without a report does not delay it, even if a reported one repeats its payload")
    func backlogWithoutReport() {
        var listener = Listener()
        let topic = listener.futureTopic
        #expect(listener.admit(listener.message(1, topic: topic, isQueued: true)) == .standBy)
        listener.wait(.seconds(3))
        let repeated = listener.message(1, topic: topic)
        #expect(listener.admit(repeated) == .standBy)
        listener.report([repeated])
        listener.wait(.seconds(2))
        #expect(!listener.listens)
    }

    @Test("A message that waited for the hand-over and is durable elsewhere is not processed when it comes again")
    func lostAcknowledgement() {
        var listener = Listener()
        let topic = listener.futureTopic
        listener.wait(.seconds(3))
        let message = listener.message(1, topic: topic)
        #expect(listener.admit(message) == nil)
        listener.report([message])
        listener.wait(.seconds(10))
        #expect(listener.admit(message) == .duplicate)
        #expect(listener.admit(listener.message(1, topic: topic, isRedelivery: true)) == .duplicate)
    }

    @Test("The report about a repeat of an old payload does not end the backlog")
    func repeatedPayload() {
        var listener = Listener()
        for second in 1...20 as ClosedRange<UInt64> {
            let (old, repeated) = (listener.message(second, isQueued: true), listener.message(0, isQueued: true))
            listener.report([old], age: 60_000)
            listener.report([repeated])
            for message in [old, repeated] { #expect(listener.admit(message) == .standBy) }
            listener.wait(.seconds(1))
        }
        #expect(listener.listens)
        #expect(listener.feed.unstamped.lastReadAt == nil)
    }

    @Test("Live messages end the backlog, even if they come so fast that the link takes them for queued ones")
    func highRate() {
        var listener = Listener()
        for number in 1...600 as ClosedRange<UInt64> where listener.listens {
            let message = listener.message(number, isQueued: true)
            listener.report([message])
            _ = listener.admit(message)
            listener.wait(.milliseconds(10))
        }
        #expect(!listener.listens)
    }
}
