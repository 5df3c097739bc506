import DiskSimulator
import Environment
import History
import LogFormat
import Model
import Synchronization
import RingLog
import Testing

@Suite struct IndexTests {
    private static let always = UnixTime(IndexedRing.start)..<UnixTime(IndexedRing.start + 1_000_000)

    /// Readings of `devices` in turn, one each millisecond.
    private func filled(_ count: Int, devices: Int = 1, limit: Int = 1 << 30) throws -> IndexedRing {
        let rig = try IndexedRing(seed: 1, segments: 32)
        rig.planner.byteLimit = limit
        for first in stride(from: 0, to: count, by: 1024) {
            try rig.store(
                (first..<first + 1024).map {
                    IndexedRing.reading("d\($0 % devices)", .number(Double($0 * $0 % 977)), at: Int64($0))
                })
            rig.updateIndex()
        }
        return rig
    }

    private func values(_ rig: IndexedRing, _ glob: String = "d0") -> [Value] {
        rig.points(SeriesSelection([Glob(glob)]), in: Self.always).map(\.point.value)
    }

    private func readBytes(_ rig: IndexedRing, _ body: () -> Void) -> Int {
        rig.folder.state.withLock { $0.readBytes = 0 }
        rig.disk.makeUnreadable(0..<rig.disk.size)
        body()
        rig.disk.makeAllReadable()
        return rig.folder.state.withLock(\.readBytes)
    }

    @Test func `a scan for some times reads little of the others, and nothing of the ring`() throws {
        let rig = try filled(65_536)
        let times = TimeRanges([UnixTime(IndexedRing.start + 20_000)..<UnixTime(IndexedRing.start + 21_000)])
        let known = Dictionary(uniqueKeysWithValues: rig.ring.heldLogs.map { ($0.log, $0.ranges) })
        let table = PointTable(
            of: .all, times: Self.always, demand: .init(known: known, times: times) { _ in times }, limit: 4096)
        var scan = PointScan(table, plan: rig.plan(Self.always), index: rig.index)
        let bytes = readBytes(rig) { while case .working = scan.step(on: rig.disk, report: { _ in }) {} }
        #expect(scan.table.count == 1000 && bytes < rig.index.status.bytes / 10)
    }

    @Test func `a page of one series reads little of the others, and nothing of the ring`() throws {
        let rig = try filled(65_536, devices: 8)
        let bytes = readBytes(rig) {
            let result = rig.index.perform(
                rig.plan(Self.always, limit: 100), on: rig.disk, SeriesSelection([Glob("d3")]))
            #expect(result.readings.map(\.stored.offset.rawValue) == (0..<100).map { 8 * $0 + 3 })
            #expect(result.isTruncated && result.failure == nil)
        }
        #expect(bytes < 2000)
    }

    @Test func `a reading is written three times at most`() throws {
        let rig = try filled(65_536)
        #expect(
            rig.index.status.files == 16 && rig.folder.state.withLock(\.writtenBytes) < rig.index.status.bytes * 7 / 2)
    }

    @Test func `a damaged file is counted and written again`() throws {
        let rig = try filled(4096)
        let expected = values(rig)
        rig.folder.state.withLock { state in state.files = state.files.mapValues { $0.map { _ in 0 } } }
        #expect(values(rig) == expected)
        #expect(rig.index.status.damagedFiles == 1 && rig.index.status.readings == 0)
        rig.updateIndex()
        #expect(rig.index.status.readings == 4096)
    }

    @Test func `a full index keeps the newest readings, and writes no old ones again after a restart`() throws {
        let rig = try filled(65_536, limit: 60_000)
        #expect((45_000...60_000).contains(rig.index.status.bytes))
        #expect(
            rig.folder.names().contains { $0.hasSuffix("-65536") }
                && !rig.folder.names().contains { $0.contains("-0-") })
        let first = try #require(rig.folder.names().compactMap { Int($0.split(separator: "-")[1]) }.min())
        try rig.restart(on: rig.disk.afterKill())
        #expect(rig.updateIndex() < 20)
        #expect(rig.folder.names().compactMap { Int($0.split(separator: "-")[1]) }.min() == first)
        #expect(values(rig).count == 65_536)
    }

    @Test func `deleted files are written again without a query, and are no damage`() throws {
        let rig = try filled(8192)
        rig.folder.state.withLock { $0.files = [:] }
        rig.index.forgetMissingFiles()
        rig.updateIndex()
        #expect(rig.folder.names().count == 2 && rig.index.status.damagedFiles == 0)
    }

    @Test func `a lack of descriptors costs no file`() throws {
        let rig = try filled(8192)
        rig.folder.state.withLock { $0.lacksDescriptors = true }
        #expect(values(rig).count == 8192)
        #expect(rig.index.perform(rig.plan(Self.always), on: rig.disk, .all).readings.count == 8192)
        #expect(rig.index.status.files == 2 && rig.folder.names().count == 2)
    }

    @Test func `files return when the disk has room again`() throws {
        let rig = try filled(8192)
        for (limit, readings) in [(0, 0), (1 << 30, 8192)] {
            rig.planner.byteLimit = limit
            rig.updateIndex()
            #expect(rig.index.status.readings == readings)
        }
    }

    @Test func `a large file is read in several steps`() throws {
        let rig = try IndexedRing(seed: 1, segments: 32)
        rig.planner = IndexPlanner(unit: 140_000)
        rig.planner.byteLimit = 1 << 30
        for first in stride(from: 0, to: 140_000, by: 2000) {
            try rig.store((first..<first + 2000).map { IndexedRing.reading("d", .number(1), at: Int64($0)) })
        }
        rig.updateIndex()
        let table = PointTable(of: .all, times: Self.always, demand: .init(), limit: 1 << 20)
        var scan = PointScan(table, plan: rig.plan(Self.always), index: rig.index)
        _ = scan.step(on: rig.disk) { _ in }
        #expect(rig.index.status.readings == 140_000 && (1..<70_000).contains(scan.table.count))
    }

    @Test func `a full disk is reported, and leaves no file`() throws {
        let rig = try filled(1024, limit: 0)
        rig.planner.byteLimit = 1 << 30
        rig.folder.state.withLock { $0.isFull = true }
        let job = rig.planner.nextJob(for: rig.index, of: rig.ring)
        #expect(rig.index.perform(try #require(job), on: rig.disk).failure == "no space" && rig.folder.names().isEmpty)
    }

    @Test func `a pattern finds a name that is written in another form of Unicode`() throws {
        let rig = try IndexedRing(seed: 1, segments: 8)
        try rig.store((0..<256).map { IndexedRing.reading("caf\u{E9}", .number(1), at: $0) })
        rig.updateIndex()
        #expect(rig.index.status.readings == 256 && values(rig, "cafe\u{301}").count == 256)
    }
}
