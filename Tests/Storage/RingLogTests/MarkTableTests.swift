import LogFormat
import Testing

@testable import RingLog

@Suite("Delivery marks in memory")
struct MarkTableTests {
    private func mark(_ session: String, _ message: UInt16, _ hash: UInt64 = 0xFF_1234_5678) -> DeliveryMark {
        DeliveryMark(session: session, message: message, hash: hash)
    }

    @Test("a mark is identified by session, message id and hash together, and is returned unchanged")
    func knowsAllThree() {
        var table = MarkTable()
        let marks = [mark("a/0", 65_535), mark("b/0", 65_535), mark("a/0", 0), mark("a/0", 0, 1)]
        for one in marks {
            #expect(!table.contains(one))
            let isNew = table.append(one)
            #expect(isNew)
            let isNewAgain = table.append(one)
            #expect(!isNewAgain)
            #expect(table.contains(one))
        }
        #expect(!table.contains(mark("a/1", 0)))
        #expect(table.newest(3) == Array(marks.suffix(3)))
    }

    @Test("removed marks are unknown, and newer ones are not")
    func forgetsTheOldest() {
        var table = MarkTable()
        for id in 0..<10 { _ = table.append(mark("a/0", UInt16(id))) }
        table.trim(6)
        #expect(table.count == 6)
        #expect(!table.contains(mark("a/0", 3)))
        #expect(table.contains(mark("a/0", 4)))
    }

    @Test("a busy broker does not displace the marks of one that cannot be reached")
    func sharesAmongSessions() {
        var table = MarkTable()
        for id in 0..<20 { _ = table.append(mark("far/0", UInt16(id))) }
        for id in 0..<1000 { _ = table.append(mark("busy/0", UInt16(id))) }
        for id in 0..<4 { _ = table.append(mark("calm/0", UInt16(id))) }
        let kept = table.newest(34)
        #expect(
            kept.map(\.session) == Array(repeating: "far/0", count: 15) + Array(repeating: "busy/0", count: 15)
                + Array(repeating: "calm/0", count: 4))
        #expect(kept.map(\.message) == Array(5..<20) + Array(985..<1000) + Array(0..<4))
        table.trim(100)
        #expect(table.count == 100)
        #expect((0..<20).allSatisfy { table.contains(mark("far/0", $0)) })
        table.forget { $0 == "busy/0" }
        #expect(table.count == 24 && !table.contains(mark("busy/0", 999)) && table.contains(mark("calm/0", 3)))
    }

    @Test("too many sessions cost the oldest one its marks, and sessions are never confused")
    func reusesSlots() {
        var table = MarkTable()
        for session in 0..<257 { _ = table.append(mark("a/\(session)", 7)) }
        #expect(table.count == 256)
        #expect(!table.contains(mark("a/0", 7)))
        for session in 1..<257 { #expect(table.contains(mark("a/\(session)", 7))) }
        #expect(table.newest(256).last == mark("a/256", 7))
    }
}
