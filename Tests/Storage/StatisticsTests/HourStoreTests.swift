import Catalogue
import KeyValue
import Model
import Statistics
import Testing

@Suite struct HourStoreTests {
    private func board(days: Int64) async throws -> SummarizingBoard {
        let board = try SummarizingBoard()
        try board.store((0..<days).map { reading("air/t", .number(Double($0)), at: $0 * day) })
        try await board.summarize()
        try await board.save()
        return board
    }

    @Test func `a finished hour accepts a late reading, and the totals survive a save and a restart`() async throws {
        let board = try SummarizingBoard()
        for time in [0, day, 50 * day, day + 1000, 50 * day + 1000] {
            try board.store([reading("air/t", .number(1.5), at: time)])
            try await board.summarize()
        }
        try board.evictAll()
        #expect(try await board.numbers("1d", .count) == [1, 2, 2])
        let unsaved = board.summarizer.hours
        #expect(unsaved.unsavedRows == 3 && unsaved.seriesCount == 1 && unsaved.bytes == 0)
        #expect(unsaved.oldestUnsaved == UnixTime(newYear))
        try await board.save()
        let saved = board.summarizer.hours
        let bytes = try await board.store.scan(KeySpace("chunks")).reduce(0) { $0 + $1.value.count }
        try await board.cutPower()
        for hours in [saved, board.summarizer.hours] {
            #expect(hours.bytes == bytes && hours.seriesCount == 1)
            #expect(hours.oldest == unsaved.oldest && hours.oldestUnsaved == nil)
        }
    }

    @Test func `beyond the limit of series, short histories go, and the newest series stay`() async throws {
        let board = try await board(days: 30)
        try board.store((0..<8).map { reading("car-\($0)/t", .number(1), at: (40 + $0) * day) })
        try await board.summarize()
        try await board.save()
        #expect(try await board.summarizer.hours.removeSurplusSeries(limit: 9) == 0)
        #expect(try await board.summarizer.hours.removeSurplusSeries(limit: 4) == 5)
        try await board.cutPower()
        let devices = board.summarizer.hours.series.map(\.series.device.rawValue).sorted()
        #expect(devices == ["air", "car-5", "car-6", "car-7"])
    }

    @Test func `old hours go in whole periods, but not because of a clock that has jumped ahead`() async throws {
        let board = try await board(days: 300)
        try board.evictAll()
        let keep = Duration.seconds(100 * 86_400)
        while try await board.summarizer.hours.removeOldest(
            keeping: keep, now: UnixTime(newYear + 9000 * day), byteLimit: .max)
        {}
        try await board.cutPower()
        #expect((86...143).contains(try await board.numbers("1d", .count).count))
        while try await board.summarizer.hours.removeOldest(keeping: keep, now: nil, byteLimit: 0) {}
        #expect((1...43).contains(try await board.numbers("1d", .count).count))
    }

    @Test func `readings whose hours are not kept any more are answered from the ring, and not fetched from peers`()
        async throws
    {
        let (board, peer) = (try await board(days: 300), try await board(days: 300))
        while try await board.summarizer.hours.removeOldest(keeping: .zero, now: nil, byteLimit: 0) {}
        try await board.fetch(from: peer)
        #expect(!board.summarizer.hours.hasUnsaved)
        #expect(try await board.numbers("1d", .count).count == 300)
    }

    @Test func `a damaged chunk is named, and is restored from a peer`() async throws {
        let (board, peer) = (try await board(days: 100), try await board(days: 100))
        try board.evictAll()
        let chunk = try #require(try await board.store.scan(KeySpace("chunks")).first)
        var bytes = chunk.value
        bytes[bytes.count / 2] ^= 1
        try await board.store.put(bytes, for: chunk.key, in: KeySpace("chunks"))
        #expect(try await board.numbers("1d", .count).count < 100)
        #expect(
            board.notes == ["the answer may be partial: hourly statistics cannot be read: those of air/t are damaged"])
        try await board.summarize()
        try await board.fetch(from: peer)
        #expect(try await board.numbers("1d", .count).count == 100)
    }

    @Test(arguments: ["chunks", "directory", "recipes", "state"])
    func `a salvaged store gets its hours back from the ring, and counts no reading twice`(space: String) async throws {
        let board = try await board(days: 100)
        let before = try await board.numbers("1d", .count)
        let entry = try #require(try await board.store.scan(KeySpace(space)).first)
        try await board.store.apply([
            .delete(KeySpace(space), key: entry.key), KeyValueWrite(KeySpace.salvageMark, value: []),
        ])
        let lost = try await board.summarizer.hours.load()
        #expect(lost?.chunks.count == (space == "chunks" ? 1 : 0))
        #expect(try await board.numbers("1d", .count) == before)
        try await board.summarize()
        try await board.save()
        try board.evictAll()
        #expect(try await board.summarizer.hours.load() == nil)
        #expect(try await board.numbers("1d", .count) == before)
    }

    @Test func `windows with lost hours show no consumption, until a peer has restored them`() async throws {
        let boards = [try SummarizingBoard(), try SummarizingBoard()]
        for board in boards {
            try board.store(
                (0..<150).map { reading("meter/energy", .number(Double(100 + $0)), at: $0 * day, unit: "kWh") })
            try await board.summarize()
            try await board.save()
        }
        let board = boards[0]
        func increases() async throws -> [Value?] {
            try await board.rows(SummarizingBoard.query("1month", "increase", to: 150 * day)).map {
                $0.value(.increase)
            }
        }
        let before = try await increases()
        try board.evictAll()
        let key = try await board.store.scan(KeySpace("chunks"))[1].key
        try await board.store.apply([
            .delete(KeySpace("chunks"), key: key), KeyValueWrite(KeySpace.salvageMark, value: []),
        ])
        let salvage = try #require(try await board.summarizer.hours.load())
        let lost = board.summarizer.hours.recordLoss(
            of: salvage.chunks, in: salvage, isExact: true, held: [], oldestReading: nil, now: UnixTime(newYear))
        try await board.save()
        try await board.cutPower()
        let after = try await increases()
        #expect(lost.count == 1 && after.contains(nil) && after.suffix(2) == before.suffix(2))
        #expect(after.allSatisfy { $0 == nil || before.contains($0) })
        try await board.fetch(from: boards[1])
        #expect(try await increases() == before)
    }

    @Test func `two boards that have each stored a part of an hour agree on the whole`() async throws {
        let boards = [try SummarizingBoard(), try SummarizingBoard(seed: 2)]
        for (board, minutes) in zip(boards, [0..<20, 20..<60] as [Range<Int64>]) {
            try board.store(
                minutes.map { reading("meter/energy", .number(Double(100 + $0)), at: $0 * 60_000, unit: "kWh") })
            try await board.summarize()
            try board.evictAll()
        }
        for round in 0..<4 { try await boards[round % 2].fetch(from: boards[1 - round % 2]) }
        for board in boards {
            let row = try #require(try await board.rows(SummarizingBoard.query("1h", "count,increase", to: hour)).first)
            #expect(row.count == 60 && row.value(.increase) == .number(59) && !row.isApproximate)
        }
    }

    @Test func `a late reading of an hour whose readings are gone is counted once, and the hour is approximate`()
        async throws
    {
        let board = try SummarizingBoard()
        try board.store([0, 600_000].map { reading("air/t", .number(5), at: $0) })
        try await board.summarize()
        try board.evictAll()
        try board.store([reading("air/t", .number(-1), at: 300_000)])
        for _ in 0..<2 {
            let row = try #require(try await board.rows(SummarizingBoard.query("1h", "count,min")).first)
            #expect(row.count == 3 && row.value(.min) == .number(-1) && row.isApproximate)
            try await board.summarize()
        }
    }

    @Test func `readings that leave the ring unsummarized are counted`() async throws {
        let board = try SummarizingBoard()
        for first in stride(from: Int64(0), to: 5000, by: 500) {
            try board.store((first..<first + 500).map { reading("air/t", .number(1), at: $0) })
        }
        try await board.summarize(rounds: 1)
        let summarized = board.summarizer.hours.unsavedReadings
        try board.evictAll()
        try await board.summarize()
        #expect(summarized < 5000 && board.missedReadings == 5000 - summarized)
    }
}
