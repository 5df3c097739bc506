import Environment
import Model
import Testing

@testable import Replication

@Suite struct CoordinatorTests {
    let fixture = CoordinatorFixture()
    var start: CoordinatorDirective { .start(sinkS, fixture.log) }
    var stop: CoordinatorDirective { .stop(sinkS, fixture.log) }

    /// A gateway that has run for 20 s, has received the sinks of all others, and holds `held` of the origin's log.
    private func member(_ node: NodeID, holds held: OffsetRanges = OffsetRanges(), isOriginAlive: Bool = true)
        -> CoordinatorDriver
    {
        var driver = CoordinatorDriver(node)
        let others = [fixture.origin, fixture.first, fixture.second].filter { $0 != node }
        driver.members(
            others.filter { isOriginAlive || $0 != fixture.origin }, dead: isOriginAlive ? [] : [fixture.origin])
        driver.sinks([fixture.origin, fixture.first, fixture.second])
        driver.run(20)
        if !held.isEmpty {
            for other in others { driver.step(.peerHolds(other, fixture.log, held)) }
            driver.step(.holds(fixture.log, held))
        }
        return driver
    }

    @Test func singleGatewayUploadsAtOnceAndPublishesNothing() {
        var driver = CoordinatorDriver(fixture.origin, isClustered: false)
        driver.sinks([fixture.origin])
        driver.step(.holds(fixture.log, holding(0, 512)))
        #expect(driver.newDirectives() == [start])
        #expect(driver.allowance == nil)
        driver.step(.uploaded(sinkS, fixture.log, span(0, 512), digest: 1))
        driver.sinks([fixture.origin], reachable: false)
        driver.run(100)
        #expect(driver.newDirectives().isEmpty && driver.claims.isEmpty)
        #expect(driver.coordinator.releasable(fixture.log) == Offset(512))
    }

    @Test func uploadOfANewLogStartsAtOnceAndOfAnOlderOneAfterTenSeconds() {
        var driver = CoordinatorDriver(fixture.origin)
        driver.sinks([fixture.origin])
        let old = LogName(node: fixture.origin, log: LogID(5))
        driver.step(.holds(old, holding(0, 512)))
        driver.step(.created(fixture.log))
        driver.step(.holds(fixture.log, holding(0, 1)))
        #expect(driver.newDirectives() == [start])
        driver.run(9)
        #expect(driver.newDirectives().isEmpty)
        driver.run(1)
        #expect(driver.newDirectives() == [.start(sinkS, old)])
    }

    @Test func originUploadsALostLogOnceItHoldsReadingsOfItAgain() {
        var driver = CoordinatorDriver(fixture.origin)
        driver.members([fixture.first])
        driver.sinks([fixture.origin, fixture.first])
        driver.step(.uploads(of: fixture.first, fixture.key, claim(0, isWorking: false)))
        driver.run(20)
        #expect(driver.newDirectives().isEmpty, "the origin has nothing of the log yet")
        for _ in 0..<2 {
            driver.step(.holds(fixture.log, holding(0, 512)))
            #expect(driver.newDirectives() == [start])
            driver.step(.holds(fixture.log, OffsetRanges()))
            #expect(driver.newDirectives() == [stop])
        }
    }

    @Test func returningOriginAnnouncesItselfAndWaitsUntilThePeerStops() {
        for hasStopped in [true, false] {
            var driver = CoordinatorDriver(fixture.origin)
            driver.members([fixture.first])
            driver.sinks([fixture.origin, fixture.first])
            driver.step(.holds(fixture.log, holding(0, 5120)))
            driver.run(9)
            driver.step(.uploads(of: fixture.first, fixture.key, claim(0, heartbeat: 1)))
            #expect(driver.claims.isEmpty)
            driver.run(1)
            #expect(driver.claims.last?.claim.isWorking == true && driver.newDirectives().isEmpty)
            let heartbeat: UInt64 = hasStopped ? 1 : 2
            driver.step(
                .uploads(of: fixture.first, fixture.key, claim(0, heartbeat: heartbeat, isWorking: !hasStopped)))
            if !hasStopped {
                driver.run(4)
                #expect(driver.newDirectives().isEmpty)
                driver.run(1)
            }
            #expect(driver.newDirectives() == [start])
        }
    }

    @Test func returningOriginWaitsForTheProofOfUploadsThatPeersClaim() {
        for isProved in [true, false] {
            var driver = CoordinatorDriver(fixture.origin)
            driver.members([fixture.first])
            driver.sinks([fixture.origin, fixture.first])
            driver.step(.holds(fixture.log, holding(0, 5120)))
            driver.step(.uploads(of: fixture.first, fixture.key, claim(1024, isWorking: false)))
            driver.run(15)
            #expect(driver.newDirectives().isEmpty)
            if isProved {
                let receipts = [receipt(0, 1024)]
                driver.step(
                    .uploads(of: fixture.first, fixture.key, claim(1024, heartbeat: 2, isWorking: false, receipts)))
                #expect(driver.newDirectives().isEmpty)
                driver.answerDigests()
                #expect(
                    driver.newDirectives() == [.complete(sinkS, fixture.log, span(0, 1024), isRefused: false), start])
            } else {
                driver.run(54)
                #expect(driver.newDirectives().isEmpty)
                driver.run(1)
                #expect(driver.newDirectives() == [start], "a duplicate is better than a loss")
            }
        }
    }

    @Test(arguments: [(0, 1.0), (1, 6.0), (2, 11.0)])
    func rankStartsAfterItsDelayWithoutHeartbeats(_ rank: Int, _ seconds: Double) {
        let isOriginAlive = rank == 2
        var driver = member(rank == 0 ? fixture.first : fixture.second, isOriginAlive: isOriginAlive)
        for other in [fixture.origin, fixture.first, fixture.second] where other != driver.coordinator.node {
            driver.step(.peerHolds(other, fixture.log, holding(0, 512)))
        }
        driver.step(.holds(fixture.log, holding(0, 512)))
        driver.run(seconds - 0.25)
        #expect(driver.newDirectives().isEmpty)
        driver.run(0.25)
        #expect(driver.newDirectives() == [start])
    }

    @Test func heartbeatsPreventATakeoverAndDeathCausesItAtOnce() {
        var driver = member(fixture.first, holds: holding(0, 5120))
        for heartbeat in 1...10 as ClosedRange<UInt64> {
            driver.step(.uploads(of: fixture.origin, fixture.key, claim(0, heartbeat: heartbeat)))
            driver.run(2)
        }
        #expect(driver.newDirectives().isEmpty)
        driver.members([fixture.second], dead: [fixture.origin])
        #expect(driver.newDirectives() == [start])
        #expect(driver.claims.last?.claim.isWorking == true, "published at once")
    }

    @Test func deathOfTheUploaderStartsTheNextRankOnly() {
        var driver = member(fixture.second, holds: holding(0, 5120))
        for heartbeat in 1...10 as ClosedRange<UInt64> {
            driver.step(.uploads(of: fixture.origin, fixture.key, claim(0, heartbeat: heartbeat)))
            driver.run(2)
        }
        driver.members([fixture.first], dead: [fixture.origin])
        // The first rank may not have detected the death yet. In this case it starts 6 s after the last heartbeat.
        driver.run(8.75)
        #expect(driver.newDirectives().isEmpty)
        driver.run(0.25)
        #expect(driver.newDirectives() == [start], "the first rank has not started in its time")
    }

    @Test func repeatedClaimIsNoNewHeartbeat() {
        var driver = member(fixture.first, holds: holding(0, 5120))
        for _ in 0..<4 {
            driver.step(.uploads(of: fixture.origin, fixture.key, claim(0, heartbeat: 7)))
            driver.run(2)
        }
        #expect(driver.newDirectives() == [start], "6 s after the first")
    }

    @Test func uploaderStopsForAHigherRankAndIgnoresALowerOne() {
        var driver = member(fixture.first, holds: holding(0, 5120), isOriginAlive: false)
        driver.run(1)
        #expect(driver.newDirectives() == [start])
        driver.step(.uploads(of: fixture.second, fixture.key, claim(0, heartbeat: 1)))
        #expect(driver.newDirectives().isEmpty)
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(0, heartbeat: 1)))
        #expect(driver.newDirectives().isEmpty, "a dead gateway does not upload")
        driver.members([fixture.origin, fixture.second])
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(0, heartbeat: 2)))
        #expect(driver.newDirectives() == [stop])
        driver.run(0.25)
        #expect(driver.claims.last?.claim.isWorking == false)
    }

    @Test func higherRankDoesNotTakeOverFromAnActivePeer() {
        var driver = CoordinatorDriver(fixture.first)
        driver.members([fixture.second], dead: [fixture.origin])
        driver.sinks([fixture.first, fixture.second])
        driver.step(.peerHolds(fixture.second, fixture.log, holding(0, 5120)))
        driver.step(.holds(fixture.log, holding(0, 5120)))
        for heartbeat in 1...20 as ClosedRange<UInt64> {
            driver.step(.uploads(of: fixture.second, fixture.key, claim(0, heartbeat: heartbeat)))
            driver.run(2)
        }
        #expect(driver.newDirectives().isEmpty)
        driver.step(.uploads(of: fixture.second, fixture.key, claim(0, heartbeat: 21, isWorking: false)))
        #expect(driver.newDirectives() == [start])
    }

    @Test func uploaderThatWaitsForTheSinkCountsAsActive() {
        var driver = member(fixture.first, holds: holding(0, 5120))
        var waiting = claim(0, heartbeat: 1)
        waiting.waitSeconds = 60
        driver.step(.uploads(of: fixture.origin, fixture.key, waiting))
        driver.run(65.9)
        #expect(driver.newDirectives().isEmpty)
        driver.run(0.2)
        #expect(driver.newDirectives() == [start])
    }

    @Test func gatewayWithoutReadingsOrWithoutTheSinkIsNoCandidate() {
        var driver = member(fixture.first, holds: holding(0, 512))
        driver.run(1)
        #expect(driver.newDirectives().isEmpty)
        driver.sinks([fixture.origin], reachable: false)
        #expect(driver.newDirectives() == [start], "the origin is no candidate")
        driver.sinks([fixture.first], reachable: false)
        #expect(driver.newDirectives() == [stop])
        var other = member(fixture.second, holds: holding(0, 512))
        other.step(.holds(fixture.log, holding(0, 1024)))
        other.step(.peerHolds(fixture.origin, fixture.log, nil))
        other.step(.uploads(of: fixture.first, fixture.key, claim(512, heartbeat: 0, isWorking: false)))
        other.run(1)
        #expect(other.newDirectives() == [start], "the origin holds nothing, and the first has nothing to upload")
    }

    @Test func originKeepsTryingAndTakesOverWhenItReachesTheSink() {
        var driver = member(fixture.origin)
        driver.step(.created(fixture.log))
        driver.step(.holds(fixture.log, holding(0, 5120)))
        #expect(driver.newDirectives() == [start])
        driver.run(3)
        driver.sinks([fixture.origin], reachable: false)
        driver.run(1)
        #expect(driver.claims.last?.claim.isWorking == false)
        let count = driver.claims.count
        driver.step(.uploads(of: fixture.first, fixture.key, claim(0, heartbeat: 4)))
        driver.run(60)
        #expect(driver.newDirectives().isEmpty && driver.claims.count == count)
        driver.sinks([fixture.origin])
        #expect(driver.claims.last?.claim.isWorking == true, "published at once, as a peer uploads")
    }

    @Test func uploadWaitsForPendingProofs() {
        var driver = member(fixture.first)
        driver.step(
            .uploads(of: fixture.origin, fixture.key, claim(512, heartbeat: 1, isWorking: false, [receipt(0, 512)])))
        driver.members([fixture.second], dead: [fixture.origin])
        driver.step(.holds(fixture.log, holding(0, 1024)))
        driver.run(5)
        #expect(driver.newDirectives().isEmpty)
        driver.answerDigests()
        #expect(driver.newDirectives() == [.complete(sinkS, fixture.log, span(0, 512), isRefused: false), start])
    }

    @Test func uploadWaitsAMinuteForTheProofOfUploadsThatPeersClaim() {
        var driver = member(fixture.first)
        driver.step(.uploads(of: fixture.origin, fixture.key, claim(512, heartbeat: 1, isWorking: false)))
        driver.step(.holds(fixture.log, holding(0, 512)))
        driver.run(59)
        #expect(driver.newDirectives().isEmpty)
        driver.run(2)
        #expect(driver.newDirectives() == [start], "a duplicate, which the receiver removes, and no loss")
    }

    @Test func atMostFourChunksAreUnknownToTheNextRank() {
        var driver = member(fixture.origin)
        driver.step(.created(fixture.log))
        driver.step(.peerHolds(fixture.first, fixture.log, holding(0, 512)))
        driver.step(.holds(fixture.log, holding(0, 51_200)))
        #expect(driver.allowance == 4)
        for chunk in 0..<4 as Range<UInt64> {
            driver.step(.uploaded(sinkS, fixture.log, span(chunk * 512, chunk * 512 + 512), digest: chunk))
            #expect(driver.allowance == 3 - Int(chunk))
        }
        driver.run(2)
        driver.step(.acknowledged(fixture.second, version: driver.version))
        #expect(driver.allowance == 0, "the second holds nothing, so it is not the next rank")
        driver.step(.acknowledged(fixture.first, version: 1))
        #expect(driver.allowance == 1)
        driver.step(.acknowledged(fixture.first, version: driver.version))
        #expect(driver.allowance == 4)
    }

    @Test func nextRankThatAcknowledgesNothingHoldsUpTheUploadForHalfAMinute() {
        var driver = member(fixture.origin)
        driver.step(.created(fixture.log))
        driver.step(.peerHolds(fixture.first, fixture.log, holding(0, 512)))
        driver.step(.peerHolds(fixture.second, fixture.log, holding(0, 512)))
        driver.step(.holds(fixture.log, holding(0, 51_200)))
        for chunk in 0..<4 as Range<UInt64> {
            driver.step(.uploaded(sinkS, fixture.log, span(chunk * 512, chunk * 512 + 512), digest: chunk))
        }
        driver.run(2)
        driver.step(.acknowledged(fixture.second, version: driver.version))
        driver.run(27)
        #expect(driver.allowance == 0)
        driver.run(3)
        #expect(driver.allowance == 4, "the next rank that acknowledges takes its place")
        for chunk in 4..<8 as Range<UInt64> {
            driver.step(.uploaded(sinkS, fixture.log, span(chunk * 512, chunk * 512 + 512), digest: chunk))
        }
        #expect(driver.allowance == 0, "and must acknowledge, too")
        driver.step(.acknowledged(fixture.first, version: driver.version))
        driver.run(2)
        driver.step(.acknowledged(fixture.first, version: driver.version))
        #expect(driver.allowance == 4)
        for chunk in 8..<12 as Range<UInt64> {
            driver.step(.uploaded(sinkS, fixture.log, span(chunk * 512, chunk * 512 + 512), digest: chunk))
        }
        driver.run(2)
        driver.step(.acknowledged(fixture.second, version: driver.version))
        #expect(driver.allowance == 0, "a rank that acknowledges again counts again")
    }

    @Test func uploadIsNotHeldUpWithoutANextRank() {
        var driver = member(fixture.origin)
        driver.step(.created(fixture.log))
        driver.step(.peerHolds(fixture.first, fixture.log, holding(0, 512)))
        driver.step(.holds(fixture.log, holding(0, 51_200)))
        for chunk in 0..<9 as Range<UInt64> {
            driver.step(.uploaded(sinkS, fixture.log, span(chunk * 512, chunk * 512 + 512), digest: chunk))
        }
        #expect(driver.allowance == 0)
        driver.members([fixture.second], dead: [fixture.first])
        #expect(driver.allowance == nil)
        driver.members([fixture.first, fixture.second])
        #expect(driver.allowance == 0)
        driver.sinks([fixture.first], reachable: false)
        #expect(driver.allowance == nil)
    }

    @Test func heartbeatsArePublishedEveryTwoSecondsReceiptsAtOnceAndTheEndOnce() {
        var driver = member(fixture.origin)
        driver.step(.created(fixture.log))
        driver.step(.holds(fixture.log, holding(0, 1024)))
        driver.run(5)
        #expect(driver.claims.map { $0.claim.heartbeat } == [1, 2])
        for low in stride(from: 0, to: 1000, by: 100) as StrideTo<UInt64> {
            driver.step(.uploaded(sinkS, fixture.log, span(low, low + 100), digest: 1))
            driver.run(0.05)
        }
        driver.run(0.25)
        #expect((2...4).contains(driver.claims.count - 2), "coalesced")
        #expect(driver.claims.last?.claim.watermark == Offset(1000))
        driver.step(.uploaded(sinkS, fixture.log, span(1000, 1024), digest: 1))
        driver.run(1)
        #expect(driver.claims.last?.claim.isWorking == false)
        let count = driver.claims.count
        driver.run(1000)
        #expect(driver.claims.count == count, "nothing is published while idle")
        for (one, next) in zip(driver.claims, driver.claims.dropFirst()) {
            #expect(one.at.duration(to: next.at) >= .milliseconds(250))
            #expect(one.claim.watermark <= next.claim.watermark)
        }
    }

    @Test func waitForASinkIsPublishedAtItsStartAndEnd() {
        var driver = member(fixture.origin)
        driver.step(.created(fixture.log))
        driver.step(.holds(fixture.log, holding(0, 1024)))
        driver.run(3)
        driver.step(.sinkPaused(sinkS, until: driver.now.advanced(by: .seconds(30))))
        driver.run(29)
        #expect(driver.claims.map(\.claim.waitSeconds) == [0, 30])
        driver.run(2)
        #expect(driver.claims.map(\.claim.waitSeconds) == [0, 30, 0])
    }
}
