import Model
import SupervisionCore
import Testing

@Suite struct ProcessHistoryTests {
    private var history = ProcessHistory()

    /// Each start reads what the last run has saved.
    @discardableResult
    private mutating func run(for seconds: Int, boot: String = "a") -> ProcessHistory.Ending {
        var json = JSONWriter()
        json.object { history.write(to: &$0) }
        history = ProcessHistory(JSONValue(json.bytes) ?? .null)
        let ending = history.start(boot: boot)
        history.advance(to: .seconds(seconds))
        return ending
    }

    private func codes(at seconds: Int) -> [String] {
        history.conditions(at: .seconds(seconds), topic: nil).map(\.code)
    }

    @Test mutating func `crashes, power cuts and stops are told apart`() {
        let endings = [run(for: 1), run(for: 1, boot: "b"), run(for: 1, boot: "b")]
        #expect(endings == [.stop, .powerCut, .crash] && codes(at: 1) == ["gateway-crashed"])
        history.stop()
        let next = run(for: 1, boot: "c")
        #expect(next == .stop && history.crashes == 1 && history.powerCuts == 1 && codes(at: 1).isEmpty)
    }

    @Test mutating func `a crash every few hours becomes a fault, pauses nothing, and is forgotten after a day`() {
        for _ in 0..<8 { run(for: 20_000) }
        run(for: 1)
        #expect(history.pause == .zero && codes(at: 1) == ["gateway-crashing"] && codes(at: 900) == ["gateway-crashed"])
        history.advance(to: .seconds(86_400))
        #expect(codes(at: 86_400).isEmpty && history.crashes == 8)
    }

    @Test mutating func `the pause grows only if the optional parts may be the cause`() {
        for _ in 0..<5 { run(for: 20) }
        #expect(history.pause == .zero)
        for _ in 0..<10 { run(for: 20) }
        #expect(history.pause == .seconds(600))
        run(for: 610)
        run(for: 1)
        #expect(history.pause == .seconds(1200) && codes(at: 1100) == ["gateway-crashing"])
        run(for: 1500)
        run(for: 1)
        #expect(history.pause == .zero)
    }

    @Test func `a message is set aside after two crashes anywhere, for a day`() {
        var (north, south) = (SuspectMessages(gateway: "north"), SuspectMessages(gateway: "south"))
        north.recordCrash(fingerprint: 7, topic: "a/b", at: UnixTime(0))
        north.recordCrash(fingerprint: 8, topic: "a/b", at: UnixTime(0))
        north.learn(north.own)
        #expect(north.setAside(at: UnixTime(1)).isEmpty)
        south.recordCrash(fingerprint: 7, topic: "a/b", at: UnixTime(1000))
        north.learn(south.own)
        let restarted = SuspectMessages(gateway: "north", saved: north.all)
        #expect(restarted.setAside(at: UnixTime(86_400_500)) == [7: "a/b"])
        #expect(restarted.setAside(at: UnixTime(86_401_000)).isEmpty)
    }
}
