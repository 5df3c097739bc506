import Environment
import Model
import Testing

@testable import Uploads

@Suite struct RateLimitTests {
    /// A gateway that stores 40 readings a second, and a sink with a token bucket. Its pauses are a second.
    private struct Site {
        var driver = MachineDriver {
            $0.chunkReadings = 512
            $0.initialWindow = UploadSettings().initialWindow
        }
        var end: UInt64
        var perSecond: Double
        var burst: Double
        var countsReadings = false
        var admitted: [SendRequest] = []
        private var tokens = 0.0

        init(backlog: UInt64, perSecond: Double, burst: Double) {
            (end, self.perSecond, self.burst) = (backlog, perSecond, burst)
            driver.openCurrent(logA, backlog)
        }

        var pending: UInt64 { driver.machine.counts.pending }

        mutating func run(_ seconds: Int) {
            for step in 0..<seconds * 20 {
                driver.advance(.milliseconds(50))
                tokens = min(tokens + perSecond / 20, burst)
                for request in driver.open {
                    let cost = countsReadings ? Double(request.range.count) : 1
                    guard tokens >= cost - 1e-6 else {
                        driver.answer(.unavailable(reason: "429", retryAfter: .seconds(1)))
                        continue
                    }
                    tokens -= cost
                    admitted.append(request)
                    driver.answer(.accepted)
                }
                guard step % 20 == 19 else { continue }
                end += 40
                driver.extend(logA, end)
            }
        }
    }

    @Test(arguments: [(1, 5, 70), (1, 1, 70), (3, 3, 40), (0.5, 1, 200), (0.25, 1, 900)] as [(Double, Double, Int)])
    func `a backlog drains through a limit of requests`(perSecond: Double, burst: Double, seconds: Int) {
        var site = Site(backlog: 20_000, perSecond: perSecond, burst: burst)
        site.run(seconds)
        #expect(site.pending < 1024)
    }

    @Test func `a sink that limits readings gets requests that fit`() {
        var site = Site(backlog: 5_000, perSecond: 200, burst: 200)
        site.countsReadings = true
        site.run(300)
        #expect(site.pending < 1024)
    }

    @Test func `requests shrink when a sink begins to limit readings`() {
        var site = Site(backlog: 5_000, perSecond: 100, burst: 100)
        site.run(5)
        (site.countsReadings, site.burst) = (true, 200)
        site.end += 2_000
        site.run(300)
        #expect(site.pending < 1024)
    }

    @Test func `an alarm does not wait for a full request`() {
        var site = Site(backlog: 5_000, perSecond: 1, burst: 1)
        site.run(32)
        site.driver.step(.flush(logA, upTo: Offset(site.end)))
        let alarm = site.end - 1
        site.run(2)
        #expect(site.driver.machine.pending(logA, in: span(alarm, alarm + 1)).isEmpty)
    }

    @Test func `a late request for a pause shrinks the window, as the link may be slow`() {
        var site = Site(backlog: 100_000, perSecond: 100, burst: 100)
        site.run(1)
        site.driver.advance(.seconds(30))
        site.driver.answer(.unavailable(reason: "503", retryAfter: .seconds(1)))
        #expect(site.driver.machine.requestLimit < 512)
    }

    @Test func `deferred readings wait without a fault, and end an earlier one`() {
        var driver = MachineDriver()
        driver.openOld(logA, 100)
        while driver.alarms.isEmpty || !driver.open.isEmpty {
            if driver.open.isEmpty { driver.advanceToWake() } else { driver.answer(down) }
        }
        var trend = BacklogTrend()
        for _ in 0..<1000 {
            driver.advanceToWake()
            #expect(driver.open.count == 1)
            driver.answer(.deferred(reason: "away"))
            #expect(trend.update(driver.machine, now: driver.now) == nil)
        }
        #expect(driver.machine.availability(at: driver.now) == .closed && driver.recoveries.count == 1)
        #expect(driver.machine.counts.pending == 100)
        driver.runUntilIdle()
        #expect(driver.machine.counts.uploaded == 100 && !driver.machine.isPaused)
    }
}
