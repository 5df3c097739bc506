import DiskSimulator
import Environment
import LogFormat
import Model
import Testing

@testable import RingLog

/// Copies in a full ring and in a damaged one.
struct CopySpaceTests {
    /// Makes one commit per round, with this many own readings and copies. Returns how often the ring refused the
    /// copies.
    @discardableResult
    private func fill(_ rig: Rig, rounds: Int, own: Int, copies: UInt64, maintain: Bool = false) throws -> Int {
        var refused = 0
        for _ in 0..<rounds {
            rig.uptime += 1_000_000
            if own > 0 {
                let value = Double(rig.uptime % 977) / 7
                try rig.append((0..<own).map { reading("d\($0)", .number(value), at: rig.uptime) })
            }
            let next = UInt64(rig.offered[peerLog]?.count ?? 0)
            do {
                if copies > 0 { try rig.store(peerLog, next..<next + copies) }
            } catch {
                #expect(error as? RingError == .copiesFull)
                refused += 1
            }
            rig.commitAll(maintain: maintain)
        }
        return refused
    }

    @Test
    func `a full ring refuses no fresh copy, and keeps the newest readings of all logs`() throws {
        let rig = try Rig(segments: 12)
        #expect(try fill(rig, rounds: 400, own: 4, copies: 20) == 0)
        let log = try #require(rig.ring.currentLog)
        let own = try #require(rig.ring.ranges(of: log).first)
        #expect(own.lowerBound > .zero && own.upperBound == Offset(1600))
        #expect(rig.ring.ranges(of: peerLog.log) == [offsets(own.lowerBound.rawValue * 5..<8000)])
        rig.check()
        try rig.cutPower { _ in false }
        rig.check()
    }

    /// Stores the readings below `end`, the newest first, until the ring refuses them. They are older than all own
    /// ones.
    private func backfill(_ rig: Rig, below end: UInt64, as kind: CopyKind = .backfill) throws -> RingError? {
        for last in stride(from: end, to: 0, by: -60) {
            do { try rig.store(peerLog, last - 60..<last, as: kind) } catch let error as RingError { return error }
            rig.commitAll()
        }
        return nil
    }

    @Test(arguments: [CopyKind.backfill, .history])
    func `older copies displace no pending reading`(kind: CopyKind) throws {
        let rig = try Rig(segments: 12)
        rig.uptime = 3_600_000_000
        try fill(rig, rounds: 30, own: 60, copies: 0)
        #expect(try backfill(rig, below: 60_000, as: kind) == .backfillTooOld)
        #expect(rig.ring.statistics.evictedPending == 0 && rig.ring.statistics.copiesHeld > 0)
        #expect(try rig.store(peerLog, 60_000..<60_060) == [offsets(60_000..<60_060)])
        rig.commitAll()
        rig.check()
    }

    @Test(arguments: [false, true])
    func `back-fill gives way to newer readings that were written before it`(restarts: Bool) throws {
        let rig = try Rig(segments: 12)
        rig.uptime = 3_600_000_000
        try fill(rig, rounds: 30, own: 60, copies: 0)
        _ = try backfill(rig, below: 60_000)
        if restarts { try rig.cutPower { _ in false } }
        let held = rig.ring.statistics.copiesHeld
        try fill(rig, rounds: 45, own: 60, copies: 0)
        #expect(rig.ring.statistics.evictedPending == 0 && rig.ring.statistics.copiesHeld < held * 2 / 3)
        rig.check()
    }

    @Test(arguments: [false, true])
    func `history that is copied later does not make the back-fill of its log newer`(restarts: Bool) throws {
        let rig = try Rig(segments: 12)
        rig.uptime = 3_600_000_000
        try fill(rig, rounds: 30, own: 60, copies: 0)
        for first in stride(from: UInt64(60), to: 2460, by: 60) {
            try rig.store(peerLog, first..<first + 60, as: .backfill)
            rig.commitAll()
        }
        try rig.store(peerLog, 0..<60, as: .history)
        rig.commitAll()
        if restarts { try rig.cutPower { _ in false } }
        rig.ring.setReleased(peerLog.log, upTo: Offset(60))
        for _ in 0..<200 where rig.ring.statistics.copiesHeld > 1500 { try fill(rig, rounds: 1, own: 60, copies: 0) }
        #expect(rig.ring.statistics.evictedPending == 0 && rig.ring.statistics.copiesHeld <= 1500)
        rig.check()
    }

    @Test
    func `back-fill displaces pending readings that are older than itself`() throws {
        let rig = try Rig(segments: 12)
        try fill(rig, rounds: 200, own: 60, copies: 0)
        let evicted = rig.ring.statistics.evictedPending
        for first in stride(from: UInt64(900_000), to: 903_600, by: 60) {
            try rig.store(peerLog, first..<first + 60, as: .backfill)
            rig.commitAll()
        }
        #expect(rig.ring.statistics.evictedPending > evicted && rig.ring.statistics.copiesHeld == 3600)
        rig.check()
    }

    @Test
    func `a restart costs a full ring no copy`() throws {
        let rig = try Rig(segments: 12)
        var end: UInt64 = 0
        while rig.ring.statistics.evictedCopies == 0 || rig.ring.usable > 1 {
            try rig.store(peerLog, end..<end + 60)
            rig.commitAll(maintain: true)
            end += 60
        }
        let held = rig.ring.statistics.copiesHeld
        try rig.cutPower { _ in false }
        #expect(rig.ring.statistics.copiesHeld >= held)
        rig.commitAll()
        rig.check()
    }

    @Test
    func `a fresh copy is written before back-fill that came earlier`() throws {
        var options = smallOptions()
        options.pendingBytes = 4 << 20
        let rig = try Rig(segments: 12, options: options)
        try fill(rig, rounds: 1, own: 1, copies: 0)
        try rig.store(peerLog, 0..<3000, as: .backfill)
        try rig.store(otherLog, 0..<10)
        rig.commitAll(limit: 1)
        #expect(rig.copied[otherLog]?.count == 10 && rig.ring.hasUnplannedCopies)
    }

    @Test
    func `copies are evicted by age, like own readings`() throws {
        let rig = try Rig(segments: 16)
        try fill(rig, rounds: 20, own: 0, copies: 60)
        try fill(rig, rounds: 300, own: 5, copies: 0)
        #expect(rig.ring.statistics.copiesHeld == 0 && rig.ring.statistics.evictedPending > 0)
        let copy = try #require(rig.ring.copiedLog(peerLog.log))
        #expect(copy.lost == [Gap(log: peerLog.log, range: offsets(0..<1200), reason: .evicted)])
        rig.check()
    }

    @Test
    func `a ring that must not evict reserves the space beyond the copies' share for own readings`() throws {
        var options = smallOptions()
        options.retention = .rejectNew
        let rig = try Rig(segments: 9, options: options)
        #expect(try fill(rig, rounds: 300, own: 0, copies: 90, maintain: true) > 0)
        #expect(rig.ring.statistics.evictedCopies == 0)
        try fill(rig, rounds: 30, own: 60, copies: 0, maintain: true)
        #expect(throws: RingError.ringFull) { try fill(rig, rounds: 900, own: 60, copies: 0, maintain: true) }
        #expect(rig.ring.statistics.evictedCopies == 0 && rig.ring.statistics.readingsStored > 1800)
        rig.check()
    }

    @Test
    func `released copies are evicted first, and are no loss`() throws {
        let rig = try Rig(segments: 16)
        for _ in 0..<40 {
            try fill(rig, rounds: 10, own: 2, copies: 10)
            rig.ring.setReleased(peerLog.log, upTo: Offset(UInt64(rig.offered[peerLog]?.count ?? 0)))
            if let log = rig.ring.currentLog { rig.release(log, upTo: rig.acknowledged[log] ?? 0) }
        }
        let lost = rig.ring.copiedLog(peerLog.log)?.lost ?? []
        #expect(!lost.isEmpty && lost.allSatisfy { $0.reason == .uploaded })
        #expect(rig.ring.statistics.evictedPending == 0)
        rig.check()
    }

    @Test
    func `retracting a release of copies lowers its limit, and never raises it`() throws {
        let rig = try Rig()
        try fill(rig, rounds: 2, own: 1, copies: 60)
        rig.ring.setReleased(peerLog.log, upTo: Offset(100))
        for (offset, released) in [(UInt64(110), UInt64(100)), (40, 40), (70, 40), (0, 0)] {
            rig.ring.retractRelease(peerLog.log, to: Offset(offset))
            #expect(rig.ring.copiedLog(peerLog.log)?.released == Offset(released))
        }
    }

    @Test
    func `eviction events cover exactly what was evicted, even if the log has gaps`() throws {
        let rig = try Rig()
        for part in UInt64(0)..<40 {
            try rig.store(peerLog, part * 30..<part * 30 + 20)
            rig.commitAll()
        }
        try fill(rig, rounds: 300, own: 5, copies: 0)
        let told = rig.events.flatMap { event -> [UInt64] in
            guard case .evicted(peerLog.log, let range, pending: true) = event else { return [] }
            return Array(range.lowerBound.rawValue..<range.upperBound.rawValue)
        }
        #expect(rig.ring.statistics.evictedCopies == 800 && told.sorted() == (rig.offered[peerLog] ?? []).sorted())
    }

    @Test
    func `evicted copies stay evicted after a restart, although their segment is still there`() throws {
        // With this retention, so much is free that the start need not free any space, which would evict the copies
        // anyway.
        var options = smallOptions()
        options.retention = .rejectNew
        let rig = try Rig(options: options)
        for _ in 0..<100 where rig.ring.segments.count(where: { $0.held > 0 }) < 2 {
            try fill(rig, rounds: 1, own: 0, copies: 60)
        }
        rig.ring.setReleased(peerLog.log, upTo: Offset(UInt64(rig.offered[peerLog]?.count ?? 0)))
        for _ in 0..<900 where rig.ring.statistics.evictedCopies == 0 { try fill(rig, rounds: 1, own: 5, copies: 0) }
        let (lost, held) = (rig.ring.copiedLog(peerLog.log)?.lost, rig.ring.ranges(of: peerLog.log))
        #expect(lost?.map(\.reason) == [.uploaded] && !held.isEmpty)
        try rig.cutPower { _ in false }
        #expect(rig.ring.ranges(of: peerLog.log) == held)
        #expect(rig.ring.copiedLog(peerLog.log)?.lost == lost)
        #expect(rig.ring.statistics.evictedCopies == 0)
        rig.check()
    }

    @Test
    func `restored copies stay restored through restarts and merges, whatever older records say`() throws {
        let rig = try Rig(segments: 12)
        try fill(rig, rounds: 10, own: 0, copies: 60)
        try fill(rig, rounds: 250, own: 5, copies: 0)
        let lost = offsets(0..<600)
        #expect(rig.ring.copiedLog(peerLog.log)?.lost.map(\.range) == [lost])
        rig.release(try #require(rig.ring.currentLog), upTo: rig.acknowledged.values.reduce(0, max))
        try rig.cutPower { _ in false }
        #expect(rig.ring.copiedLog(peerLog.log)?.lost.map(\.range) == [lost])
        for log in rig.ring.logs { rig.release(log.log, upTo: rig.acknowledged[log.log] ?? 0) }
        #expect(try rig.store(peerLog, 100..<400) == [offsets(100..<400)])
        // Copies count as lost until they are durable.
        #expect(rig.ring.copiedLog(peerLog.log)?.lost.map(\.range) == [lost])
        rig.commitAll()
        for _ in 0..<6 {
            #expect(rig.ring.copiedLog(peerLog.log)?.lost.map(\.range) == [offsets(0..<100), offsets(400..<600)])
            #expect(rig.ring.ranges(of: peerLog.log) == [offsets(100..<400)])
            rig.check()
            for log in rig.ring.logs { rig.release(log.log, upTo: rig.acknowledged[log.log] ?? 0) }
            try fill(rig, rounds: 12, own: 60, copies: 0, maintain: true)
            try rig.cutPower { _ in false }
        }
    }

    @Test
    func `a gap record that is written after its range was restored does not hide the range`() throws {
        let rig = try Rig(segments: 12)
        try rig.store(peerLog, 0..<1)
        rig.commitAll()
        let segment = rig.ring.hot?.segment
        while (rig.ring.hot?.unit ?? 0) < 10 { try fill(rig, rounds: 1, own: 1, copies: 0) }
        // More gaps than fit a block, as after the eviction of a log in many pieces. The last ones go into the next
        // segment.
        for place in UInt64(1)..<3500 { rig.ring.addGap(peerLog.log, place * 2, place * 2 + 1, .evicted) }
        rig.offered[peerLog] = Set(0..<7000)
        try rig.store(peerLog, 2900..<2910)
        try rig.append([reading("d", .number(1), at: rig.uptime)])
        rig.commitAll(limit: 1)
        #expect(rig.copied[peerLog]?.contains(2906) == true)
        #expect(rig.ring.hot?.segment == segment)
        #expect(!rig.ring.records.dirty.isEmpty)
        rig.commitAll()
        #expect(rig.ring.hot?.segment != segment)
        try rig.cutPower { _ in false }
        #expect(rig.ring.ranges(of: peerLog.log) == [offsets(0..<1), offsets(2900..<2910)])
        rig.check()
    }

    @Test
    func `a record of back-fill that a power cut has left without its copies stays until the next segment`() throws {
        var options = smallOptions()
        options.pendingBytes = 4 << 20
        let rig = try Rig(options: options)
        let key = StateKey(23, peerLog.log.description)
        try fill(rig, rounds: 1, own: 1, copies: 0)
        // Own readings go first, and leave no space for the copies.
        for place in 0..<3000 { try rig.append([reading("d", .number(Double(place) / 7), at: rig.uptime)]) }
        try rig.store(peerLog, 0..<100, as: .backfill)
        rig.commitAll(limit: 1)
        try rig.cutPower { _ in false }
        #expect(rig.ring.copies.isEmpty && rig.ring.state(key) != nil)
        try fill(rig, rounds: 30, own: 5, copies: 0)
        #expect(rig.ring.state(key) == nil)
    }

    @Test
    func `copies without readings are forgotten except for the newest, and own logs do not count`() throws {
        let rig = try Rig()
        for number in UInt64(0)..<90 {
            try rig.store(LogName(node: peer, log: LogID(number + 1)), 0..<1)
        }
        rig.commitAll()
        #expect(rig.ring.copies.count == 90)
        for number in UInt64(0)..<90 { rig.ring.setReleased(LogID(number + 1), upTo: Offset(1)) }
        try fill(rig, rounds: 250, own: 5, copies: 0)
        let kept = rig.ring.copies.map(\.log)
        #expect(kept.count == RingLog.finishedCopiesKept && kept == (27...90).map { LogID($0) })
        #expect(rig.ring.logs.count == 1)
    }

    @Test
    func `a log whose records are all damaged has no owner, can be read, and gets its owner from the next peer`() throws
    {
        let rig = try Rig(segments: 12)
        try fill(rig, rounds: 60, own: 3, copies: 40, maintain: true)
        let own = try #require(rig.ring.currentLog)
        #expect(rig.ring.segments.contains { $0.kind == .cold && $0.held > 0 })
        let bytes = rig.options.geometry.segmentBytes
        for (index, segment) in rig.ring.segments.enumerated() where segment.kind == .hot && segment.isOurs {
            let blocks = [UInt8](repeating: 0xEE, count: bytes - Geometry.headerBytes)
            rig.disk.overwrite(blocks, at: index * bytes + Geometry.headerBytes)
        }
        let held = rig.copied[peerLog] ?? []
        rig.copied = [:]
        try rig.cutPower { _ in false }
        let copy = try #require(rig.ring.copiedLog(peerLog.log))
        #expect(copy.node == nil && copy.name == nil && copy.stored > 0 && copy.stored < held.count)
        #expect(copy.lost.isEmpty)
        // The segment headers still show which logs were created here.
        #expect(rig.ring.logs.map(\.log) == [own])
        let first = try #require(copy.ranges.first)
        let again = [peerReading(peerLog, first.lowerBound.rawValue)]
        #expect(try rig.ring.store(peerLog, first: first.lowerBound, readings: again, anchors: []) == [])
        #expect(rig.ring.copiedLog(peerLog.log)?.name == peerLog)
        rig.commitAll()
        try rig.cutPower { _ in false }
        #expect(rig.ring.copiedLog(peerLog.log)?.ranges == copy.ranges)
        rig.checkCopies()
    }

    @Test
    func `a ring that never held copies treats logs without a record as its own`() throws {
        let rig = try Rig(segments: 12)
        try fill(rig, rounds: 60, own: 30, copies: 0, maintain: true)
        let own = try #require(rig.ring.currentLog)
        try rig.cutPower { _ in false }
        try fill(rig, rounds: 40, own: 30, copies: 0, maintain: true)
        let bytes = rig.options.geometry.segmentBytes
        for (index, segment) in rig.ring.segments.enumerated() where segment.kind == .hot && segment.isOurs {
            rig.disk.overwrite([UInt8](repeating: 0xEE, count: bytes), at: index * bytes)
        }
        try rig.cutPower { _ in false }
        #expect(rig.ring.copies.isEmpty && rig.ring.logs.contains { $0.log == own && $0.stored > 0 })
    }

    @Test
    func `a segment header states whether copies may be in the segment`() throws {
        let rig = try Rig()
        func mayHoldCopies() throws -> Set<Bool> {
            let bytes = rig.options.geometry.segmentBytes
            let headers = try rig.ring.segments.indices.map {
                SegmentHeaderState.read(try rig.disk.read(at: $0 * bytes, count: Geometry.headerBytes))
            }
            return Set(headers.compactMap { if case .found(let header, _) = $0 { header.mayHoldCopies } else { nil } })
        }
        try fill(rig, rounds: 40, own: 30, copies: 0)
        #expect(try mayHoldCopies() == [false])
        try fill(rig, rounds: 40, own: 30, copies: 1)
        #expect(try mayHoldCopies() == [false, true])
    }

    @Test
    func `a damaged copy is absent after a restart, and is reported when a reader finds the damage`() throws {
        let rig = try Rig()
        try fill(rig, rounds: 3, own: 2, copies: 40)
        let entry = try #require(rig.ring.indexes[peerLog.log]?.entries[1])
        let place = rig.ring.place(of: entry)
        let position = place.segment * rig.options.geometry.segmentBytes + place.unit * Geometry.unit
        rig.disk.flip(at: position + 200, mask: 1)
        let result = rig.ring.readPlan(log: peerLog.log, range: offsets(0..<120), limit: 500).perform(on: rig.disk)
        rig.note(rig.ring.markDamaged(result.damage))
        #expect(rig.ring.copiedLog(peerLog.log)?.lost.map(\.reason) == [.damaged])
        #expect(rig.copied[peerLog]?.count == 80)
        rig.commitAll()
        rig.disk.healBits()
        try rig.cutPower { _ in false }
        // It can be read again: valid data overrides a record of damage.
        #expect(rig.ring.ranges(of: peerLog.log) == [offsets(0..<120)])
        rig.disk.overwrite([0xFF], at: position + 200)
        try rig.cutPower { _ in false }
        #expect(rig.ring.ranges(of: peerLog.log).count == 2)
        #expect(!rig.report.findings.contains { if case .readingsLost(peerLog.log, _) = $0 { true } else { false } })
    }
}
