import Simulator
import Testing

@Suite("Planted bugs")
struct PlantedTests {
    /// Bugs that show within a simulated minute. `covey-sim planted` plants all.
    private static let quick: [PlantedBug] = [
        .unsyncedCommit, .alteredReading, .emptyReceipt, .forgottenMarks, .skippedReading, .sameDice,
        .raisedIncarnation, .forgedMember, .repeatedUpload, .rottenBlock, .foreignGeometry, .earlyAcknowledgement,
        .lostCount,
        .oldMemory, .hastyClock, .oneDiskThread, .unconfirmedReceipt,
        .uncountedRefusal, .wrongWindow, .hastyExpiry, .staleConfiguration, .overtakingReport, .ownerByDecoder,
        .brokerByName,
        .forgottenStandby, .forgottenSession, .unwritableOwner, .privateDeadband, .slowCopies, .endlessWait,
        .ignoredAcks, .localLosses, .unsharedBatch,
    ]

    @Test("Each planted bug breaks the property that must detect it", arguments: quick)
    func isCaught(bug: PlantedBug) {
        let caught = PlantedHunt.run(bug, seeds: 1...12)
        #expect(caught?.property == bug.property)
    }
}
