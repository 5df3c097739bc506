import MQTTSession
import Testing

/// A broker that ends the connection at some filters, and loses the answers that it has not sent by then.
private struct TouchyBroker {
    var state: SubscriptionState
    var fatal: (String) -> Bool
    private(set) var subscribed: Set<String> = []
    private(set) var leftOut: Set<String> = []
    private var messageID: Int32 = 0

    init(wanted: [String], held: [String] = [], fatal: @escaping (String) -> Bool) {
        state = SubscriptionState(wanted: wanted, held: held)
        self.fatal = fatal
    }

    /// Returns `false` if the broker has ended the connection.
    mutating func connect() -> Bool {
        state.connected(sessionPresent: true)
        subscribed = []
        leftOut = []
        return serve()
    }

    mutating func serve() -> Bool {
        var requests = state.requests()
        repeat {
            var sent: [(id: Int32, filters: [String], subscribes: Bool)] = []
            for request in requests {
                messageID += 1
                switch request {
                case .subscribe(let filters): sent.append((messageID, filters, true))
                case .unsubscribe(let filters): sent.append((messageID, filters, false))
                case .leaveOut(let filter): leftOut.insert(filter)
                }
            }
            for request in sent { state.sent(request.filters, messageID: request.id) }
            if sent.contains(where: { $0.filters.contains(where: fatal) }) {
                state.connectionEnded()
                return false
            }
            for request in sent {
                state.answered(messageID: request.id)
                if request.subscribes { subscribed.formUnion(request.filters) }
            }
            requests = [state.nextSuspect()].compactMap(\.self)
        } while !requests.isEmpty
        return true
    }

    /// `nil` if none lasts.
    mutating func connectionsUntilOneLasts() -> Int? { (1...50).first { _ in connect() } }
}

@Suite struct FatalFilterTests {
    private let good = (0..<40).map { "sensor/\($0)" }

    @Test(arguments: ["$share", "sensor/2x", "zone"])
    func `a filter that ends the connection is left out, wherever it stands`(bad: String) {
        var broker = TouchyBroker(wanted: good + [bad]) { $0 == bad }
        let connections = broker.connectionsUntilOneLasts()
        #expect((connections ?? .max) <= 6)
        #expect(broker.subscribed == Set(good) && broker.leftOut == [bad])
        let next = broker.connectionsUntilOneLasts()
        #expect(next == 1 && broker.leftOut == [bad])
    }

    @Test func `an earlier filter that cannot even be unsubscribed stops nothing`() {
        var broker = TouchyBroker(wanted: good, held: ["$share", "$share/x"]) { $0.hasPrefix("$") }
        let connections = broker.connectionsUntilOneLasts()
        #expect(connections != nil && broker.subscribed == Set(good) && broker.leftOut.isEmpty)
    }

    @Test func `a broker that ends every connection makes no filter fatal`() {
        var broker = TouchyBroker(wanted: good) { _ in true }
        let failed = (0..<4).map { _ in broker.connectionsUntilOneLasts() }
        broker.fatal = { _ in false }
        let connections = broker.connectionsUntilOneLasts()
        #expect(failed == [nil, nil, nil, nil] && connections == 1 && broker.subscribed == Set(good))
    }

    @Test func `a fatal filter gets another chance, but rarely`() {
        var broker = TouchyBroker(wanted: good + ["bad"]) { $0 == "bad" }
        _ = broker.connectionsUntilOneLasts()
        let ends = (1...20).filter { _ in
            broker.state.requestAgain(["bad"])
            return !broker.serve() && broker.connect()
        }
        #expect(ends == [6, 18])
        broker.fatal = { _ in false }
        for _ in 0..<24 { broker.state.requestAgain(["bad"]) }
        let lasts = broker.serve()
        #expect(lasts && broker.subscribed.contains("bad"))
    }
}
