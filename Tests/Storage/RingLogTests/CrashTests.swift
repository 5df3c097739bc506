import DiskSimulator
import Environment
import LogFormat
import Model
import Testing

@testable import RingLog

/// Power cuts at every point of a short history.
struct CrashTests {
    /// Appends and commits readings and small records, the same each time. `stop` is called before each sync, with the
    /// number of the plan.
    private func live(_ rig: Rig, isFirst: Bool = false, until stop: (Int) throws -> Bool) throws {
        if !isFirst {
            try rig.put(StateKey(1, "count"), [99])
            rig.commitAll()
        }
        for step in 0..<6 {
            rig.uptime += 1_000_000
            let mark = DeliveryMark(session: "local", message: UInt16(step), hash: UInt64(step))
            try rig.append(
                [
                    reading("a", .number(Double(step)), at: rig.uptime),
                    reading("b", .text("step \(step)"), at: rig.uptime),
                ], mark: mark)
            try rig.put(StateKey(1, "count"), [UInt8(step)])
            let plan = try #require(rig.makeWritePlan())
            for write in plan.writes { try rig.disk.write(write.bytes, at: write.position) }
            if try stop(step) { return }
            rig.finish(plan, rig.sync())
        }
    }

    @Test func `a block that reached the disk without its segment's header is not read when the segment is reused`()
        throws
    {
        var options = smallOptions()
        options.backgroundBytes = smallGeometry.segmentBytes
        let rig = try Rig(segments: 12, options: options)
        let block = try secondBlockOfReusedSegment(rig)
        try rig.disk.write(block.bytes, at: block.position)
        try rig.cutPower { _ in true }
        // The segment is reused within these commits.
        for _ in 0..<smallGeometry.segmentUnits {
            rig.uptime += 1_000_000
            try rig.append([reading("after", .number(1), at: rig.uptime)])
            rig.commitAll()
            let later = Rig(forking: rig)
            try later.cutPower { _ in true }
            later.check()
            #expect(!later.report.findings.contains { if case .chainBroken = $0 { true } else { false } })
        }
    }

    /// Commits and merges until a plan writes a header and several blocks to a segment that was used before. Returns
    /// the second block, and performs none of that plan.
    private func secondBlockOfReusedSegment(_ rig: Rig) throws -> (position: Int, bytes: [UInt8]) {
        let size = smallGeometry.segmentBytes
        var block: (position: Int, bytes: [UInt8])?
        for _ in 0..<1000 where block == nil {
            rig.uptime += 1_000_000
            for _ in 0..<400 {
                try rig.append([reading("a", .number(.random(in: 0..<1, using: &rig.random)), at: rig.uptime)])
            }
            if let work = rig.ring.maintenance() { rig.note(rig.ring.finished(work.perform(on: rig.disk))) }
            let plan = try #require(rig.makeWritePlan())
            for header in plan.writes where header.position.isMultiple(of: size) {
                let writes = plan.writes.filter { $0.position / size == header.position / size }
                let old = SegmentHeaderState.read(try rig.disk.read(at: header.position, count: Geometry.headerBytes))
                if writes.count > 2, old != .blank { block = writes[2] }
            }
            if block == nil { rig.finish(plan, plan.perform(on: rig.disk)) }
        }
        return try #require(block)
    }

    @Test func `a mark that equals one from long ago survives a restart as a new one does`() throws {
        let rig = try Rig()
        let marks = (0..<300).map { DeliveryMark(session: "local", message: UInt16($0), hash: 1) }
        for mark in marks + [marks[0]] { try rig.append([reading("a", .flag(true), at: rig.uptime)], mark: mark) }
        // A start reads only the newest two segments, which repeat the newest 128 marks.
        for _ in 0..<3 * smallGeometry.segmentUnits {
            try rig.append([reading("a", .flag(true), at: rig.uptime)])
            rig.commitAll()
        }
        try rig.cutPower { _ in true }
        #expect(rig.ring.isDurable(marks[0]))
        #expect(!rig.ring.isDurable(marks[1]))
    }

    @Test(arguments: [2])
    func `a power cut at any commit, with any subset of its sectors on the medium, loses nothing acknowledged`(
        at stop: Int
    ) throws {
        // A block of one unit has eight sectors: all 256 subsets are tested.
        for subset in 0..<256 {
            let rig = try Rig(options: tinyOptions())
            rig.ring.skipZeroFill()
            try live(rig) { $0 == stop }
            #expect(rig.disk.pendingSectors == 8)
            try rig.cutPower { subset >> $0 & 1 == 1 }
            rig.check()
            let log = try #require(rig.acknowledged.keys.first)
            // Sectors with padding may be missing, because they contained zeros before. The first sector may not.
            let found = rig.readAll(log).count / 2
            #expect(found == stop + 1 || (found == stop && subset != 255))
            if subset & 1 == 0 { #expect(found == stop) }
        }
    }

    @Test
    func `a power cut in the very first commit leaves a ring that can be opened`() throws {
        var random = SeededRandom(seed: 11)
        for round in 0..<100 {
            let rig = try Rig(options: tinyOptions())
            rig.ring.skipZeroFill()
            try live(rig, isFirst: true) { $0 == round % 2 }
            let subset = random.next()
            try rig.cutPower { subset >> UInt64($0) & 1 == 1 }
            rig.check()
            try rig.append([reading("a", .number(1), at: 5)])
            rig.commitAll()
            rig.check()
            try rig.cutPower { _ in false }
            rig.check()
        }
    }

    @Test
    func `repeated power cuts cost at most one block each, not a segment`() throws {
        let rig = try Rig()
        for _ in 0..<60 {
            try rig.append([reading("a", .number(1), at: rig.uptime)])
            rig.commitAll(maintain: true)
            try rig.cutPower { _ in false }
            rig.check()
        }
        #expect(rig.evicted == 0)
        #expect(Set(rig.ring.logs.map { $0.log }).count == 60)
    }

    @Test
    func `after a kill between write and sync, a start finds the readings, and syncs them before it uses them`()
        throws
    {
        let rig = try Rig()
        try live(rig) { $0 == 3 }
        rig.assignMarks()
        let disk = rig.disk.afterKill()
        try rig.restart(on: disk)
        #expect(disk.counts.syncs == 1)
        rig.check()
        let log = try #require(rig.acknowledged.keys.first)
        #expect(rig.readAll(log).count == 8)
    }

    /// The footer of a merged segment must not arrive without the last merged blocks. It would hide the readings that
    /// are still valid in their source.
    @Test
    func `any single write of a commit may arrive alone, including merged blocks and footers`() throws {
        let rig = try Rig(segments: 12, options: tinyOptions())
        rig.ring.skipZeroFill()
        var footers = 0
        for _ in 0..<150 {
            rig.uptime += 1_000_000
            try rig.append((0..<3).map { reading("d\($0)", .number(Double(rig.uptime) / 7), at: rig.uptime) })
            if let work = rig.ring.maintenance() { rig.note(rig.ring.finished(work.perform(on: rig.disk))) }
            while let plan = rig.makeWritePlan() {
                rig.assignMarks()
                for write in plan.writes { try rig.disk.write(write.bytes, at: write.position) }
                var first = 0
                for write in plan.writes {
                    let sectors = first..<first + write.bytes.count / SimulatedDisk.sectorBytes
                    first = sectors.upperBound
                    let crashed = Rig(forking: rig)
                    try crashed.restart(on: rig.disk.afterPowerCut { sectors.contains($0) })
                    crashed.check()
                    let segment = tinyOptions().geometry.segmentBytes
                    if (write.position + write.bytes.count) % segment == 0, plan.writes.count > 1 { footers += 1 }
                }
                rig.finish(plan, rig.sync())
            }
        }
        #expect(footers > 10)
    }

    @Test
    func `a disk that only pretends to sync loses the end of a log and nothing else`() throws {
        let rig = try Rig()
        try live(rig) { step in
            if step == 2 { rig.disk.setIgnoresSyncs(true) }
            return false
        }
        let log = try #require(rig.acknowledged.keys.first)
        rig.acknowledged[log] = 4
        rig.puts = [:]
        rig.marks = []
        try rig.cutPower { _ in false }
        rig.check()
        #expect(rig.readAll(log).count == 4)
        try rig.append([reading("a", .number(1), at: 1)])
        rig.commitAll()
        #expect(rig.ring.currentLog != log)
    }
}

/// The smallest possible ring, for tests that create hundreds of them.
func tinyOptions() -> RingOptions {
    var options = smallOptions()
    options.geometry = Geometry(segmentBytes: 40 << 10, blockBytes: 8 << 10)
    return options
}

extension RingLog {
    /// Prevents zero-filling in tests that count sectors: marks every unused segment as filled.
    mutating func skipZeroFill() {
        for index in segments.indices {
            if case .blank = segments[index].state { segments[index].state = .free }
        }
    }
}
