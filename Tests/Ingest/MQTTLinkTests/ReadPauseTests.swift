import Environment
import Testing

@testable import MQTTLink

@Suite struct ReadPauseTests {
    private let start = MonotonicInstant(nanoseconds: 0)

    /// The pause after a read of these messages, which follows the one before it by this time.
    private func pause(after messages: Int, in time: Duration, room: Int = 2000) -> Duration? {
        var pause = ReadPause()
        pause.record(1, room: room, now: start)
        #expect(pause.takeEnd() == nil)
        let now = start.advanced(by: time)
        pause.record(messages, room: room, now: now)
        defer { #expect(pause.takeEnd() == nil) }
        return pause.takeEnd().map(now.duration)
    }

    @Test func `rare messages get no pause, as it would be one more wake-up`() {
        #expect(pause(after: 1, in: .seconds(1)) == nil)
        #expect(pause(after: 1, in: ReadPause.longest) == nil)
    }

    @Test func `frequent messages get the longest pause`() {
        #expect(pause(after: 1, in: .milliseconds(30)) == ReadPause.longest)
        #expect(pause(after: 200, in: ReadPause.longest) == ReadPause.longest)
    }

    @Test func `a pause fills at most half of the room`() {
        #expect(pause(after: 100, in: .milliseconds(2)) == .milliseconds(20))
        #expect(pause(after: 1, in: .milliseconds(1), room: 10) == .milliseconds(5))
        #expect(pause(after: 512, in: .milliseconds(1), room: 0) == nil)
    }

    @Test func `no message stays unread beyond the window, or while the limit of the sender is tried`() {
        var policy = BatchPolicy(.init(window: .seconds(1), keepAlive: .seconds(60), receiveMaximum: 4096))
        #expect(policy.latestRead == nil)
        policy.arrived(acknowledgeable: 20, bytes: 1000, now: start)
        #expect(policy.latestRead == start.advanced(by: .seconds(1)))

        let stall = start.advanced(by: ReadPause.longest)
        #expect(policy.decision(now: stall) == .close(.stalled))
        policy.closed(.stalled, now: stall)
        policy.acknowledged(moreWaited: false, roundTrip: .zero, now: stall)
        for count in [1, 18] {
            policy.arrived(acknowledgeable: count, bytes: 50, now: stall.advanced(by: .milliseconds(1)))
            #expect(policy.latestRead == nil)
        }
        #expect(policy.inFlightLimit == 20)
    }
}
