import Environment
import Model
import Testing

@testable import RingLog

@Suite struct PackedReadingTests {
    private func reading(_ number: Int, _ random: inout SeededRandom) -> TimedReading {
        func pick<Item>(_ items: Item...) -> Item { items[Int.random(in: items.indices, using: &random)] }
        let timestamp = Timestamp(
            boot: BootID(high: pick(1, 2), low: 3), uptime: Microseconds(Int64(number) - 50),
            wallOffset: Microseconds(pick(0, -7, 1 << 50)), isTrusted: pick(true, false))
        let reading = Reading(
            series: Series(device: DeviceID(pick("a", "b")), metric: "m", unit: pick(nil, "V")), timestamp: timestamp,
            value: pick(.number(Double(number) / -3), .flag(true), .flag(false), .text("t\(number)"), .text("")),
            quality: pick(.good, .stale, .bad), deviceTime: pick(nil, UnixTime(0), UnixTime(-5)))
        let stored = StoredReading(log: LogID(pick(9, 4)), offset: Offset(UInt64(number)), reading: reading)
        return TimedReading(stored: stored, time: UnixTime(pick(-1, 0, 5, 6)), isTrusted: pick(true, false))
    }

    @Test(arguments: [false, true], 1...3 as ClosedRange<UInt64>)
    func `readings of all kinds come back whole, in order, after each cut`(newestFirst: Bool, seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var packed = PackedReadings()
        var plain: [TimedReading] = []
        for round in 0..<4 {
            for number in 0..<100 {
                let new = reading(100 * round + number, &random)
                packed.append(new.stored.reading, at: new.place, isTrusted: new.isTrusted)
                plain.append(new)
            }
            packed.sort(newestFirst: newestFirst)
            packed.keepFirst(70)
            plain = Array(plain.sorted { $0.place.precedes(before: $1.place, newestFirst: newestFirst) }.prefix(70))
            #expect(Array(packed) == plain)
        }
    }
}
