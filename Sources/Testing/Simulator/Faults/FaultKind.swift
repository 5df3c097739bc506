/// The kinds of faults that a history can contain.
package enum FaultKind: Int, CaseIterable, Sendable {
    // Processes
    case crash, powerCut, gracefulStop, pause, massRestart
    // Disks
    case failedWrite, failedSync, slowDisk, readOnlyDisk, fullDisk, lyingSync, tornSectors, bitRot, misdirectedWrite
    case unreadableSectors, wipedDisk, oldImage, clonedCard
    // Sinks
    case sinkUnavailable, sinkLate, sinkForgetsToAnswer, sinkThrottles, sinkGone, sinkOutOfReach, poison
    // Clocks
    case clock1970, clockStep, clockDrift, clockFreeze
    // Network
    case datagramLoss, datagramDuplication, datagramReorder, datagramReplay, slowNetwork, smallMTU
    case partition, oneWayPartition, clog, brokenStream
    // Sources
    case forgetfulBroker
    // Add new kinds at the end, so that the draws of the others stay the same.
    case hungDisk, sinkClaimsSuccess, rejectNew, downsample, expiry, leave, keyRotation
    case reload, mixedVersions
    // Brokers
    case brokenConnection, shortSession, packetIDsAnew, brokerCrash, brokerSetBack, copyPerFilter, queueOverflow
    // A broker that all gateways read. The first three are no faults: they must not cause a single duplicate.
    case sharedBroker, routeChange, announcement, lostSharedBroker
    // What the first sink refuses: old readings, late ones, and large requests or some series.
    case sinkRetention, sinkOrder, sinkLimits
    // That broker has Covey's plugin, which is no fault. Only then does it restart, return to a snapshot or drop
    // messages, and do gateways stay away for long.
    case stamps, sharedBrokerRestart, sharedQueueLimit, longAbsence
    // The way to all sinks has little bandwidth, or its router forgets idle connections.
    case slowUplink, forgottenConnection
    // The broker with the plugin loses sessions. A device on it is renamed, also while gateways are away.
    case lostSharedSession, renamedDevice
    // The load has long strings, or bursts. The first sink is gone until the rings have wrapped. Meanwhile the first
    // gateway may be cut off for long, and boards may be destroyed.
    case longStrings, burst, longOutage, lateMeeting, lostBoard
    // The first sink limits its requests. The subscriber of a sink is away.
    case sinkRateLimit, subscriberAway

    /// The name on the command line and in the coverage table.
    package var name: String { "\(self)" }
}

/// A set of fault kinds with a fixed order of iteration.
package struct FaultSet: Hashable, Sendable {
    private var bits: UInt128 = 0

    package init() {}

    package init(_ kinds: [FaultKind]) {
        for kind in kinds { insert(kind) }
    }

    package func contains(_ kind: FaultKind) -> Bool { bits & 1 << UInt128(kind.rawValue) != 0 }
    package mutating func insert(_ kind: FaultKind) { bits |= 1 << UInt128(kind.rawValue) }
    package mutating func remove(_ kind: FaultKind) { bits &= ~(1 << UInt128(kind.rawValue)) }
    /// All kinds that concern the shared broker.
    package static let sharing = FaultSet([
        .sharedBroker, .routeChange, .announcement, .lostSharedBroker, .stamps, .sharedBrokerRestart, .sharedQueueLimit,
        .longAbsence, .lostSharedSession, .renamedDevice,
    ])
    /// In the order of their declaration.
    package var kinds: [FaultKind] { FaultKind.allCases.filter { contains($0) } }
}
