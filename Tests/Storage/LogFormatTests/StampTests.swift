import Environment
import LogFormat
import Model
import Testing

@Suite struct StampTests {
    /// From mosquitto 2.0.11 with the plugin, for the payload `1` on the topic `a/b`.
    private static let notice = "e9a33d801deb7c2a:7b13760622f3f7ff:1798594644261:60086134:a7c46608"
    private static let stamp = "83c506c152e4ade2-60086640324:2:1798594644767:0:60086640:a7c46608:b109f82f0b8c8978"

    private func verified(_ text: String = stamp, topic: String = "a/b", payload: String = "1", notice: String = notice)
        -> BrokerStamp?
    {
        let claimed = Array(text.utf8).withUnsafeBytes { text in
            Array(payload.utf8).withUnsafeBytes { ClaimedStamp(text, topic: topic, payload: $0) }
        }
        return Array(notice.utf8).withUnsafeBytes { StampNotice($0) }.flatMap { claimed?.verified(by: $0) }
    }

    @Test func `a set has the same numbers as plain ranges, after any insertions and subtractions`() {
        let stream = StampStream(run: 1, route: 2, birth: 3)
        var random = SeededRandom(seed: 5)
        func make() -> (StampSet, OffsetRanges) {
            var set = StampSet()
            var plain = OffsetRanges()
            for _ in 0..<Int.random(in: 0...4, using: &random) {
                let first = UInt64.random(in: 0..<12, using: &random)
                let end = first + UInt64.random(in: 1...5, using: &random)
                set.insert(first..<end, of: stream)
                plain.insert(Offset(first)..<Offset(end))
            }
            return (set, plain)
        }
        for _ in 0..<2000 {
            var (set, plain) = make()
            let (other, otherPlain) = make()
            #expect(set[stream] == plain && (set == other) == (plain == otherPlain))
            let rest = set.subtracting(other)
            #expect(rest[stream] == plain.subtracting(otherPlain) && rest.isEmpty == rest[stream].isEmpty)
            set.formUnion(other)
            plain.formUnion(otherPlain)
            #expect(set[stream] == plain && set == set.mapNumbers { _, _ in plain })
        }
    }

    @Test func `a stamp counts only for its message and its broker`() {
        let expected = BrokerStamp(
            run: 0x83c5_06c1_52e4_ade2, birth: 60_086_640_324, number: 2, time: UnixTime(1_798_594_644_767),
            uptime: 60_086_640,
            boot: 0xa7c4_6608)
        #expect(verified() == expected && verified(Self.stamp + ":later") == expected)
        #expect(verified(topic: "a/c") == nil && verified(payload: "2") == nil)
        #expect(verified(notice: "1" + Self.notice.dropFirst()) == nil)
        for place in Self.stamp.indices {
            var changed = Self.stamp
            changed.replaceSubrange(place...place, with: Self.stamp[place] == "1" ? "2" : "1")
            #expect(verified(changed) == nil && verified(String(Self.stamp[..<place])) == nil, "\(changed)")
        }
        #expect(verified(Self.stamp.replacing(":2:", with: ":99999999999999999999999:")) == nil)
    }

    @Test(arguments: 1...20) func `pages give the same set in any order, and damaged ones do not trap`(seed: UInt64)
        throws
    {
        var random = SeededRandom(seed: seed)
        func draw(_ limit: UInt64) -> UInt64 { UInt64.random(in: 0..<limit, using: &random) }
        let streams = (0..<1 + draw(300)).map { _ in
            StampStream(run: draw(3), route: UInt32(draw(4)), birth: draw(1 << 50))
        }
        let set = StampSet(
            (0..<3000).map { _ in
                StampMark(streams[Int(draw(UInt64(streams.count)))], number: 1 + draw(200), hour: UInt32(draw(3)))
            })
        var read = StampSet()
        for var page in set.pages.shuffled(using: &random) {
            #expect(page.count <= StateKey.valueBytes)
            read.formUnion(try StampSet(page: page))
            page[Int(draw(UInt64(page.count)))] = UInt8(draw(256))
            _ = try? StampSet(page: page)
        }
        #expect(read == set)
    }
}
