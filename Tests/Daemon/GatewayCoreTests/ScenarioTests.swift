import DiskSimulator
import Environment
import LogFormat
import Model
import RingLog
import Uploads
import Simulator
import Testing

@testable import GatewayCore

@Suite("One gateway over days")
struct ScenarioTests {
    @Test("A stop writes all readings and counters, and ends")
    func stops() throws {
        let bench = try Bench()
        bench.submit(bench.readings(5), ticket: 1)
        bench.step(.submitted(Submission(entries: [Entry(bench.readings(3))], window: .seconds(60))))
        bench.step(.stopping)
        #expect(bench.core.isQuiet)
        try bench.restart(on: bench.disk.afterPowerCut { _ in false })
        #expect(bench.core.ledger[DeviceID("d")].stored == 8)
    }

    @Test("A subscription outlasts a process that has committed only once")
    func shortProcess() throws {
        let bench = try Bench(sinks: [])
        var update = StampUpdate()
        update.subscription = [1]
        bench.step(.stamps(update, broker: "local"))
        bench.advance(by: .seconds(60))
        bench.submit(bench.readings(1), ticket: 1)
        #expect(bench.acknowledged == [Ticket(1)])
        try bench.restart(on: bench.disk.afterPowerCut { _ in false })
        #expect(bench.core.savedStamps(of: "local").subscription == [1])
    }

    @Test("An idle gateway writes at most three more commits, and wakes only to scrub")
    func rests() throws {
        var settings = GatewayCore.Settings()
        settings.scrubInterval = .zero
        let bench = try Bench(sinks: [], settings: settings)
        bench.submit(bench.readings(5), ticket: 1)
        bench.advance(by: .seconds(60))
        let syncs = bench.disk.counts.syncs
        bench.advance(by: .seconds(3600))
        #expect(bench.disk.counts.syncs == syncs)
        #expect(bench.wake == nil)
    }

    @Test("A ticket without readings is answered, on a new ring and on a used one")
    func emptyTickets() throws {
        let bench = try Bench()
        bench.submit([], ticket: 1)
        bench.submit(bench.readings(1), ticket: 2)
        bench.submit([], ticket: 3)
        bench.advance(by: .seconds(20))
        bench.submit([], ticket: 4)
        #expect(bench.acknowledged.map(\.rawValue) == [1, 2, 3, 4])
    }

    @Test("A failed commit is repeated without any other event")
    func diskComesBack() throws {
        let bench = try Bench(sinks: [])
        bench.disk.refuse(.failed)
        bench.submit(bench.readings(4), ticket: 1)
        bench.advance(by: .seconds(30))
        #expect(bench.acknowledged.isEmpty)
        #expect(bench.core.isMemoryOnly)
        bench.disk.refuse(nil)
        bench.advance(by: .seconds(61))
        #expect(bench.acknowledged == [Ticket(1)])
        #expect(!bench.core.isMemoryOnly)
    }

    @Test("Readings reported as stored are equal to those on the disk, to the microsecond")
    func toldAsStored() throws {
        let bench = try Bench()
        for jitter in [0, 300, 700, -200] as [Int64] {
            let timestamp = Timestamp(
                boot: bench.boot, uptime: Microseconds(5), wallOffset: Microseconds(1_763_700_000_000_000 + jitter),
                isTrusted: true)
            bench.submit([
                Reading(series: Series(device: DeviceID("d"), metric: "t"), timestamp: timestamp, value: .number(1))
            ])
        }
        bench.advance(by: .seconds(1))
        #expect(bench.stored == bench.held())
        #expect(bench.stored.count == 4)
    }
}

@Suite("Without a writable disk")
struct MemoryOnlyTests {
    @Test("Readings are uploaded from RAM, and tickets wait for every required sink")
    func ticketsWaitForReceipts() throws {
        let bench = try Bench(sinks: ["one", "two"])
        bench.disk.refuse(.readOnly)
        bench.submit(bench.readings(20), ticket: 1)
        bench.advance(by: .seconds(3))
        #expect(bench.core.isMemoryOnly)
        let toTwo = bench.sends.filter { $0.sink == 1 }
        bench.sends.removeAll { $0.sink == 1 }
        #expect(bench.deliver().count == 20)
        #expect(bench.acknowledged.isEmpty)
        bench.sends = toTwo
        #expect(bench.deliver().count == 20)
        #expect(bench.acknowledged == [Ticket(1)])
        #expect(bench.core.isQuiet || bench.core.intake.pending.isEmpty)
        #expect(bench.core.ledger.isBalanced)
        #expect(bench.core.sinks.allSatisfy { $0.machine.counts.uploaded == 20 && $0.machine.counts.isBalanced })
    }

    @Test(
        "Once the disk works, pending readings are stored, uploaded ones are no loss, and no offset is used twice"
    )
    func backToNormal() throws {
        let bench = try Bench()
        bench.submit(bench.readings(8), ticket: 1)
        bench.disk.refuse(.full)
        for ticket in 2...30 as ClosedRange<UInt64> {
            bench.submit(bench.readings(8), ticket: ticket)
            bench.advance(by: .seconds(20))
            if ticket <= 20 { bench.deliver() }
        }
        #expect(bench.acknowledged.count == 20)
        bench.disk.refuse(nil)
        bench.advance(by: .seconds(120))
        bench.deliver()
        bench.advance(by: .seconds(20))
        bench.deliver()
        #expect(bench.acknowledged.count == 30)
        bench.step(.stopping)
        #expect(bench.core.isQuiet)
        try bench.restart(on: bench.disk.afterPowerCut { _ in false })
        let counts = bench.core.sinks[0].machine.counts
        #expect(counts.uploaded == 240)
        #expect(counts.stored == 240)
        #expect(bench.core.ledger[DeviceID("d")].stored == 240)
        let gaps = bench.core.ring.logs.flatMap { bench.core.ring.gaps(of: $0.log) }
        #expect(gaps.map(\.reason) == [.uploaded])
        #expect(
            bench.held().count + (gaps.first.map { $0.range.lowerBound.distance(to: $0.range.upperBound) } ?? 0) == 240)
    }

    @Test("Redeliveries are recognized after their readings have left RAM")
    func redeliveries() throws {
        let bench = try Bench()
        bench.disk.refuse(.readOnly)
        let mark = bench.core.mark(broker: "b", message: 3, hash: 99)
        bench.submit(bench.readings(2), ticket: 1, mark: mark)
        bench.advance(by: .seconds(3))
        bench.deliver()
        #expect(bench.acknowledged == [Ticket(1)])
        #expect(bench.core.holds(broker: "b", message: 3, hash: 99))
    }

    @Test("Readings that leave the RAM are no longer pending at an optional sink that lacks them")
    func optionalSinkWithoutDisk() throws {
        let bench = try Bench()
        bench.setups.append(Bench.setup("spare", required: false))
        try bench.restart(on: bench.disk)
        bench.disk.refuse(.readOnly)
        bench.submit(bench.readings(160), ticket: 1)
        bench.advance(by: .seconds(5))
        while !bench.sends.isEmpty {
            let send = bench.sends.removeFirst()
            let readings = send.source.perform(on: bench.disk, cache: &bench.blocks).readings
            let outcome: SendOutcome = send.sink == 0 ? .accepted : .unavailable(reason: "503", retryAfter: nil)
            bench.step(.sent(sink: send.sink, send.request.id, outcome, BatchDevices(readings)))
        }
        #expect(bench.acknowledged == [Ticket(1)])
        #expect(bench.core.sinks[1].machine.counts.pending == 0)
        #expect(bench.core.sinks[1].machine.counts.evictedTotal == 160)
    }

    @Test("Sources wait while the RAM is full, and continue after uploads")
    func backPressure() throws {
        let bench = try Bench()
        bench.disk.refuse(.readOnly)
        var sent: UInt64 = 0
        while !bench.core.isFull, sent < 1000 {
            sent += 1
            bench.submit(bench.readings(100), ticket: sent)
        }
        #expect(bench.core.isFull)
        bench.advance(by: .seconds(3))
        while bench.deliver().count > 0 { bench.advance(by: .seconds(3)) }
        #expect(bench.acknowledged.count == Int(sent))
        #expect(!bench.core.isFull)
    }
}

@Suite("Waiting for the clock")
struct ClockWaitTests {
    @Test("Readings without a trusted time wait for the clock, and are uploaded as unsynchronized after the limit")
    func timeIsUp() throws {
        let bench = try Bench()
        bench.submit(bench.readings(16), ticket: 1)
        bench.submit(bench.readings(16, trusted: false), ticket: 2)
        bench.advance(by: .seconds(29))
        #expect(bench.deliver().count == 16)
        bench.advance(by: .seconds(3))
        #expect(bench.deliver().count == 16)
    }

    @Test("A synchronized clock releases them at once with corrected times, and later readings do not wait")
    func anchorComes() throws {
        let bench = try Bench()
        bench.submit(bench.readings(16, trusted: false), ticket: 1)
        bench.advance(by: .seconds(5))
        #expect(bench.sends.isEmpty)
        bench.step(.clockTrusted(ClockAnchor(boot: bench.boot, wallOffset: Microseconds(1_000_000))))
        let got = bench.deliver()
        #expect(got.count == 16)
        #expect(got.allSatisfy { bench.core.ring.time(of: $0.reading.timestamp).isTrusted })
        bench.submit(bench.readings(16, trusted: false), ticket: 2)
        #expect(bench.deliver().count == 16)
    }

    @Test(
        "Readings of an earlier process wait too, unless they are of an earlier boot"
    )
    func oldLogs() throws {
        let bench = try Bench()
        bench.submit(bench.readings(16, trusted: false), ticket: 1)
        bench.advance(by: .seconds(2))
        let image = bench.disk.afterKill()
        try bench.restart(on: image.afterKill())
        #expect(bench.sends.isEmpty)
        bench.step(.clockTrusted(ClockAnchor(boot: bench.boot, wallOffset: Microseconds(1_000_000))))
        #expect(bench.deliver().count == 16)
        try bench.restart(on: image.afterKill())
        bench.advance(by: .seconds(31))
        #expect(bench.deliver().count == 16)
        bench.boot = BootID(high: 0, low: 2)
        try bench.restart(on: image.afterKill())
        #expect(bench.deliver().count == 16)
    }

    @Test("Readings of an earlier process also wait if their block begins with a window of an earlier boot")
    func behindWindow() throws {
        let bench = try Bench()
        let first = bench.readings(1)[0]
        let series = try #require(first.series.downsampled(.mean, .seconds(60)))
        bench.boot = BootID(high: 0, low: 2)
        bench.submit(
            [Reading(series: series, timestamp: first.timestamp, value: first.value)]
                + bench.readings(15, trusted: false))
        bench.advance(by: .seconds(2))
        try bench.restart(on: bench.disk.afterKill())
        bench.advance(by: .seconds(20))
        #expect(bench.deliver().count <= 1)
        bench.advance(by: .seconds(11))
        #expect(bench.deliver().count >= 15)
    }
}
