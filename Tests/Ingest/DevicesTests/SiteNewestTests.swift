import Decoders
import Devices
import Model
import Synchronization
import Testing

/// Deadbands and retained values are compared with the site's newest reading.
@Suite struct SiteNewestTests {
    private final class Memory: RetainedMemory {
        let values = Mutex<[Series: Reading]>([:])

        func value(of series: Series) -> Reading? { values.withLock { $0[series] } }
        func setValue(_ reading: Reading?, of series: Series) { values.withLock { $0[series] = reading } }
    }

    private let memory = Memory()
    private let id = DeviceID("tank")

    private var rules: [ValueRule] {
        var rule = ValueRule("*")
        rule.deadband = 0.5
        return [rule]
    }

    private func routed(_ payload: String, at seconds: Int64, retained: Bool = false, hasStamp: Bool = false)
        -> RoutedMessage
    {
        var input = RoutedMessage(
            message: message(payload, retained: retained), decoder: NumberDecoder(),
            timestamp: timestamp(seconds * 1000),
            rules: rules)
        if hasStamp { input.retainedSince = input.timestamp }
        return input
    }

    private func reading(_ value: Double, at seconds: Int64, deviceTime: UnixTime? = nil) -> Reading {
        Reading(
            series: Series(device: id, metric: "value"), timestamp: timestamp(seconds * 1000), value: .number(value),
            deviceTime: deviceTime)
    }

    /// Gives a retained message to a process that has just started. Returns the changes that the rules get.
    private func changes(_ input: RoutedMessage, after stored: [Reading]) -> [Reading] {
        var device = DeviceState(id: id, createdAt: start)
        let outcome = device.process([input], now: start, stored: stored, memory: memory)
        #expect(outcome.readings.isEmpty)
        let changes = outcome.sourceReports.compactMap {
            if case .retainedChange(let value) = $0 { value } else { nil }
        }
        if !stored.isEmpty { #expect(device.retainedReadings == changes) }
        return changes
    }

    @Test(arguments: [("a/b", 1), ("a/other", 0), (nil, 1)] as [(String?, Int)])
    func `the first value after a peer's message of its topic is stored`(topic: String?, stored: Int) {
        var device = DeviceState(id: id, createdAt: start)
        _ = device.process([routed("12", at: 1)], now: start)
        device.leaveToPeer(topic: topic, at: timestamp(2000).uptime)
        #expect(device.process([routed("12", at: 3), routed("12", at: 4)], now: start).readings.count == stored)
    }

    @Test func `a peer's message with the time of the last reading may be the later one`() {
        var device = DeviceState(id: id, createdAt: start)
        _ = device.process([routed("12", at: 1)], now: start)
        device.leaveToPeer(topic: "a/b", at: timestamp(1000).uptime)
        #expect(device.process([routed("12", at: 2), routed("12", at: 3)], now: start).readings.count == 1)
    }

    @Test func `messages that are taken over are stored, as a peer may have stored one between them`() {
        var device = DeviceState(id: id, createdAt: start)
        var late = [routed("12", at: 1), routed("12", at: 3)]
        for place in late.indices { late[place].takenOverAt = timestamp(9000).uptime }
        #expect(device.process(late + [routed("12", at: 10), routed("12", at: 11)], now: start).readings.count == 3)
    }

    @Test(arguments: [(4.0, 1), (12, 0)])
    func `a value is stored if a peer has stored another from a second topic`(ofPeer: Double, stored: Int) {
        var device = DeviceState(id: id, createdAt: start)
        let own = device.process([routed("12", at: 1)], now: start).readings
        _ = device.activeOnPeer(now: start)
        let outcome = device.process([routed("12", at: 3)], now: start, stored: own + [reading(ofPeer, at: 2)])
        #expect(outcome.readings.count == stored)
    }

    @Test(arguments: [("4", 1), ("12", 0), ("12.4", 0)])
    func `a retained value is a change only beyond the deadband`(payload: String, count: Int) {
        let found = changes(routed(payload, at: 9, retained: true), after: [reading(12, at: 5)])
        #expect(found.map(\.quality) == Array(repeating: .stale, count: count))
    }

    @Test(arguments: [(4, 0), (5, 0), (6, 1)] as [(Int64, Int)])
    func `a retained value with an older stamp is no change`(time: Int64, count: Int) {
        let input = routed("4", at: time, retained: true, hasStamp: true)
        #expect(changes(input, after: [reading(12, at: 5)]).count == count)
    }

    @Test(arguments: [(1000, 0), (3000, 1)] as [(Int64, Int)])
    func `a retained value with an older time of its own is no change`(time: Int64, count: Int) {
        let decoded = Decoded(measurements: [
            Measurement(metric: "value", value: .number(4), deviceTime: UnixTime(time))
        ])
        let input = RoutedMessage(
            message: message("4", retained: true), decoder: FixedDecoder(decoded: decoded), timestamp: timestamp(9000))
        #expect(changes(input, after: [reading(12, at: 5, deviceTime: UnixTime(2000))]).count == count)
    }

    @Test func `a repetition keeps its first time through a restart, and so does not outlast a later reading`() {
        let first = changes(routed("4", at: 9, retained: true), after: [reading(12, at: 5)])
        #expect(changes(routed("4", at: 20, retained: true), after: [reading(12, at: 5)]) == first && first.count == 1)
        #expect(changes(routed("4", at: 40, retained: true), after: [reading(12, at: 30)]).isEmpty)
        #expect(changes(routed("12", at: 50, retained: true), after: [reading(12, at: 30)]).isEmpty)
        #expect(changes(routed("4", at: 60, retained: true), after: [reading(12, at: 30)]).count == 1)
    }

    @Test func `without a reading, only a second retained value is a change`() {
        #expect(changes(routed("4", at: 1, retained: true), after: []).isEmpty)
        #expect(changes(routed("4", at: 2, retained: true), after: []).isEmpty)
        #expect(changes(routed("12", at: 3, retained: true), after: []).count == 1)
    }

    @Test func `the next reading replaces a retained change, also within the deadband of the last`() {
        var device = DeviceState(id: id, createdAt: start)
        _ = device.process([routed("12", at: 1), routed("4", at: 2, retained: true)], now: start)
        #expect(device.retainedReadings.map(\.value) == [.number(4)])
        #expect(device.process([routed("12", at: 3)], now: start).readings.count == 1)
        #expect(device.retainedReadings.isEmpty)
    }
}
