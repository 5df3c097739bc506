import Model
import Testing

@testable import Replication

/// A peer holds copies of readings that their gateway claims to have uploaded, and lacks the receipts.
@Suite struct ProofWaitTests {
    private let fixture = CoordinatorFixture()
    private var start: CoordinatorDirective { .start(sinkS, fixture.log) }

    /// The sink was down for an hour, and the log's own gateway has just uploaded the backlog of 512 readings.
    private func peerAfterOutage() -> CoordinatorDriver {
        var driver = CoordinatorDriver(fixture.first)
        driver.members([fixture.origin])
        driver.sinks([fixture.origin, fixture.first], reachable: false)
        copy(upTo: 512, to: &driver)
        driver.run(3600)
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(128)))
        driver.sinks([fixture.origin, fixture.first])
        claimUploads(upTo: 512, to: &driver)
        return driver
    }

    private func copy(upTo end: UInt64, to driver: inout CoordinatorDriver) {
        driver.step(.peerHolds(fixture.origin, fixture.log, holding(0, end)))
        driver.step(.holds(fixture.log, holding(0, end)))
    }

    private func claimUploads(upTo end: UInt64, _ receipts: [UploadReceipt] = [], to driver: inout CoordinatorDriver) {
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(end, heartbeat: end, isWorking: false, receipts)))
    }

    /// A new reading is copied, and half a second later its gateway publishes the receipt.
    private func pass(reading offset: UInt64, to driver: inout CoordinatorDriver) {
        copy(upTo: offset + 1, to: &driver)
        driver.run(0.5)
        claimUploads(upTo: offset + 1, [receipt(offset, offset + 1)], to: &driver)
        driver.answerDigests()
    }

    @Test func `the minute begins with the claim, however long the readings were pending`() {
        var driver = peerAfterOutage()
        driver.run(59)
        #expect(driver.newDirectives().isEmpty)
        driver.run(2)
        #expect(driver.newDirectives() == [start])
    }

    @Test(arguments: [3.0, 9.0])
    func `new readings neither end the wait nor prolong it`(pause: Double) {
        var driver = peerAfterOutage()
        for index in 0..<UInt64(59 / (pause + 0.5)) {
            driver.run(pause)
            pass(reading: 512 + index, to: &driver)
        }
        #expect(!driver.newDirectives().contains(start))
        driver.run(5)
        #expect(driver.newDirectives() == [start])
    }

    @Test func `a reading that nobody uploads is taken over as usual`() {
        var driver = peerAfterOutage()
        driver.run(10)
        copy(upTo: 513, to: &driver)
        driver.run(5)
        #expect(driver.newDirectives().isEmpty)
        driver.run(2)
        #expect(driver.newDirectives() == [start])
    }

    @Test func `later readings get a minute of their own once the earlier ones are proved`() {
        var driver = peerAfterOutage()
        driver.run(50)
        claimUploads(upTo: 1024, to: &driver)
        copy(upTo: 1024, to: &driver)
        claimUploads(upTo: 1024, [receipt(0, 512)], to: &driver)
        driver.answerDigests()
        driver.run(59)
        #expect(!driver.newDirectives().contains(start))
        driver.run(2)
        #expect(driver.newDirectives() == [start])
    }
}
