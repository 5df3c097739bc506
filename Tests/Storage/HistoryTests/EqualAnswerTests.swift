import DiskSimulator
import Environment
import History
import LogFormat
import Model
import Seeds
import Synchronization
import RingLog
import Testing

/// A seeded history of a ring. After each event, answers with the index must equal those from the ring's readings.
private final class RandomHistory {
    let rig: IndexedRing
    private var time: Int64 = 0
    private var untrustedBoot: BootID?
    private var boots: [BootID] = []
    private var copied: [Reading] = []

    init(seed: UInt64) throws { rig = try IndexedRing(seed: seed, segments: 8) }

    private func number(_ range: Range<Int>) -> Int { Int.random(in: range, using: &rig.random) }

    private func readings(_ count: Int) -> [Reading] {
        let isLate = number(0..<6) == 0
        return (0..<count).map { _ in
            time += Int64(number(0..<40))
            let at = isLate ? Int64(number(0..<Int(time) + 1)) : time
            let (device, value): (String, Value) =
                switch number(0..<20) {
                case 0: ("door", .flag(number(0..<2) == 0))
                case 1: ("mode", number(0..<4) == 0 ? .number(1) : .text("t\(number(0..<3))"))
                case 2: ("huge", .number(1.7e308))
                case 3..<6: ("many-\(number(0..<50))", .number(Double.random(in: -1...1, using: &rig.random)))
                default: ("a", .number(Double(number(-500..<500)) / 10))
                }
            return IndexedRing.reading(
                device, value, at: at, quality: number(0..<700) == 0 ? .bad : .good, untrustedBoot: untrustedBoot,
                deviceTime: device == "door" ? at + Int64(number(0..<9)) : nil)
        }
    }

    func happen() throws {
        switch number(0..<16) {
        case 0:
            // The power fails in a commit, and before the index has removed what a merge has replaced.
            rig.folder.state.withLock { $0.keepsFiles = true }
            rig.updateIndex(jobs: 3)
            _ = try rig.ring.append(Entry(readings(50), mark: nil))
            let plan = rig.ring.makeWritePlan(now: MonotonicInstant(nanoseconds: 0), using: &rig.random)
            for (position, bytes) in plan?.writes ?? [] { try rig.disk.write(bytes, at: position) }
            try rig.restart(on: rig.disk.afterPowerCut(keeping: { _ in self.number(0..<2) == 0 }))
            untrustedBoot = number(0..<2) == 0 ? BootID(high: 1, low: UInt64(boots.count)) : nil
            boots += [untrustedBoot].compactMap(\.self)
        case 1:
            guard let boot = boots.randomElement(using: &rig.random) else { return }
            let offset = (IndexedRing.start + Int64(number(-9000..<9000))) * 1000
            rig.ring.anchor(ClockAnchor(boot: boot, wallOffset: Microseconds(offset)))
        case 2: damageFile()
        case 3, 4:
            // Copies come in any order, and leave holes.
            copied += readings(600)
            let first = number(0..<copied.count)
            let name = LogName(node: NodeID(high: 7, low: 7), log: LogID(77))
            for first in [copied.count - 600, first].dropFirst(number(0..<4) / 3) {
                _ = try? rig.ring.store(
                    name, first: Offset(UInt64(first)), readings: Array(copied[first...].prefix(600)), anchors: [])
                rig.commit()
            }
        case 5:
            for log in rig.ring.logs { rig.ring.setReleased(log.log, upTo: log.end) }
            _ = rig.ring.expire(before: UnixTime(IndexedRing.start + time / 3))
            rig.commit()
        case 6:
            rig.disk.flip(at: number(0..<rig.disk.size / 4096) * 4096 + 100, mask: 1)
            _ = rig.ring.markDamaged(
                rig.plan(UnixTime(.min)..<UnixTime(.max)).perform(on: rig.disk) { _ in true }.damage)
            rig.disk.healBits()
        default: try rig.store(readings(number(1..<4000)))
        }
        rig.updateIndex(jobs: number(0..<2) == 0 ? number(0..<8) : 10_000)
    }

    private func damageFile() {
        guard let name = rig.folder.names().randomElement(using: &rig.random) else { return }
        let (kind, place) = (number(0..<4), number(0..<1 << 30))
        rig.folder.state.withLock { state in
            guard var bytes = state.files[name], !bytes.isEmpty else { return }
            if kind == 0 { bytes.removeLast(place % bytes.count + 1) } else { bytes[place % bytes.count] ^= 4 }
            state.files[name] = kind == 1 ? nil : bytes
        }
    }

    func compare() {
        let selection = SeriesSelection([[], ["a"], ["a/m", "door"], ["m*"], ["*e/m"]][number(0..<5)].map(Glob.init))
        let from = IndexedRing.start + Int64(number(-100..<Int(time) + 1))
        let times = UnixTime(from)..<UnixTime(from + Int64(number(1..<Int(time) + 2)))
        let page = rig.plan(times, newestFirst: number(0..<2) == 0, limit: number(1..<300))
        let (plain, fast) = (
            page.perform(on: rig.disk, where: selection.matches), rig.index.perform(page, on: rig.disk, selection)
        )
        #expect(rig.lines(fast) == rig.lines(plain))
        // A result may call itself truncated although no further reading matches.
        let whole = rig.plan(times).perform(on: rig.disk, where: selection.matches)
        #expect(whole.notes.isEmpty)
        let all = whole.readings
        #expect(fast.isTruncated || all.count == fast.readings.count)
        let points = rig.points(selection, in: times, limit: number(0..<2) == 0 ? 3000 : 1 << 17)
        #expect(
            points.map(\.point)
                == all.map { SeriesPoint($0.stored.reading, at: $0.stored.offset, clocks: rig.ring.clock) })
        #expect(points.map(\.series) == all.map(\.stored.reading.series))
    }
}

@Suite struct EqualAnswerTests {
    @Test(arguments: seeds(1...8))
    func `the index changes no answer, through power cuts, late readings, clocks, copies, eviction and damage`(
        seed: UInt64
    ) throws {
        let history = try RandomHistory(seed: seed)
        for _ in 0..<60 {
            try history.happen()
            history.compare()
        }
        let rig = history.rig
        #expect(rig.folder.state.withLock(\.readBytes) > 100_000, "the index was used")
        #expect(
            rig.ring.heldLogs.contains { $0.ranges.lowest != .zero } || rig.ring.logs.contains { $0.stored == 0 },
            "readings were evicted")
    }
}
