/// Bugs that the simulator can plant between a core and its environment, to prove that each property detects its own.
package enum PlantedBug: String, CaseIterable, Sendable {
    /// A commit is reported as durable without a sync.
    case unsyncedCommit
    /// Readings are altered on their way to a sink.
    case alteredReading
    /// A sink accepts readings without storing them.
    case emptyReceipt
    /// A gateway treats all sinks as optional, and so evicts readings that they lack.
    case silentEviction
    /// Messages are stored without the marks that identify redeliveries.
    case forgottenMarks
    /// A reading is missing in a chunk for a sink, without an error.
    case skippedReading
    /// All processes use the same random numbers.
    case sameDice
    /// The incarnation of a member is raised on the way, by another than its owner.
    case raisedIncarnation
    /// A process continues with an earlier state of its memory.
    case oldMemory
    /// Altered packets announce a member that does not exist.
    case forgedMember
    /// A value of the gossip state is altered on its way to one gateway.
    case divergingReplica
    /// A source continues to submit readings although the intake is full.
    case deafSource
    /// The buffer of readings that wait for the disk has no useful limit.
    case unboundedBuffer
    /// Readings are uploaded again after the sink has accepted them.
    case repeatedUpload
    /// A damaged block is read as a sound one.
    case rottenBlock
    /// A gateway cannot open the ring that it wrote.
    case foreignGeometry
    /// Messages are acknowledged before the commit.
    case earlyAcknowledgement
    /// Some sources never get an acknowledgement.
    case lostTicket
    /// A message without readings is missing in the counters.
    case lostCount
    /// Readings without a valid time are uploaded at once.
    case hastyClock
    /// A sink's answers never arrive.
    case muteSink
    /// One gateway receives no messages.
    case deafMember
    /// Gateways never get the copies that they request from peers.
    case lostCopies
    /// Gateways do not learn what others upload.
    case secretUploads
    /// Every datagram is sent twenty times.
    case chatter
    /// A lone survivor uploads only its own readings.
    case selfishSurvivor
    /// A lone survivor makes progress, but needs 50 s for each chunk.
    case slowSurvivor
    /// One thread does all disk operations, so that uploads wait for a commit that hangs.
    case oneDiskThread
    /// Status 200 counts as a receipt, though the upload requires a confirmation and the answer contains none.
    case unconfirmedReceipt
    /// A ring that rejects new readings drops some without counting them.
    case uncountedRefusal
    /// A downsampled window has the maximum of another one.
    case wrongWindow
    /// Expired readings are removed even if sinks lack them.
    case hastyExpiry
    /// A gateway leaves while some readings are on its disk only.
    case hastyLeave
    /// A gateway reports a new key as stored without storing it.
    case forgottenKey
    /// A restart uses the configuration of the first start.
    case staleConfiguration
    /// Messages with fields of a later version are dropped.
    case strictReader
    /// Every message with the DUP flag counts as stored.
    case trustedFlag
    /// Marks of a session still count after the broker has lost that session.
    case staleMarks
    /// A gateway does not subscribe again when its session has expired.
    case missingSubscription
    /// A message counts as stored if packet id and content match, even if the broker has reused the id.
    case reusedPacketID
    /// Messages that a broker sends again after a crash are stored again.
    case unknownReplay
    /// After a crash of the broker, new messages count as redelivered too.
    case greedyReplay
    /// Every copy of a message is stored.
    case countedCopies
    /// Some messages are never acknowledged.
    case missingAcknowledgement
    /// A report that overtakes its QoS 0 message is discarded.
    case overtakingReport
    /// Gateways share a route only if they decode its messages alike.
    case ownerByDecoder
    /// Gateways share a broker only if they have the same name for it.
    case brokerByName
    /// The messages that a gateway remembers for a dead one are not processed.
    case forgottenStandby
    /// A gateway acknowledges stamped messages that no gateway has stored yet.
    case hastyStandby
    /// A gateway starts without the stamps of its ring.
    case forgottenStamps
    /// A gateway that starts does not know that it had a session, and so takes its loss for the first connection.
    case forgottenSession
    /// A gateway keeps its topics while its card is not writable.
    case unwritableOwner
    /// A deadband compares with the last reading of its own process.
    case privateDeadband
    /// A refusal with status 500 counts as an outage.
    case refusalAsOutage
    /// Fresh readings are sent first to a receiver that needs order.
    case freshFirst
    /// Holders fetch two readings at a time, which is too slow for a burst.
    case slowCopies
    /// A source waits for a peer with a hanging card for as long as that takes.
    case endlessWait
    /// Gateways acknowledge with one disk although `acks` is 2.
    case ignoredAcks
    /// All readings of an open log count as fresh, however old they are.
    case agelessCopies
    /// The status counts the readings that its own ring has evicted, whatever became of them.
    case localLosses
    /// The plan of a batch keeps the messages that other gateways store.
    case unsharedBatch
    /// A request for a pause counts as a failure of the link, so that requests become small.
    case pauseAsOutage

    /// The deadlines of copies would catch many bugs first, and so hide whether their own property does.
    func isLeftToLaterCheck(by broken: Property) -> Bool {
        broken != property && [.copiesInTime, .acknowledgedInTime, .acknowledgedOnDisks].contains(broken)
    }

    var needsCalmReceiver: Bool { self == .refusalAsOutage || self == .freshFirst }

    /// The property that must detect the bug.
    package var property: Property {
        switch self {
        case .unsyncedCommit: .acknowledgedSurvives
        case .alteredReading: .sameKeySameBytes
        case .emptyReceipt: .watermarkIsTrue
        case .silentEviction: .noSilentEviction
        case .forgottenMarks: .noDuplicates
        case .skippedReading: .noSilentGap
        case .sameDice: .logsAreNew
        case .raisedIncarnation: .ownIncarnation
        case .oldMemory: .nothingGoesBack
        case .forgedMember: .strangersChangeNothing
        case .divergingReplica: .replicasAgree
        case .deafSource, .unboundedBuffer: .isBounded
        case .repeatedUpload: .boundedDuplicates
        case .rottenBlock: .noRottenReading
        case .foreignGeometry: .startsAlways
        case .earlyAcknowledgement: .syncedFirst
        case .lostTicket: .answersOnce
        case .lostCount: .countsBalance
        case .hastyClock: .waitsForClock
        case .muteSink: .allUploaded
        case .deafMember: .membersAgree
        case .lostCopies: .fullyReplicated
        case .secretUploads: .oneUploader
        case .chatter: .trafficRests
        case .selfishSurvivor, .slowSurvivor: .loneSurvivor
        case .oneDiskThread: .hangsDelayNoUpload
        case .unconfirmedReceipt: .watermarkIsTrue
        case .uncountedRefusal: .countsBalance
        case .wrongWindow: .windowsAreTrue
        case .hastyExpiry: .noSilentEviction
        case .hastyLeave: .nothingLeaves
        case .forgottenKey: .keysAgree
        case .staleConfiguration: .reloadsApply
        case .strictReader: .membersAgree
        case .trustedFlag, .staleMarks, .reusedPacketID, .greedyReplay: .syncedFirst
        case .missingSubscription: .allHeard
        case .unknownReplay, .countedCopies: .noDuplicates
        case .missingAcknowledgement: .answersOnce
        case .overtakingReport, .ownerByDecoder, .brokerByName, .forgottenStamps, .unsharedBatch: .sharedOnce
        case .forgottenStandby, .hastyStandby: .sharedComplete
        case .forgottenSession: .lossesAreReported
        case .unwritableOwner: .storingGatewayReads
        case .privateDeadband: .deadbandIsOfSite
        case .refusalAsOutage, .freshFirst: .arrivesInTime
        case .pauseAsOutage: .backlogDrains
        case .slowCopies: .copiesInTime
        case .endlessWait: .acknowledgedInTime
        case .ignoredAcks: .acknowledgedOnDisks
        case .agelessCopies: .oldestGiveWay
        case .localLosses: .lossesAreExact
        }
    }

    /// Changes a drawn scenario so that the bug is likely to show within few seeds.
    func prepare(_ scenario: inout Scenario) {
        scenario.faultIntervalFactor = 1
        scenario.pace = 1
        switch self {
        case .unsyncedCommit: scenario.faults = FaultSet([.powerCut])
        case .silentEviction:
            scenario.faults = FaultSet([.sinkGone])
            scenario.seconds = 400
            scenario.segments = scenario.segments.map { _ in 10 }
            scenario.requireFirstSink()
        case .forgottenMarks: scenario.faults = FaultSet([.crash, .powerCut, .slowDisk])
        case .deafSource: scenario.faults = FaultSet([.readOnlyDisk, .sinkGone])
        case .unboundedBuffer:
            scenario.faults = FaultSet([.hungDisk])
            scenario.seconds = 600
        case .foreignGeometry: scenario.faults = FaultSet([.crash])
        case .oneDiskThread: scenario.faults = FaultSet([.hungDisk])
        case .unconfirmedReceipt: scenario.faults = FaultSet([.sinkClaimsSuccess])
        case .uncountedRefusal: scenario.faults = FaultSet([.rejectNew])
        case .wrongWindow: (scenario.faults, scenario.seconds) = (FaultSet([.downsample, .sinkGone]), 240)
        case .forgottenKey: (scenario.faults, scenario.ending) = (FaultSet([.keyRotation, .crash]), .plain)
        case .strictReader: (scenario.faults, scenario.ending) = (FaultSet([.mixedVersions]), .plain)
        case .staleConfiguration: scenario.faults = FaultSet([.reload, .crash])
        case .hastyLeave:
            scenario.faults = FaultSet([.leave, .sinkGone])
            scenario.requireFirstSink()
        case .hastyExpiry:
            scenario.faults = FaultSet([.expiry, .sinkGone])
            scenario.seconds = 120
            scenario.requireFirstSink()
        case .refusalAsOutage: scenario.faults = FaultSet([.sinkRetention])
        case .freshFirst: scenario.faults = FaultSet([.sinkOrder])
        case .pauseAsOutage: scenario.faults = FaultSet([.sinkRateLimit])
        case .hastyClock: scenario.faults = FaultSet([.clock1970, .powerCut])
        case .deafMember, .chatter, .forgedMember, .raisedIncarnation, .divergingReplica:
            scenario.faults = FaultSet()
            scenario.ending = .plain
        case .lostCopies, .secretUploads:
            scenario.faults = FaultSet([.sinkGone])
            scenario.requireFirstSink()
            scenario.ending = .copiesFirst
        case .selfishSurvivor, .slowSurvivor:
            scenario.faults = FaultSet()
            scenario.ending = .loneSurvivor
        case .overtakingReport, .ownerByDecoder, .brokerByName, .unsharedBatch:
            scenario.faults = FaultSet([.sharedBroker, .routeChange])
            scenario.ending = .plain
        case .forgottenStandby:
            scenario.faults = FaultSet([.sharedBroker, .crash])
            scenario.ending = .plain
        case .unwritableOwner, .privateDeadband:
            scenario.faults = FaultSet([
                .sharedBroker, .stamps, self == .privateDeadband ? .gracefulStop : .readOnlyDisk,
            ])
            scenario.seconds = 120
            scenario.pace = 50
            scenario.ending = .plain
        case .hastyStandby, .forgottenStamps:
            scenario.faults = FaultSet([
                .sharedBroker, .stamps, .massRestart, .crash, .sharedBrokerRestart, .sharedQueueLimit,
            ])
            scenario.ending = .plain
        case .forgottenSession: scenario.faults = FaultSet([.stamps, .longAbsence, .lostSharedSession])
        case .slowCopies: scenario.faults = FaultSet([.longOutage, .burst])
        case .endlessWait, .ignoredAcks:
            scenario.faults = FaultSet(self == .endlessWait ? [.longOutage, .hungDisk] : [.longOutage])
            scenario.acks = 2
        case .agelessCopies, .localLosses:
            scenario.faults = FaultSet([.longOutage, .longStrings, self == .localLosses ? .lostBoard : .lateMeeting])
            scenario.replicas = scenario.gateways
        case .staleMarks, .unknownReplay:
            // They need a connection that ends at one particular moment.
            scenario.faults = brokerFaults ?? FaultSet()
            scenario.seconds = 1200
        default: scenario.faults = brokerFaults ?? FaultSet([.sinkUnavailable])
        }
        for kind in FaultKind.allCases where scenario.gateways == 1 && FaultAtlas.needsPeers(kind) {
            scenario.faults.remove(kind)
        }
    }

    /// Number of gateways in the site: three if the bug needs peers, else one.
    package var gateways: Int? {
        switch self {
        case .sameDice, .raisedIncarnation, .forgedMember, .divergingReplica, .deafMember, .lostCopies, .secretUploads,
            .chatter, .selfishSurvivor, .slowSurvivor, .hastyLeave, .forgottenKey, .strictReader, .overtakingReport,
            .ownerByDecoder, .brokerByName, .forgottenStandby, .hastyStandby, .unwritableOwner, .privateDeadband,
            .slowCopies, .ignoredAcks, .localLosses, .unsharedBatch:
            3
        case .endlessWait, .agelessCopies: 2
        default: 1
        }
    }
}
