import Environment
import Model
import Testing

@testable import Uploads

@Suite struct OutageEndTests {
    private let failure = SendOutcome.unavailable(reason: "503", retryAfter: nil)

    private func stalled() -> MachineDriver {
        var driver = MachineDriver()
        driver.openCurrent(logA, 4)
        for _ in 0..<8 {
            if driver.open.isEmpty { driver.advanceToWake() }
            driver.answer(failure)
        }
        #expect(driver.machine.isStalled)
        return driver
    }

    @Test func `an outage ends when a peer has delivered the readings that failed, and not by other progress`() {
        var driver = stalled()
        driver.step(.reachedByPeer)
        driver.step(.delivered(logA, span(0, 2)))
        #expect(driver.machine.isStalled)
        driver.step(.delivered(logA, span(2, 4)))
        driver.advance(.seconds(10))
        let status = driver.machine.snapshot(now: driver.now)
        #expect(status.breaker == .closed && status.lastError == nil && !driver.machine.isStalled)
    }

    @Test func `a gateway that alone lacks its uplink keeps its outage, but does not report a stall`() {
        var driver = stalled()
        for end in 5...10 as ClosedRange<UInt64> {
            driver.step(.delivered(logA, span(0, end - 1)))
            driver.extend(logA, end)
            for _ in 0..<100 {
                driver.advance(.seconds(1))
                #expect(driver.machine.availability(at: driver.now) != .closed)
            }
            driver.answer(failure)
            #expect(!driver.machine.isStalled)
        }
    }
}
