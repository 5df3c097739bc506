import Environment
import Model
import Testing

@testable import Uploads

private func partial(_ range: Range<Offset>, isLate: Bool = false, refusing isBad: (UInt64) -> Bool) -> SendOutcome {
    let entries = offsets(range).filter(isBad).map { offset in
        let item = NativeBatch.Item(
            offset: Offset(offset), series: Series(device: DeviceID("d"), metric: "m"), time: UnixTime(0),
            value: .number(1),
            quality: .good)
        return Verdict.Entry(item, reason: "named", isLate: isLate)
    }
    return SendOutcome(refusing: entries, of: range.count)
}

@Suite struct VerdictTests {
    @Test func `a backlog that is too old costs one request for each run, and no pause`() {
        var driver = MachineDriver { $0.chunkReadings = 512 }
        driver.openOld(logA, 4096)
        while let send = driver.open.first { driver.answer(partial(send.range, isLate: true) { $0 < 2000 }) }
        #expect(driver.sent.count == 8 && driver.refused.count == 2000)
        #expect(driver.machine.counts(logA).uploaded == 2096 && driver.machine.breaker.retryAt == nil)
    }

    @Test func `named readings are kept until the sink has stored another one`() {
        var driver = MachineDriver()
        driver.openOld(logA, 8)
        for _ in 0..<20 {
            if let send = driver.open.first { driver.answer(partial(send.range) { _ in true }) }
            driver.advanceToWake()
        }
        #expect(driver.refused.isEmpty && driver.machine.counts(logA).pending == 8)
        driver.openOld(logB, 1)
        for _ in 0..<10 {
            if let send = driver.open.first { driver.answer(partial(send.range) { _ in send.log == logA }) }
            driver.advanceToWake()
        }
        #expect(driver.refused.count == 8 && driver.machine.counts(logB).uploaded == 1)
    }

    @Test(arguments: [1, 4], [128, 2048]) func `fresh readings pass a backlog that is refused without a reason`(
        inFlight: Int, window: Int
    ) {
        var driver = MachineDriver {
            $0.initialWindow = window
            $0.chunkReadings = 512
            $0.chunksInFlight = inFlight
        }
        let expired = Set(0..<2000 as Range<UInt64>)
        driver.openOld(logA, 3000)
        driver.openCurrent(logB, 0)
        // Twenty answers in a second.
        for second in 1...480 as ClosedRange<UInt64> {
            driver.extend(logB, second)
            for _ in 0..<20 {
                driver.advance(.milliseconds(50))
                driver.drain(poison: expired, limit: 1)
            }
            // More and shorter runs are refused at first, each with a pause.
            #expect(driver.machine.counts(logB).pending <= (window < 512 ? 5 : 4), "in second \(second)")
            if second == 30 { #expect(driver.machine.counts(logA).uploaded >= 952) }
        }
        #expect(Set(driver.refused.map(\.rawValue)) == expired && driver.machine.counts(logA).uploaded == 1000)
    }
}

@Suite struct RefusedRunTests {
    @Test func `the newest reading of a run is found behind many bad ones`() {
        var driver = MachineDriver { $0.chunkReadings = 8192 }
        driver.openOld(logA, 8000)
        driver.drain(poison: Set(0..<7999), limit: 70)
        #expect(driver.machine.counts(logA).uploaded == 1)
    }

    @Test func `a good reading does not wait for the pause that bad ones have caused`() {
        var driver = MachineDriver()
        driver.openCurrent(logA, 0)
        for end in 1...12 as ClosedRange<UInt64> {
            driver.extend(logA, end)
            driver.advance(.seconds(1))
            driver.drain(poison: Set(0..<11))
        }
        #expect(driver.machine.counts(logA).uploaded == 1)
    }

    @Test func `the newest reading ends a pause that older ones of its log have caused`() {
        var driver = MachineDriver { $0.chunksInFlight = 1 }
        driver.openCurrent(logA, 24)
        driver.drain(poison: Set(0..<20), limit: 16)
        #expect(driver.sent.contains { $0.range == span(23, 24) } && driver.machine.counts(logA).uploaded == 1)
    }

    @Test func `after a pause for refusals, a peer's log can be resumed before the bad readings are tried again`() {
        var driver = MachineDriver()
        driver.step(.relayed(logB, held: [span(0, 8)], end: Offset(8)))
        driver.openOld(logA, 1)
        driver.drain(poison: [0])
        driver.advanceToWake()
        #expect(driver.open.isEmpty)
        driver.step(.paused(logB, false))
        driver.drain(poison: [0])
        #expect(driver.refused == [.zero] && driver.machine.counts(logB).uploaded == 8)
    }

    @Test func `named readings are not sent again and again while the sink works`() {
        var driver = MachineDriver { $0.chunkReadings = 512 }
        driver.openOld(logB, 1)
        driver.drain()
        driver.openOld(logA, 3000)
        while let send = driver.open.first { driver.answer(partial(send.range) { _ in true }) }
        #expect(driver.sent.count <= 9 && driver.machine.breaker.state == .closed)
        driver.openOld(logC, 1)
        while let send = driver.open.first { driver.answer(partial(send.range) { _ in send.log == logA }) }
        #expect(driver.refused.count == 3000)
    }
}

@Suite struct RequestSizeTests {
    @Test func `a request that is too large does not use up the rate`() {
        var driver = MachineDriver {
            $0.chunkReadings = 512
            $0.readingsPerSecond = 20
        }
        driver.openOld(logA, 1000)
        while let send = driver.open.first, send.range.count > 30 { driver.answer(.tooLarge(reason: "max_request")) }
        #expect(driver.open.first?.range == span(0, 25))
    }

    @Test func `requests grow to the size that the sink likes, and shrink after a failure`() {
        var driver = MachineDriver {
            $0.chunksPerRequest = 10
            $0.chunksInFlight = 1
            $0.initialWindow = 8
            $0.smallestWindow = 4
        }
        driver.openOld(logA, 1000)
        driver.drain(limit: 5)
        driver.answer(down)
        driver.advanceToWake()
        #expect(driver.sent.map(\.range.count) == [8, 16, 32, 64, 80, 80, 8])
    }

    @Test func `a limit of size is learned`() {
        var driver = MachineDriver { $0.chunkReadings = 512 }
        driver.openOld(logA, 51_200)
        var refusals = 0
        while let send = driver.open.first {
            if send.range.count > 150 { refusals += 1 }
            driver.answer(send.range.count > 150 ? .tooLarge(reason: "413") : .accepted)
        }
        #expect(driver.machine.counts(logA).uploaded == 51_200 && driver.alarms.isEmpty)
        #expect(refusals < 25, "\(refusals) of \(driver.sent.count)")
    }

    @Test func `on a metered link readings wait for one request, unless they are flushed`() {
        var driver = MachineDriver {
            $0.isMetered = true
            $0.chunksPerRequest = 16
            $0.linger = .seconds(900)
        }
        driver.openCurrent(logA, 0)
        for minute in 1...15 as ClosedRange<UInt64> {
            driver.extend(logA, minute * 7)
            #expect(driver.sent.isEmpty)
            driver.advance(.seconds(60))
        }
        driver.drain()
        driver.extend(logA, 110)
        #expect(driver.sent.map(\.range) == [span(0, 105)])
        driver.step(.flush(logA, upTo: Offset(110)))
        #expect(driver.sent.last?.range == span(105, 110))
    }
}

@Suite struct OrderTests {
    private func ordered() -> MachineDriver {
        MachineDriver {
            $0.isOrdered = true
            $0.chunksInFlight = 1
        }
    }

    @Test func `after an outage the oldest readings are sent first`() {
        var driver = ordered()
        driver.openOld(logA, 20)
        driver.openCurrent(logB, 100)
        driver.answer(down)
        driver.advance(.seconds(60))
        driver.runUntilIdle()
        let places = driver.sent.dropFirst().map { ($0.log == logA ? 0 : 1000) + $0.range.lowerBound.rawValue }
        #expect(places == places.sorted() && driver.machine.counts.pending == 0)
    }

    @Test func `the logs of a peer are sent in the order of their ends`() {
        var driver = ordered()
        driver.step(.ended([logB, logA]))
        for log in [logA, logB] { driver.step(.relayed(log, held: [span(0, 8)], end: Offset(8))) }
        for log in [logA, logB] { driver.step(.paused(log, false)) }
        driver.drain()
        #expect(driver.sent.map(\.log) == [logB, logA])
    }

    @Test func `a log that has waited in vain is sent without further waits`() {
        var driver = ordered()
        driver.step(.relayed(logA, held: [span(0, 8)], end: Offset(8)))
        driver.step(.ended([logA, logB]))
        driver.openOld(logB, 80)
        driver.advanceToWake()
        driver.drain()
        #expect(driver.machine.counts(logB).uploaded == 80)
    }

    @Test(arguments: [true, false]) func `current readings wait for the log of a failed peer, but not for ever`(
        isUploaded: Bool
    ) {
        var driver = ordered()
        driver.step(.relayed(logA, held: [span(0, 20)], end: Offset(20)))
        driver.step(.ended([logA]))
        driver.openCurrent(logB, 8)
        driver.advance(.seconds(200))
        #expect(driver.sent.isEmpty && driver.machine.isWaitingForOrder)
        if isUploaded { driver.step(.delivered(logA, span(0, 20))) } else { driver.advanceToWake() }
        #expect(driver.sent.map(\.log) == [logB])
    }
}
