import Environment
import Model
import Testing

@testable import Uploads

/// A receiver that stores nothing of a refused request, and names only the first fault, as Prometheus does.
private struct StrictReceiver {
    var horizon: Int64 = .min
    var expectedHorizon: Int64?
    var future: Int64 = .max
    var needsOrder = false
    var badSeries: Set<String> = []
    var newest: [Series: UnixTime] = [:]
    var stored: Set<UInt64> = []
    var requests = 0
    /// The answer to this request is lost.
    var losing: Int?

    mutating func answer(_ items: [NativeBatch.Item]) -> ReceiverAnswer {
        requests += 1
        if items.contains(where: { badSeries.contains($0.series.metric) }) { return .refusal(Refusal(.series, "bad")) }
        if items.contains(where: { $0.time.rawValue < horizon }) {
            var refusal = Refusal(.age, "old")
            refusal.horizon = expectedHorizon.map(UnixTime.init)
            return .refusal(refusal)
        }
        if items.contains(where: { $0.time.rawValue > future }) { return .refusal(Refusal(.future, "future")) }
        if needsOrder, items.contains(where: { $0.time < newest[$0.series] ?? $0.time }) {
            return .refusal(Refusal(.order, "late"))
        }
        for item in items {
            stored.insert(item.offset.rawValue)
            newest.merge([item.series: item.time], uniquingKeysWith: max)
        }
        return requests == losing ? .lost(reason: "timed out") : .outcome(.accepted)
    }

    mutating func send(_ batch: NativeBatch, _ memory: inout RefusalMemory) -> SendOutcome {
        var search = memory.search(batch)
        while let items = search.request { search.record(answer(items)) }
        return memory.finish(search)
    }
}

/// The time of a reading is its offset, and ten series take turns.
private func batch(_ offsets: Range<UInt64>) -> NativeBatch {
    let items = offsets.map {
        NativeBatch.Item(
            offset: Offset($0), series: Series(device: DeviceID("d"), metric: "m\($0 % 10)"),
            time: UnixTime(Int64($0)),
            value: .number(1), quality: .good)
    }
    return NativeBatch(
        node: NodeID(high: 1, low: 2), gateway: "g", log: logA, base: Offset(offsets.lowerBound), items: items)
}

private func refused(_ outcome: SendOutcome) -> [UInt64] {
    if case .partial(let verdict) = outcome { verdict.refused.map(\.offset.rawValue) } else { [] }
}

@Suite struct RefusalSearchTests {
    @Test(arguments: [1, 700, 1999, 2000] as [UInt64])
    func `the limit of age is found in few requests`(old: UInt64) {
        var (receiver, memory) = (StrictReceiver(horizon: Int64(old)), RefusalMemory())
        #expect(refused(receiver.send(batch(0..<2000), &memory)) == Array(0..<old))
        #expect(receiver.stored == Set(old..<2000))
        #expect(receiver.requests <= 15)
    }

    @Test(arguments: [690, 700, 705] as [Int64])
    func `the search for the limit of age makes no reading late`(expected: Int64) {
        var receiver = StrictReceiver(horizon: 700, expectedHorizon: expected, needsOrder: true)
        var memory = RefusalMemory()
        #expect(refused(receiver.send(batch(0..<2000), &memory)) == Array(0..<700))
        #expect(receiver.stored == Set(700..<2000))
    }

    @Test func `after a lost answer, readings that are late for another reason are still named`() {
        var memory = RefusalMemory()
        var search = memory.search(batch(0..<50))
        search.record(.lost(reason: "timed out"))
        _ = memory.finish(search)
        var receiver = StrictReceiver(needsOrder: true)
        _ = receiver.answer(batch(100..<110).items)
        #expect(refused(receiver.send(batch(0..<50), &memory)) == Array(0..<50))
    }

    @Test func `in a late backlog, a lost answer does not make late readings count as stored`() {
        var (receiver, memory) = (StrictReceiver(needsOrder: true), RefusalMemory())
        _ = receiver.answer(batch(70..<80).items)
        #expect(refused(receiver.send(batch(0..<50), &memory)) == Array(0..<50))
        #expect(receiver.send(batch(70..<80), &memory) == .accepted)
        var search = memory.search(batch(50..<100))
        search.record(.lost(reason: "timed out"))
        _ = memory.finish(search)
        #expect(refused(receiver.send(batch(50..<100), &memory)) == Array(50..<70))
    }

    @Test func `long after late readings, repetitions count as stored after each lost answer`() {
        var (receiver, memory) = (StrictReceiver(needsOrder: true), RefusalMemory())
        _ = receiver.answer(batch(10..<20).items)
        #expect(refused(receiver.send(batch(0..<10), &memory)).count == 10)
        for offset in UInt64(20)..<50 { _ = receiver.send(batch(offset..<offset + 1), &memory) }
        for offsets in [50..<100, 100..<150] as [Range<UInt64>] {
            receiver.losing = receiver.requests + 1
            #expect(receiver.send(batch(offsets), &memory) == .unavailable(reason: "timed out", retryAfter: nil))
            #expect(receiver.send(batch(offsets), &memory) == .accepted)
        }
    }

    @Test func `a refused series is found though the receiver calls the repeated others late`() {
        var memory = RefusalMemory()
        var search = memory.search(batch(0..<100))
        var isFirst = true
        while let items = search.request {
            var late = Refusal(.order, "late", isRestStored: true)
            late.culprits = Set(items.filter { $0.series.metric != "m7" }.prefix(1).map(\.offset))
            late.isComplete = true
            search.record(
                .refusal(isFirst || late.culprits.isEmpty ? Refusal(.series, "limit", isRestStored: true) : late))
            isFirst = false
        }
        #expect(refused(memory.finish(search)) == (0..<100).filter { $0 % 10 == 7 })
    }

    @Test func `readings before those of the future arrive in order`() {
        var (receiver, memory) = (StrictReceiver(future: 1233, needsOrder: true), RefusalMemory())
        #expect(refused(receiver.send(batch(0..<2000), &memory)) == Array(1234..<2000))
        #expect(receiver.stored == Set(0..<1234))
        #expect(receiver.requests <= 25)
    }

    @Test func `a refused series is remembered, and forgotten after its repair`() {
        var (receiver, memory) = (StrictReceiver(badSeries: ["m3"]), RefusalMemory())
        #expect(refused(receiver.send(batch(0..<2000), &memory)) == (0..<2000).filter { $0 % 10 == 3 })
        #expect(receiver.requests <= 9)
        receiver.requests = 0
        #expect(refused(receiver.send(batch(2000..<4000), &memory)).count == 200)
        #expect(receiver.requests == 2)
        receiver.badSeries = []
        #expect(receiver.send(batch(4000..<4100), &memory) == .accepted)
        receiver.requests = 0
        #expect(receiver.send(batch(4100..<4200), &memory) == .accepted)
        #expect(receiver.requests == 1)
    }

    @Test func `a repetition after a lost answer counts as stored, and the readings behind it arrive`() {
        var (receiver, memory) = (StrictReceiver(needsOrder: true, losing: 1), RefusalMemory())
        #expect(receiver.send(batch(0..<50), &memory) == .unavailable(reason: "timed out", retryAfter: nil))
        #expect(receiver.send(batch(0..<95), &memory) == .accepted)
        #expect(receiver.stored == Set(0..<95))
    }

    @Test func `a search goes on where a fault has interrupted it`() {
        var (receiver, memory) = (StrictReceiver(needsOrder: true, badSeries: ["m9"], losing: 4), RefusalMemory())
        #expect(receiver.send(batch(0..<100), &memory).refusal == nil)
        #expect(refused(receiver.send(batch(0..<100), &memory)) == (0..<100).filter { $0 % 10 == 9 })
        #expect(receiver.stored.count == 90)
    }

    @Test(arguments: 0..<50 as Range<UInt64>)
    func `with any late readings, exactly the others arrive`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var (receiver, memory) = (StrictReceiver(needsOrder: true), RefusalMemory())
        let batch = batch(0..<300)
        for item in batch.items.prefix(10) where Bool.random(using: &random) {
            receiver.newest[item.series] = UnixTime(Int64.random(in: 0..<400, using: &random))
        }
        let late = batch.items.filter { $0.time < receiver.newest[$0.series] ?? $0.time }.map(\.offset.rawValue)
        #expect(refused(receiver.send(batch, &memory)) == late)
        #expect(receiver.stored == Set(0..<300).subtracting(late))
    }
}

@Suite struct RefusalJournalTests {
    private func subject(_ metric: String, _ time: Int64, isLate: Bool = false) -> RefusalSubject {
        RefusalSubject(series: Series(device: DeviceID("d"), metric: metric), time: UnixTime(time), isLate: isLate)
    }

    @Test func `any number of series fits, each reading is found again, and the stored form has all`() throws {
        var journal = RefusalJournal()
        let subjects = (0..<100).map { subject("m\($0 % 20)", $0, isLate: $0 % 7 == 0) }
        for subject in subjects { journal.add(subject, reason: String(repeating: "é", count: 300)) }
        #expect(journal.groups.count == RefusalJournal.maxGroups - 1 && journal.count == 100)
        #expect(
            subjects.allSatisfy { subject in journal.groups.contains { $0.includes(subject.series, at: subject.time) } }
        )
        #expect(try RefusalJournal(records: journal.records) == journal)
    }

    @Test func `readings that are refused while others are sent again stay listed`() {
        var journal = RefusalJournal()
        for time in 0..<5 as Range<Int64> { journal.add(subject("a", time), reason: "bad") }
        var resolution = RefusalResolution(journal.groups)
        resolution.delivered = 4
        resolution.refusedAgain.add(subject("a", 2), reason: "still bad")
        journal.add(subject("a", 9), reason: "bad")
        journal.resolve(resolution)
        #expect(journal.count == 2 && journal.resent == 4 && journal.groups.map(\.reason) == ["still bad"])
    }
}
