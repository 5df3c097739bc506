import Environment
import Model
import Testing

@testable import Replication

/// Two gateways: one has uploaded a log, the other holds its readings without receipts, as if its card had been
/// restored from an old image.
@Suite struct MissedReceiptTests {
    let fixture = CoordinatorFixture()

    /// A claim shows only a few ranges above its first gap. So the receipts of refusals are published again, too:
    /// without the first one, the peer could not show any later proof.
    @Test func peerProvesALogWithManyRefusalsBeforeItWouldUploadItAgain() {
        var uploader = CoordinatorDriver(fixture.origin)
        uploader.members([fixture.first])
        uploader.sinks([fixture.origin, fixture.first])
        uploader.step(.created(fixture.log))
        uploader.step(.holds(fixture.log, holding(0, 4000)))
        for start in stride(from: 0, to: 4000, by: 40) as StrideTo<UInt64> {
            uploader.step(
                .uploaded(sinkS, fixture.log, span(start, start + 39), digest: digest(span(start, start + 39))))
            uploader.step(.refused(sinkS, fixture.log, span(start + 39, start + 40)))
            uploader.answerDigests()
        }
        uploader.run(10)

        var peer = CoordinatorDriver(fixture.first)
        peer.members([fixture.origin])
        peer.sinks([fixture.origin, fixture.first])
        peer.step(.holds(fixture.log, holding(0, 4000)))
        uploader.step(.peerHolds(fixture.first, fixture.log, holding(0, 4000)))
        peer.step(.peerHolds(fixture.origin, fixture.log, holding(0, 4000)))
        for _ in 0..<58 where !peer.coordinator.isComplete(fixture.log) {
            if let claim = uploader.claims.last?.claim { peer.step(.uploads(of: fixture.origin, fixture.key, claim)) }
            peer.answerDigests()
            peer.run(1)
            if let claim = peer.claims.last?.claim { uploader.step(.uploads(of: fixture.first, fixture.key, claim)) }
            uploader.answerDigests()
            uploader.run(1)
        }
        #expect(peer.coordinator.isComplete(fixture.log))
        #expect(!peer.newDirectives().contains(.start(sinkS, fixture.log)))
    }

    @Test func aMissedRefusalIsPublishedAgainAfterItsReadingIsEvicted() throws {
        var uploader = CoordinatorDriver(fixture.origin)
        uploader.members([fixture.first])
        uploader.sinks([fixture.origin, fixture.first])
        uploader.step(.created(fixture.log))
        uploader.step(.holds(fixture.log, holding(0, 100)))
        for start in stride(from: 0, to: 100, by: 2) as StrideTo<UInt64> {
            uploader.step(.refused(sinkS, fixture.log, span(start, start + 1)))
            uploader.step(.uploaded(sinkS, fixture.log, span(start + 1, start + 2), digest: nil))
            uploader.answerDigests()
        }
        uploader.step(.holds(fixture.log, holding(50, 100)))
        uploader.step(.peerHolds(fixture.first, fixture.log, holding(0, 1)))
        uploader.run(10)
        let missed = UploadReceipt(range: span(0, 1), digest: digest(span(0, 1)), isRefused: true)
        #expect(try #require(uploader.claims.last).claim.receipts.contains(missed))
    }

    /// The log's own gateway also claims what it has evicted.
    @Test(arguments: [false, true], [false, true])
    func aClaimConfirmsARefusalUnlessItMayStandForALoss(isByOrigin: Bool, isEvicted: Bool) {
        var driver = CoordinatorDriver(fixture.first)
        driver.members([fixture.origin, fixture.second])
        driver.sinks([fixture.origin, fixture.first, fixture.second])
        driver.step(.holds(fixture.log, holding(0, 20)))
        driver.step(.peerHolds(fixture.origin, fixture.log, holding(isEvicted ? 10 : 0, 20)))
        var claim = UploadClaim()
        claim.watermark = Offset(10)
        driver.step(.uploads(of: isByOrigin ? fixture.origin : fixture.second, fixture.key, claim))
        for offset in [Offset(5), Offset(15)] { driver.step(.refusedOnce(sinkS, fixture.log, offset)) }
        #expect(
            driver.coordinator.completedRanges(fixture.log)
                == (isByOrigin && isEvicted ? OffsetRanges() : holding(5, 6)))
    }
}
