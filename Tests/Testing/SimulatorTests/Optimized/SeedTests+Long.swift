import Glibc
import Testing

@testable import Simulator

extension SeedTests {
    /// Number of seeds. To set it: `COVEY_SEEDS=5000`; `covey-sim run` is faster.
    private static let seeds = getenv("COVEY_SEEDS").flatMap { UInt64(String(cString: $0)) } ?? 60

    @Test("No history of a cluster breaks a property, and together they have every kind of fault")
    func clusters() {
        var tally = Tally()
        for seed in 1...Self.seeds {
            var options = RunOptions()
            options.gateways = [2, 3, 3, 4][Int(seed % 4)]
            tally.add(expectPass(seed, options))
        }
        // A card is rolled back only while that loses nothing, which is rare beside other faults.
        var rollback = RunOptions()
        rollback.gateways = 3
        rollback.seconds = 120
        rollback.only = FaultSet([.oldImage, .sharedBroker])
        tally.add(expectPass(1, rollback))
        var overflow = rollback
        overflow.only = FaultSet([.sharedBroker, .stamps, .sharedQueueLimit, .longAbsence])
        overflow.pace = 1000
        tally.add(expectPass(2, overflow))
        var restarts = rollback
        restarts.only = FaultSet([.sharedBroker, .stamps, .sharedBrokerRestart])
        tally.add(expectPass(3, restarts))
        var sessions = overflow
        sessions.only = FaultSet([.sharedBroker, .stamps, .lostSharedSession, .renamedDevice, .longAbsence])
        tally.add(expectPass(5, sessions))
        #expect(FaultKind.allCases.filter { tally.coverage[$0.rawValue] == 0 } == [])
    }

    @Test func `a full ring that rejects long strings keeps their count through a crash`() {
        var options = RunOptions()
        options.seconds = 149
        options.only = FaultSet([
            .crash, .slowDisk, .clonedCard, .datagramLoss, .datagramReplay, .rejectNew, .queueOverflow, .longStrings,
            .longOutage, .lateMeeting,
        ])
        expectPass(7_310_300, options)
    }

    @Test func `a reading behind an unreadable block counts as stored`() {
        var options = RunOptions()
        options.seconds = 52
        options.only = FaultSet([
            .crash, .unreadableSectors, .sinkThrottles, .clockStep, .downsample, .queueOverflow, .stamps,
        ])
        expectPass(10_911_014, options)
    }

    @Test func `boards with scattered copies wait for their receipts after a long outage`() {
        var options = RunOptions()
        options.only = FaultSet([.datagramDuplication, .rejectNew, .slowUplink])
        expectPass(1116, options, shaping: [.rejectNew])
    }

    @Test func `peers keep and upload the end of a log that a lying card has lost`() {
        var options = RunOptions()
        options.only = FaultSet([
            .crash, .powerCut, .gracefulStop, .failedWrite, .lyingSync, .bitRot, .wipedDisk, .sharedBroker,
            .routeChange, .stamps,
        ])
        expectPass(13_900_386, options)
    }

    @Test func `a full ring that copies history still evicts old back-fill first`() {
        var options = RunOptions()
        options.seconds = 98
        options.only = FaultSet([.longStrings, .longOutage, .lateMeeting])
        expectPass(1595, options)
    }

    @Test func `late readings of a request without an answer do not count as uploaded`() {
        var options = RunOptions()
        options.gateways = 4
        options.seconds = 70
        options.only = FaultSet([
            .sinkForgetsToAnswer, .clockDrift, .reload, .copyPerFilter, .sharedBroker, .sinkOrder, .sinkLimits, .stamps,
            .longAbsence,
        ])
        expectPass(14_000_032, options, shaping: [.reload, .longAbsence])
    }

    @Test func `a surplus copy may leave just after a full peer has evicted its own`() {
        var options = RunOptions()
        options.seconds = 59
        options.only = FaultSet([
            .pause, .sinkForgetsToAnswer, .datagramLoss, .slowNetwork, .clog, .longStrings, .burst, .longOutage,
        ])
        expectPass(14_000_269, options)
    }

    @Test func `a card comes to rest when the copies fetched after a long hang are merged`() {
        var options = RunOptions()
        options.only = FaultSet([.hungDisk, .longStrings, .longOutage])
        expectPass(14_100_065, options)
    }

    @Test func `a gateway that was away counts all that a lost board has evicted`() { expectPass(9_120_214) }
}
