/// An invariant of all histories. Each has a planted bug that breaks it, see ``PlantedBug``.
package struct Property: Hashable, Sendable {
    /// A short name, such as `S1`. A shrunk history must break the property of the same name.
    package let name: String
    package let sentence: String

    private init(_ name: String, _ sentence: String) {
        self.name = name
        self.sentence = sentence
    }

    static let acknowledgedSurvives = Property("S1", "an acknowledged reading survives if a disk with it does")
    static let sameKeySameBytes = Property("S2", "a key has the same reading everywhere")
    static let watermarkIsTrue = Property("S3", "readings counted as uploaded are at the sink")
    static let noSilentEviction = Property("S4", "a reading leaves a ring only if uploaded, surplus or counted")
    static let noDuplicates = Property("S5", "a reading has one key, and each sink has it once")
    static let noSilentGap = Property("S6", "missing readings are reported as gaps")
    static let logsAreNew = Property("S7", "a log id is never reused")
    static let ownIncarnation = Property("S8", "only its owner raises an incarnation")
    static let nothingGoesBack = Property("S9", "the end of a log, its closing and its watermark never go back")
    static let strangersChangeNothing = Property("S10", "forged and replayed packets change nothing")
    static let replicasAgree = Property("S11", "gateways with the same updates have the same cluster state")
    static let isBounded = Property("S12", "memory, queues and traffic stay bounded")
    static let boundedDuplicates = Property("S13", "a process does not repeat an accepted upload")
    static let noRottenReading = Property("S14", "damaged readings are never returned")

    static let startsAlways = Property("start", "a gateway always starts")
    static let syncedFirst = Property("synced", "readings are synced before they are uploaded or acknowledged")
    static let countsBalance = Property("ledger", "the ledger's two equations hold, and its counts are right")
    static let waitsForClock = Property("clock", "a reading without a valid time waits for the clock")
    static let hangsDelayNoUpload = Property("hang", "durable readings are uploaded while a disk hangs")
    static let windowsAreTrue = Property("window", "a downsampled window matches the readings that it replaces")
    static let nothingLeaves = Property("leave", "a gateway can leave the cluster, and no reading is lost with it")
    static let keysAgree = Property("keys", "a rotation of the cluster key reaches every gateway, and completes")
    static let reloadsApply = Property("reload", "a reload applies limits at once, and uploads at the next start")
    static let sharedOnce = Property("once", "a message of a shared broker is stored twice only as documented")
    static let sharedComplete = Property("shared", "a message of a shared broker is lost only as documented")
    static let storingGatewayReads = Property("card", "a gateway that cannot store leaves its topics to one that can")
    static let deadbandIsOfSite = Property("deadband", "a deadband drops only values near the site's newest reading")
    static let lossesAreReported = Property("loss", "a missing message lies in a reported loss or a stated window")
    static let copiesInTime = Property("fresh", "a fresh reading is on its holders' cards within 2 s and their commits")
    static let acknowledgedInTime = Property("wait", "no peer and no sink keeps a sound board's sources waiting")
    static let acknowledgedOnDisks = Property(
        "acks", "acks = 2 means two disks or all required sinks, if two can store")
    static let oldestGiveWay = Property("oldest", "in a full ring the oldest pending readings give way")
    static let lossesAreExact = Property("lost", "the site counts exactly the readings that no sink and no card has")
    static let answersOnce = Property("ticket", "every batch is acknowledged once")

    static let allUploaded = Property("L1", "after the repairs, all surviving readings are uploaded")
    static let membersAgree = Property("L2", "after the repairs, all running gateways know each other")
    static let fullyReplicated = Property("L3", "logs reach min(K, N) copies")
    static let oneUploader = Property("L4", "after the repairs, each log has one uploader")
    static let trafficRests = Property("L5", "after the repairs, traffic returns to idle")
    static let loneSurvivor = Property("L6", "a lone survivor uploads everything that it holds")
    static let allHeard = Property("L7", "after the repairs, gateways are subscribed to their brokers")

    static let arrivesInTime = Property(
        "L8", "what a receiver would accept arrives in bounded time, and in order if it needs that")

    static let backlogDrains = Property("L9", "a backlog drains if the sink's limit of requests allows it")

    /// Only for the histories of a plant, whose own properties are those of its judge.
    static let invariantsHold = Property("invariants", "each machine of the rules keeps its invariants")

    package static let all: [Property] = [
        acknowledgedSurvives, sameKeySameBytes, watermarkIsTrue, noSilentEviction, noDuplicates, noSilentGap,
        logsAreNew, ownIncarnation, nothingGoesBack, strangersChangeNothing, replicasAgree, isBounded,
        boundedDuplicates, noRottenReading, startsAlways, syncedFirst, countsBalance, waitsForClock, answersOnce,
        hangsDelayNoUpload, windowsAreTrue, nothingLeaves, keysAgree, reloadsApply, sharedOnce, sharedComplete,
        storingGatewayReads, deadbandIsOfSite, lossesAreReported, copiesInTime, acknowledgedInTime, acknowledgedOnDisks,
        oldestGiveWay, lossesAreExact,
        allUploaded, membersAgree, fullyReplicated, oneUploader, trafficRests, loneSurvivor, allHeard, arrivesInTime,
        backlogDrains,
    ]
}

/// One broken property.
package struct Failure: Hashable, Sendable, CustomStringConvertible {
    package let property: Property
    /// Simulated nanoseconds.
    package let at: Int64
    /// Index of the gateway concerned, if it is a single one.
    package let gateway: Int?
    package let text: String

    package var description: String {
        let who = gateway.map { ", gateway \($0)" } ?? ""
        return "\(property.name) (\(property.sentence)) at \(SimulatedTime.text(at))\(who): \(text)"
    }
}
