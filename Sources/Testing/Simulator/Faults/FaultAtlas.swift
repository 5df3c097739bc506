import Environment

/// Selects the fault kinds of a seed and their rates. Faults stay survivable, so that every failure is a bug:
///
/// - A disk is wiped, rolled back or replaced by a clone only while every durable reading on it is also on another
///   sound disk or at every required sink.
/// - Lying syncs, bit rot, misdirected writes and unreadable sectors affect one gateway per history.
///   ``ReferenceModel`` records the disks that hold each reading; a reading on no disk is not expected any more.
/// - A lost board takes the readings with it that only its card had. The site must count them.
/// - All other faults, in any combination, lose nothing that was acknowledged, unless the rings are full.
enum FaultAtlas {
    /// A seed gets about a third of all kinds. One in eight gets none, one in eight those of processes and disks only.
    static func draw(gateways: Int, using random: inout SeededRandom) -> FaultSet {
        var set = FaultSet()
        let health = random.draw(0, 7)
        for kind in FaultKind.allCases {
            let isDrawn = random.isOne(in: oneIn(kind))
            switch health {
            case _ where [.sharedBroker, .routeChange, .announcement, .stamps].contains(kind) || isOfLoad(kind):
                if isDrawn { set.insert(kind) }
            case 0: break
            case 1: if isOfProcessesOrDisks(kind), isDrawn { set.insert(kind) }
            default: if isDrawn { set.insert(kind) }
            }
        }
        // Larger sites would take too long.
        if gateways > 5 { set.remove(.longOutage) }
        if set.contains(.longOutage) {
            // Deadlines hold only while boards and network work, so few other faults remain.
            set = FaultSet(set.kinds.filter { isOfLoad($0) || isPossibleInLongOutage($0) && random.isOne(in: 3) })
            set.insert(.longStrings)
        } else {
            set.remove(.lateMeeting)
            set.remove(.lostBoard)
        }
        if gateways == 1 {
            for kind in FaultKind.allCases where needsPeers(kind) { set.remove(kind) }
        }
        return set
    }

    private static func oneIn(_ kind: FaultKind) -> Int {
        switch kind {
        case .crash, .powerCut, .failedWrite, .failedSync, .sinkUnavailable, .datagramLoss, .partition: 2
        case .sharedBroker, .routeChange, .announcement, .stamps: 2
        case .poison, .readOnlyDisk, .fullDisk, .lyingSync, .bitRot, .misdirectedWrite, .unreadableSectors, .wipedDisk,
            .oldImage, .clonedCard, .massRestart, .smallMTU:
            4
        case .sinkRetention, .sinkOrder, .sinkLimits, .slowUplink, .forgottenConnection, .sinkRateLimit: 8
        case .subscriberAway: 4
        case .rejectNew, .downsample: 12
        case .longStrings, .burst, .longOutage: 4
        default: 3
        }
    }

    private static func isOfLoad(_ kind: FaultKind) -> Bool {
        (FaultKind.longStrings.rawValue...FaultKind.lostBoard.rawValue).contains(kind.rawValue)
    }

    /// The checks of shared brokers and of receivers expect that no stored reading is lost. A new key cannot reach a
    /// gateway that is unknown or lost.
    private static func isPossibleInLongOutage(_ kind: FaultKind) -> Bool {
        !FaultSet.sharing.contains(kind)
            && ![.sinkRetention, .sinkOrder, .sinkLimits, .sinkRateLimit, .downsample, .keyRotation].contains(kind)
    }

    private static func isOfProcessesOrDisks(_ kind: FaultKind) -> Bool {
        kind.rawValue <= FaultKind.clonedCard.rawValue || kind == .hungDisk
    }

    static func needsPeers(_ kind: FaultKind) -> Bool {
        switch kind {
        case .massRestart, .wipedDisk, .oldImage, .clonedCard, .sinkOutOfReach, .leave, .keyRotation,
            .mixedVersions, .sharedBroker, .routeChange, .announcement, .lostSharedBroker, .lateMeeting, .lostBoard:
            true
        default: isOfNetwork(kind)
        }
    }

    static func isOfNetwork(_ kind: FaultKind) -> Bool {
        (FaultKind.datagramLoss.rawValue...FaultKind.brokenStream.rawValue).contains(kind.rawValue)
    }

    /// Seconds between two faults of the kind in one history, before multiplication by ``Scenario/patience``; `nil` for
    /// kinds that hold for the whole fault phase.
    static func interval(_ kind: FaultKind) -> ClosedRange<Int64>? {
        switch kind {
        case .crash, .powerCut: 1...25
        case .gracefulStop, .pause: 10...60
        case .massRestart: 20...100
        case .failedWrite, .failedSync: 2...40
        case .slowDisk: 2...20
        case .readOnlyDisk, .fullDisk: 10...100
        case .lyingSync, .bitRot, .misdirectedWrite, .unreadableSectors: 10...60
        case .wipedDisk, .oldImage, .clonedCard: 8...40
        case .sinkUnavailable, .sinkLate, .sinkForgetsToAnswer, .sinkThrottles, .sinkGone, .sinkClaimsSuccess: 3...60
        case .subscriberAway: 3...40
        case .sinkOutOfReach: 10...90
        case .hungDisk: 10...60
        case .expiry: 5...20
        case .leave: 10...90
        case .keyRotation: 5...40
        case .reload: 3...30
        case .clockStep, .clockFreeze: 10...60
        case .partition, .oneWayPartition: 10...90
        case .clog, .brokenStream: 5...60
        case .datagramReplay: 1...10
        case .brokenConnection: 2...30
        case .routeChange, .announcement: 1...12
        case .lostSharedBroker, .sharedBrokerRestart, .longAbsence, .lostSharedSession, .renamedDevice: 5...60
        case .brokerCrash, .brokerSetBack: 5...60
        case .burst: 10...60
        case .lostBoard: 40...150
        case .tornSectors, .poison, .clock1970, .clockDrift, .datagramLoss, .datagramDuplication, .datagramReorder,
            .slowNetwork, .smallMTU, .forgetfulBroker, .rejectNew, .downsample, .mixedVersions, .shortSession,
            .packetIDsAnew, .copyPerFilter, .queueOverflow, .sharedBroker, .sinkRetention, .sinkOrder, .sinkLimits,
            .stamps, .sharedQueueLimit, .slowUplink, .forgottenConnection, .longStrings, .longOutage, .lateMeeting,
            .sinkRateLimit:
            nil
        }
    }
}
