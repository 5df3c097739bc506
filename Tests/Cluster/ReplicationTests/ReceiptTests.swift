import Environment
import Model
import Testing

@testable import Replication

@Suite struct ReceiptTests {
    let fixture = CoordinatorFixture()

    /// The first rank after the origin. It has the sinks of all gateways, and holds `held` of the origin's log.
    private func holder(_ held: OffsetRanges) -> CoordinatorDriver {
        var driver = CoordinatorDriver(fixture.first)
        driver.members([fixture.origin, fixture.second])
        driver.sinks([fixture.origin, fixture.first, fixture.second])
        driver.step(.holds(fixture.log, held))
        return driver
    }

    @Test func matchingReceiptCompletesItsRangeOnly() {
        var driver = holder(holding(0, 2000))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(2000, [receipt(0, 512), receipt(512, 700)])))
        #expect(driver.digestRequests.map(\.range) == [span(0, 512), span(512, 700)])
        #expect(driver.newDirectives().isEmpty && driver.coordinator.releasable(fixture.log) == .zero)
        driver.answerDigests()
        let completed = [span(0, 512), span(512, 700)].map {
            CoordinatorDirective.complete(sinkS, fixture.log, $0, isRefused: false)
        }
        #expect(driver.newDirectives() == completed)
        #expect(driver.coordinator.releasable(fixture.log) == Offset(700), "the watermark proves nothing")
        #expect(!driver.coordinator.isComplete(fixture.log))
    }

    /// The uploader merges receipts when its claim is full. No claim may read the same readings again.
    @Test func onlyTheAdditionToAProvedReceiptIsRead() {
        var driver = holder(holding(0, 4000))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(0, [receipt(1000, 2000)])))
        driver.answerDigests()
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(0, [receipt(1000, 2100)])))
        #expect(driver.digestRequests.map(\.range) == [span(2000, 2100)])
        // The next claim arrives before the addition is checked.
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(0, [receipt(1000, 2200)])))
        #expect(driver.digestRequests.map(\.range) == [span(2000, 2100), span(2000, 2200)])
        driver.answerDigests()
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(0, [receipt(900, 2200)])))
        #expect(driver.digestRequests.map(\.range) == [span(900, 1000)])
        driver.answerDigests()
        #expect(driver.coordinator.proved(sinkS, fixture.log) == holding(900, 2200))
    }

    @Test func wrongAdditionToAProvedReceiptCompletesNothing() {
        var driver = holder(holding(0, 4000))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(1000, [receipt(0, 1000)])))
        driver.answerDigests()
        let wrong = UploadReceipt(
            range: span(0, 1100), digest: digest(span(0, 1000)) &+ digest(span(1000, 1100), salt: 9))
        for _ in 0..<2 {
            driver.step(.uploads(of: fixture.origin, fixture.key, claim(1100, [wrong])))
            driver.answerDigests()
        }
        #expect(driver.coordinator.proved(sinkS, fixture.log) == holding(0, 1000))
        #expect(driver.newDirectives().count { if case .alarm = $0 { true } else { false } } == 1)
    }

    @Test func peerWithNewUploadsIsReportedToReachTheSink() {
        var driver = holder(holding(0, 2000))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(512, heartbeat: 1, [receipt(0, 512)])))
        #expect(driver.reached == 1)
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(512, heartbeat: 2, [receipt(0, 512)])))
        #expect(driver.reached == 1, "it is active without progress")
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(700, heartbeat: 3, [receipt(512, 700)])))
        #expect(driver.reached == 2)
    }

    @Test func mismatchedReceiptRaisesOneAlarmAndCompletesNothing() {
        var driver = holder(holding(0, 512))
        for heartbeat in 1...3 as ClosedRange<UInt64> {
            driver.step(
                .uploads(of: fixture.origin, fixture.key, claim(512, heartbeat: heartbeat, [receipt(0, 512, salt: 9)])))
            driver.answerDigests()
        }
        let directives = driver.newDirectives()
        #expect(directives.count == 1)
        guard case .alarm(let text) = directives.first else { return #expect(Bool(false), "no alarm") }
        #expect(text.contains("0..<512") && text.contains("\(fixture.origin)"))
        #expect(driver.coordinator.releasable(fixture.log) == .zero && driver.digestRequests.isEmpty)
        driver.step(.uploads(of: fixture.second, fixture.key, claim(512, [receipt(0, 512)])))
        driver.answerDigests()
        let completed = CoordinatorDirective.complete(sinkS, fixture.log, span(0, 512), isRefused: false)
        #expect(driver.newDirectives() == [completed], "the correct receipt of another peer counts")
    }

    @Test func receiptsOfAPeerAreIgnoredAfterManyWrongOnes() {
        var driver = holder(holding(0, 5120))
        for heartbeat in 0..<40 as Range<UInt64> {
            driver.step(
                .uploads(
                    of: fixture.origin, fixture.key,
                    claim(0, heartbeat: heartbeat, [receipt(0, 10, salt: heartbeat + 1)])))
            driver.answerDigests()
        }
        #expect(driver.newDirectives().count == driver.coordinator.settings.maxWrongReceipts)
    }

    @Test func receiptIsCheckedOnceItsWholeRangeIsHeld() {
        var driver = holder(OffsetRanges([span(0, 300), span(400, 512)]))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(512, [receipt(0, 512)])))
        #expect(driver.digestRequests.isEmpty)
        driver.step(.holds(fixture.log, holding(0, 512)))
        driver.answerDigests()
        #expect(driver.newDirectives() == [.complete(sinkS, fixture.log, span(0, 512), isRefused: false)])
    }

    @Test func unreadableRangeIsReadAgainWhenHoldingsChange() {
        var driver = holder(holding(0, 512))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(512, [receipt(0, 512)])))
        driver.digestRequests = []
        driver.step(.digested(fixture.log, span(0, 512), nil))
        #expect(driver.digestRequests.isEmpty && driver.newDirectives().isEmpty)
        driver.step(.holds(fixture.log, holding(0, 600)))
        driver.answerDigests()
        #expect(driver.newDirectives() == [.complete(sinkS, fixture.log, span(0, 512), isRefused: false)])
    }

    @Test func concurrentReadsForDigestsAreLimited() {
        var driver = holder(holding(0, 51_200))
        driver.step(
            .uploads(of: fixture.origin, fixture.key, claim(0, (0..<32).map { receipt($0 * 512, $0 * 512 + 512) })))
        #expect(driver.digestRequests.count == driver.coordinator.settings.digestsInFlight)
        driver.answerDigests()
        #expect(driver.newDirectives().count == 32)
    }

    @Test func digestsThatWereNotRequestedAreIgnored() {
        var driver = holder(holding(0, 512))
        driver.step(.digested(fixture.log, span(0, 512), digest(span(0, 512))))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(512, [receipt(0, 512)])))
        driver.answerDigests()
        driver.step(.digested(fixture.log, span(0, 512), 0))
        #expect(driver.newDirectives() == [.complete(sinkS, fixture.log, span(0, 512), isRefused: false)])
    }

    @Test func receiptsOfDeadPeersAndOfAnEarlierProcessCount() {
        var driver = CoordinatorDriver(fixture.origin)
        driver.members([fixture.first], dead: [fixture.second])
        driver.sinks([fixture.origin, fixture.first])
        driver.step(.holds(fixture.log, holding(0, 1024)))
        driver.step(.uploads(of: fixture.second, fixture.key, claim(0, [receipt(0, 512)])))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(0, heartbeat: 50, [receipt(512, 1024)])))
        driver.answerDigests()
        #expect(
            driver.coordinator.releasable(fixture.log) == Offset(1024) && driver.coordinator.isComplete(fixture.log))
        driver.run(10)
        driver.step(.holds(fixture.log, holding(0, 1025)))
        driver.run(2)
        #expect(driver.claims.last?.claim.heartbeat == 51, "heartbeats continue to count")
    }

    @Test func sinkRequiredByOneGatewayPreventsReleasesOnAll() {
        var driver = holder(holding(0, 512))
        driver.step(.completed(sinkS, fixture.log, holding(0, 512), isUploaded: true))
        #expect(driver.coordinator.releasable(fixture.log) == Offset(512))
        let far = SinkStatus(sink: sinkT, isRequired: true, isReachable: false)
        driver.step(.sinks(of: fixture.second, [far]))
        #expect(driver.coordinator.required == [sinkS, sinkT])
        #expect(driver.coordinator.releasable(fixture.log) == .zero)
        let key = UploadKey(sink: sinkT, log: fixture.log)
        driver.step(.uploads(of: fixture.second, key, claim(512, [receipt(0, 512)])))
        driver.answerDigests()
        #expect(driver.coordinator.releasable(fixture.log) == Offset(512))
        #expect(driver.newDirectives().isEmpty, "this gateway does not upload to that sink")
    }

    @Test func sinksOfAForgottenMemberPreventNoRelease() {
        var driver = holder(holding(0, 512))
        driver.step(.sinks(of: fixture.second, [SinkStatus(sink: sinkT, isRequired: true, isReachable: false)]))
        driver.step(.completed(sinkS, fixture.log, holding(0, 512), isUploaded: true))
        driver.members([fixture.origin], dead: [fixture.second])
        #expect(driver.coordinator.releasable(fixture.log) == .zero)
        driver.members([fixture.origin])
        #expect(driver.coordinator.releasable(fixture.log) == Offset(512))
    }

    @Test func optionalSinksPreventNoRelease() {
        var driver = CoordinatorDriver(fixture.first)
        driver.step(.sinks(of: fixture.first, [SinkStatus(sink: sinkS, isRequired: false, isReachable: true)]))
        driver.step(.holds(fixture.log, holding(0, 5)))
        #expect(driver.coordinator.releasable(fixture.log) == nil && driver.coordinator.isComplete(fixture.log))
    }

    @Test func missingReadingsStopTheWatermarkButNotLocalReleases() {
        var driver = holder(holding(512, 1024))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(1024, [receipt(512, 1024)])))
        driver.answerDigests()
        #expect(driver.coordinator.releasable(fixture.log) == .zero)
        #expect(driver.coordinator.releasableHere(fixture.log) == Offset(1024))
    }

    @Test func refusedReadingsCanBeReleasedAndNeedNoUpload() {
        var driver = CoordinatorDriver(fixture.origin)
        driver.sinks([fixture.origin])
        driver.step(.created(fixture.log))
        driver.step(.holds(fixture.log, holding(0, 20)))
        driver.step(.uploaded(sinkS, fixture.log, span(0, 10), digest: 1))
        driver.step(.completed(sinkS, fixture.log, holding(10, 12), isUploaded: false))
        driver.step(.uploaded(sinkS, fixture.log, span(12, 20), digest: 2))
        driver.run(1)
        #expect(driver.coordinator.releasable(fixture.log) == Offset(20))
        driver.run(5)
        #expect(driver.claims.last?.claim.ranges == holding(0, 20))
        #expect(driver.coordinator.proved(sinkS, fixture.log) == OffsetRanges([span(0, 10), span(12, 20)]))
    }

    private func refusal(_ low: UInt64, _ high: UInt64, salt: UInt64 = 0) -> UploadReceipt {
        UploadReceipt(range: span(low, high), digest: digest(span(low, high), salt: salt), isRefused: true)
    }

    @Test func refusalIsPublishedWithItsDigestOnceTheReadingIsDurable() {
        var driver = CoordinatorDriver(fixture.origin)
        driver.members([fixture.first])
        driver.sinks([fixture.origin, fixture.first])
        driver.step(.created(fixture.log))
        driver.step(.holds(fixture.log, holding(0, 10)))
        driver.step(.uploaded(sinkS, fixture.log, span(0, 10), digest: digest(span(0, 10))))
        driver.step(.refused(sinkS, fixture.log, span(10, 12)))
        #expect(driver.digestRequests.isEmpty, "it is not durable yet")
        driver.step(.holds(fixture.log, holding(0, 20)))
        #expect(driver.digestRequests.map(\.range) == [span(10, 12)])
        driver.answerDigests()
        driver.run(1)
        #expect(driver.claims.last?.claim.receipts == [receipt(0, 10), refusal(10, 12)])
        #expect(driver.claims.last?.claim.watermark == Offset(12))
        #expect(driver.coordinator.releasable(fixture.log) == Offset(12))
    }

    @Test func matchingRefusalCompletesItsRangeAndIsNotPublishedAgain() {
        var driver = holder(holding(0, 20))
        let peerClaim = claim(10, [receipt(0, 10), refusal(10, 12), receipt(12, 20)])
        driver.step(.uploads(of: fixture.origin, fixture.key, peerClaim))
        driver.answerDigests()
        let completed = [(span(0, 10), false), (span(10, 12), true), (span(12, 20), false)]
        #expect(
            driver.newDirectives()
                == completed.map { CoordinatorDirective.complete(sinkS, fixture.log, $0, isRefused: $1) })
        #expect(driver.coordinator.isComplete(fixture.log))
        driver.run(6)
        #expect(driver.claims.last?.claim.ranges == holding(0, 20))
        #expect(driver.claims.last?.claim.receipts.isEmpty == true, "only the uploader publishes receipts")
        driver.step(.uploads(of: fixture.origin, fixture.key, peerClaim))
        #expect(driver.digestRequests.isEmpty, "known receipts are not read again")
    }

    @Test func mismatchedRefusalRaisesAnAlarmAndCompletesNothing() {
        var driver = holder(holding(0, 20))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(0, [refusal(10, 12, salt: 4)])))
        driver.answerDigests()
        guard case .alarm = driver.newDirectives().first else { return #expect(Bool(false), "no alarm") }
        #expect(driver.coordinator.completedRanges(fixture.log)?.isEmpty == true)
    }

    @Test func readingsThatOnePeerUploadedAndAnotherHadRefusedAreUploaded() {
        var driver = holder(holding(0, 20))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(0, [refusal(10, 12)])))
        driver.step(.uploads(of: fixture.second, fixture.key, claim(0, [receipt(10, 12)])))
        driver.answerDigests()
        #expect(driver.newDirectives() == [.complete(sinkS, fixture.log, span(10, 12), isRefused: false)])
        #expect(driver.coordinator.proved(sinkS, fixture.log) == holding(10, 12))
    }

    @Test func missingDigestIsReadFromTheDisk() {
        var driver = CoordinatorDriver(fixture.origin)
        driver.members([fixture.first])
        driver.sinks([fixture.origin, fixture.first])
        driver.step(.created(fixture.log))
        driver.step(.holds(fixture.log, holding(0, 512)))
        driver.step(.uploaded(sinkS, fixture.log, span(0, 512), digest: nil))
        #expect(driver.digestRequests.map(\.range) == [span(0, 512)])
        driver.answerDigests()
        driver.run(1)
        #expect(driver.claims.last?.claim.receipts == [receipt(0, 512)])
        #expect(driver.newDirectives() == [.start(sinkS, fixture.log)])
    }

    @Test func peerThatMissedReceiptsGetsNewOnes() {
        var driver = CoordinatorDriver(fixture.origin)
        driver.members([fixture.first, fixture.second])
        driver.sinks([fixture.origin, fixture.first])
        driver.step(.completed(sinkS, fixture.log, holding(0, 10_000), isUploaded: true))
        driver.step(.holds(fixture.log, holding(0, 10_000)))
        driver.step(.peerHolds(fixture.first, fixture.log, holding(100, 9000)))
        driver.step(.uploads(of: fixture.first, fixture.key, claim(200, isWorking: false)))
        driver.run(6)
        #expect(driver.digestRequests.isEmpty)
        driver.run(1)
        driver.answerDigests()
        driver.run(1)
        #expect(driver.claims.last?.claim.receipts == [receipt(200, 8192)])
        driver.run(1)
        driver.answerDigests()
        driver.run(1)
        #expect(driver.claims.last?.claim.receipts == [receipt(200, 8192), receipt(8192, 9000)])
        let count = driver.claims.count
        driver.run(100)
        #expect(driver.claims.count == count && driver.digestRequests.isEmpty, "published once")
    }

    /// A claim has no room for all ranges of a log with many short ones, so its writer always seems to lack receipts.
    @Test func peerThatAlwaysSeemsToLackReceiptsGetsThemLessAndLessOften() {
        var driver = CoordinatorDriver(fixture.origin)
        driver.members([fixture.first])
        driver.sinks([fixture.origin, fixture.first])
        let islands = OffsetRanges((0..<200).map { span($0 * 10, $0 * 10 + 5) })
        driver.step(.holds(fixture.log, islands))
        driver.step(.completed(sinkS, fixture.log, islands, isUploaded: true))
        driver.step(.peerHolds(fixture.first, fixture.log, islands))
        var peerClaim = claim(5, isWorking: false)
        peerClaim.completed = islands.bounded(to: UploadClaim.maxCompletedRanges)
        driver.step(.uploads(of: fixture.first, fixture.key, peerClaim))
        func claims(_ driver: inout CoordinatorDriver, in seconds: Int) -> Int {
            let before = driver.claims.count
            for _ in 0..<seconds {
                driver.run(1)
                driver.answerDigests()
            }
            return driver.claims.count - before
        }
        let first = claims(&driver, in: 300)
        #expect(first > 10)
        #expect(claims(&driver, in: 300) < first / 2)
        // Its claim changes, so that receipts may help again.
        peerClaim.completed = islands.bounded(to: 3)
        driver.step(.uploads(of: fixture.first, fixture.key, peerClaim))
        #expect(claims(&driver, in: 300) > first / 2)
    }

    @Test func onlyTheHighestRankWithProofPublishesMissedReceipts() {
        var driver = holder(holding(0, 512))
        driver.step(.completed(sinkS, fixture.log, holding(0, 512), isUploaded: true))
        driver.step(.peerHolds(fixture.second, fixture.log, holding(0, 512)))
        driver.step(.peerHolds(fixture.origin, fixture.log, holding(0, 512)))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(512, isWorking: false)))
        driver.run(30)
        #expect(driver.digestRequests.isEmpty)
        driver.members([fixture.second], dead: [fixture.origin])
        driver.run(30)
        #expect(driver.digestRequests.map(\.range) == [span(0, 512)])
    }

    @Test func forgottenLogLeavesNoState() {
        var driver = holder(holding(0, 512))
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(512, [receipt(0, 512)])))
        driver.answerDigests()
        driver.run(6)
        #expect(driver.claims.count == 1)
        driver.step(.forgotten(fixture.log))
        #expect(driver.newDirectives().last == .withdraw(fixture.key))
        #expect(
            driver.coordinator.assignments.isEmpty && driver.coordinator.logs.isEmpty
                && driver.coordinator.timers.isEmpty)
    }
}
