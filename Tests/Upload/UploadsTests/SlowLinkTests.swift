import Environment
import Model
import Testing

@testable import Uploads

@Suite struct SlowLinkTests {
    /// A link with one queue, and a gateway that stores a reading each second.
    private struct Site {
        var driver: MachineDriver
        var perSecond: Double
        var delay: Duration
        var end: UInt64
        /// The longest time that a request has taken since it was last reset.
        var longest = Duration.zero
        private var freeAt = MonotonicInstant(nanoseconds: 0)
        private var answers: [SendID: MonotonicInstant] = [:]

        /// The default carries JSON at 20 kbit/s.
        init(
            backlog: UInt64, perSecond: Double = 20, delay: Duration = .milliseconds(600),
            _ change: (inout UploadSettings) -> Void = { _ in }
        ) {
            driver = MachineDriver {
                $0.chunkReadings = 512
                $0.initialWindow = UploadSettings().initialWindow
                change(&$0)
            }
            (self.perSecond, self.delay, end) = (perSecond, delay, backlog)
            driver.openCurrent(logA, backlog)
        }

        var uploaded: UInt64 { driver.machine.counts.uploaded }

        func has(_ offset: UInt64) -> Bool { driver.machine.pending(logA, in: span(offset, offset + 1)).isEmpty }

        mutating func run(_ seconds: Int) {
            for step in 0..<seconds * 10 {
                for request in driver.open where answers[request.id] == nil {
                    // Its headers weigh as much as four readings.
                    freeAt = max(freeAt, driver.now).advanced(by: .seconds(Double(request.range.count + 4) / perSecond))
                    answers[request.id] = freeAt.advanced(by: delay)
                    longest = max(longest, driver.now.duration(to: freeAt) + delay)
                }
                driver.advance(.milliseconds(100))
                while let first = driver.open.first, answers[first.id].map({ $0 <= driver.now }) == true {
                    driver.answer(.accepted)
                }
                if step % 10 == 9 { store() }
            }
        }

        mutating func store() {
            end += 1
            driver.extend(logA, end)
        }
    }

    @Test(arguments: [(1, false), (10, false), (16, true)])
    func `a slow link is used well, and its queue stays short`(chunks: Int, isMetered: Bool) {
        var site = Site(backlog: 40_000) { ($0.chunksPerRequest, $0.isMetered) = (chunks, isMetered) }
        // The first requests of a metered upload are larger.
        site.run(isMetered ? 200 : 30)
        let before = site.uploaded
        site.longest = .zero
        site.run(300)
        #expect(site.longest < .seconds(6))
        #expect(site.uploaded - before > 300 * 20 * 2 / 3)
    }

    @Test func `a request that was too large counts as soon as a part of it is accepted`() {
        var driver = MachineDriver {
            $0.chunkReadings = 512
            $0.chunksPerRequest = 16
        }
        driver.openOld(logA, 6000)
        for _ in 0..<3 { driver.answer(.tooLarge(reason: "128 KiB")) }
        driver.answer(.accepted)
        #expect(driver.machine.counts.uploaded == 750)
    }

    @Test func `fresh readings and an old alarm pass a backlog`() {
        var site = Site(backlog: 5_000) { $0.chunksPerRequest = 10 }
        site.driver.step(.urgent(logA, [Offset(3_000)]))
        site.run(30)
        #expect(site.has(3_000) && site.has(site.end - 12) && !site.has(2_999))
    }

    @Test func `a sink that needs order gets an alarm in its place`() {
        var site = Site(backlog: 5_000) { ($0.isOrdered, $0.chunksInFlight) = (true, 1) }
        site.driver.step(.urgent(logA, [Offset(3_000)]))
        site.run(30)
        #expect(site.has(100) && !site.has(3_000))
    }

    @Test(arguments: [0.05, 2.7, 3.2, 10]) func `a slow receiver on a fast link gets full requests`(seconds: Double) {
        var site = Site(backlog: 10_000_000, perSecond: 1_000_000, delay: .seconds(seconds))
        site.run(200)
        #expect(site.driver.open.count { $0.range.count == 512 } >= 2)
    }

    @Test func `the window follows a link that becomes slow, and fast again`() {
        var site = Site(backlog: 1_000_000, perSecond: 1000)
        site.run(60)
        #expect(site.driver.machine.requestLimit == 512)
        site.perSecond = 20
        site.run(120)
        #expect(site.driver.machine.requestLimit < 64)
        site.perSecond = 1000
        site.run(20)
        #expect(site.driver.machine.requestLimit == 512)
    }

    @Test func `only a lack of progress ends a request, unless it has a total limit`() {
        func end(of timeout: RequestTimeout, progressUntil last: Int) -> Int? {
            var watch = ProgressWatch(timeout)
            return (1...1000).first { watch.isOver(after: .seconds($0), bytes: UInt64(min($0, last))) }
        }
        #expect(end(of: .standard, progressUntil: 0) == 30)
        #expect(end(of: .standard, progressUntil: 100) == 130)
        #expect(end(of: .standard, progressUntil: 1000) == 600)
        #expect(end(of: .total(.seconds(30)), progressUntil: 100) == 30)
    }

    /// The first link carries about half of what comes.
    @Test(
        arguments: [(0, 1, true), (20_000, 1, true), (20_000, 20, false), (0, 20, false)] as [(UInt64, Double, Bool)])
    func `a backlog is named only if it does not shrink`(backlog: UInt64, perSecond: Double, isNamed: Bool) {
        var (site, trend) = (Site(backlog: backlog, perSecond: perSecond), BacklogTrend())
        let findings = (0..<42).map { _ in
            site.run(10)
            for _ in 0..<10 { site.store() }
            return trend.update(site.driver.machine, now: site.driver.now)
        }
        #expect(findings.prefix(30).allSatisfy { $0 == nil })
        #expect((findings[41]?.contains("within 5 min") == true) == isNamed, "\(findings[41] ?? "none")")
    }
}
