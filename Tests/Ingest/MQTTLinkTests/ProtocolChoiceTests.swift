import Model
import Testing

@testable import MQTTLink

@Suite struct ProtocolChoiceTests {
    private let closed = LinkFailure(.lost, "closed")

    @Test(arguments: [false, true])
    func `a broker that has accepted MQTT 5 gets it after any number of closed connections`(inEarlierRun: Bool) {
        var choice = ProtocolChoice(.automatic, lastVersion: inEarlierRun ? .version5 : nil)
        if !inEarlierRun { choice.connected() }
        for _ in 0..<5 {
            _ = choice.failed(closed)
            #expect(choice.next == .version5)
        }
    }

    @Test func `such a broker gets version 3 only while it refuses version 5`() {
        var choice = ProtocolChoice(.automatic, lastVersion: .version5)
        let triesAtOnce = choice.failed(LinkFailure(.protocolVersion, "refused"))
        #expect(triesAtOnce && choice.next == .version311)
        choice.connected()
        #expect(choice.next == .version5)
    }

    @Test func `a broker that only closes connections of version 5 keeps version 3`() {
        var choice = ProtocolChoice(.automatic)
        for _ in 0..<ProtocolChoice.closesBeforeFallback { _ = choice.failed(closed) }
        choice.connected()
        #expect(choice.next == .version311)
    }
}
