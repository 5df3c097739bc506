import Model
import Testing

@testable import Simulator

@Suite("The simulated broker")
struct ModelBrokerTests {
    private func broker(_ change: (inout ModelBroker.Traits) -> Void = { _ in }) -> ModelBroker {
        var broker = ModelBroker()
        change(&broker.traits)
        _ = broker.connect(at: 0)
        broker.subscribe(["a/#", "a/+"])
        return broker
    }

    private func message(_ number: Int) -> PublishedMessage {
        PublishedMessage(content: UInt64(number), device: DeviceID("d"), values: [(metric: "m", value: number)])
    }

    /// `id:content`, with a `+` for the DUP flag.
    private func send(_ broker: inout ModelBroker) -> [String] {
        broker.send().map { "\($0.packetID):\($0.message.content)\($0.isDuplicate ? "+" : "")" }
    }

    @Test("Unacknowledged messages come first on the next connection, with the same packet ids")
    func redelivery() {
        var broker = broker { $0.window = 2 }
        for number in 1...4 { _ = broker.publish(message(number)) }
        #expect(send(&broker) == ["1:1", "2:2"])
        #expect(send(&broker) == [], "the window is full")
        broker.acknowledge([1])
        #expect(send(&broker) == ["3:3"])
        broker.disconnect(at: 1)
        let isPresent = broker.connect(at: 2)
        #expect(isPresent)
        #expect(send(&broker) == ["2:2+", "3:3+"])
        broker.acknowledge([2, 3])
        #expect(send(&broker) == ["4:4"])
    }

    @Test("A broker like RabbitMQ restarts its packet ids on each connection")
    func numbersAnew() {
        var broker = broker { $0.restartsPacketIDs = true }
        for number in 1...3 { _ = broker.publish(message(number)) }
        _ = broker.send()
        broker.acknowledge([1])
        broker.disconnect(at: 1)
        _ = broker.connect(at: 2)
        #expect(send(&broker) == ["1:2+", "2:3+"])
    }

    @Test("After a crash the DUP flag is missing, and the broker may have an older state")
    func crash() {
        var broker = broker()
        for number in 1...14 { _ = broker.publish(message(number)) }
        _ = broker.send()
        var setBack = broker
        broker.crash(isSetBack: false, at: 1)
        _ = broker.connect(at: 2)
        #expect(send(&broker).first == "1:1")
        setBack.acknowledge(1...12)
        _ = setBack.publish(message(15))
        setBack.acknowledge(13...14)
        setBack.crash(isSetBack: true, at: 1)
        _ = setBack.connect(at: 2)
        #expect(
            send(&setBack) == ["13:13", "14:14"], "the newest is lost, and acknowledged messages are sent again")
    }

    @Test("A message is sent once for each filter, and a full queue drops copies")
    func copies() {
        var broker = broker {
            $0.copiesPerFilter = true
            $0.queueLimit = 3
        }
        let dropped = (1...2).map { broker.publish(message($0)) }
        #expect(dropped == [0, 1])
        #expect(send(&broker) == ["1:1", "2:1", "3:2"])
    }

    @Test("A session that was away for too long is deleted with its messages")
    func expiry() {
        var broker = broker { $0.expiry = 10 }
        _ = broker.publish(message(1))
        broker.disconnect(at: 5)
        let isPresent = broker.connect(at: 15)
        #expect(isPresent)
        broker.disconnect(at: 20)
        let isStillPresent = broker.connect(at: 31)
        #expect(!isStillPresent)
        #expect(broker.isEmpty && !broker.isSubscribed)
    }
}
