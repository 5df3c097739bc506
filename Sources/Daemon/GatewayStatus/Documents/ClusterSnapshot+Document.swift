import APIDocuments
import ClusterLink
import GatewayCore
import MDNS
import Membership
import Model
import Replication

extension ClusterSnapshot {
    var document: ClusterDocument? {
        guard let cluster = core.cluster else { return nil }
        let counts = Dictionary(uniqueKeysWithValues: members.map { (PeerState($0.state), $0.count) })
        var document = ClusterDocument()
        document.address = address.text
        document.isLinked = link != nil
        document.departure = departure
        document.linkError = link == nil ? linkFailure : nil
        document.mdns = discovery.map(Self.document)
        document.key = cluster.keyDocument
        document.members.alive = counts[.alive] ?? 0
        document.members.suspect = counts[.suspect] ?? 0
        document.members.dead = counts[.dead] ?? 0
        document.members.left = counts[.left] ?? 0
        document.copiesWanted = cluster.replicator.targetCopies
        let lacking = cluster.replicator.underReplicated
        document.underReplicated.logs = lacking.logs
        document.underReplicated.readings = Int(clamping: lacking.readings)
        document.lackingGateways = Int(clamping: cluster.replicator.lackingGateways.readings)
        document.link = link.map(Self.document)
        document.queries = Self.document(of: cluster.questions.counts)
        document.ignored = Counts(cluster.ignored)
        return document
    }

    private static func document(of discovery: Discovery) -> ClusterDocument.MDNS {
        ClusterDocument.MDNS {
            $0.isAnnounced = discovery.sighting.isAnnounced
            $0.found = discovery.own
            $0.foreign = discovery.foreign
            $0.passedOver = Int(clamping: discovery.sighting.passedOver)
            $0.error = discovery.failure
        }
    }

    private static func document(of counts: QuestionCounts) -> ClusterDocument.Queries {
        ClusterDocument.Queries {
            $0.servedPages = Int(clamping: counts.pages)
            $0.servedBytes = Int(clamping: counts.bytes)
            $0.turnedAway = Int(clamping: counts.turnedAway)
            $0.refused = Int(clamping: counts.refused)
            $0.malformed = Int(clamping: counts.malformed)
            $0.askedPages = Int(clamping: counts.asked.pages)
            $0.askedReadings = Int(clamping: counts.asked.readings)
            $0.askedUnanswered = Int(clamping: counts.asked.unanswered)
            $0.askedMalformed = Int(clamping: counts.asked.malformed)
        }
    }

    private static func document(of counts: LinkCounts) -> ClusterDocument.Link {
        ClusterDocument.Link {
            $0.datagramsSent = Int(clamping: counts.datagramsSent)
            $0.datagramBytesSent = Int(clamping: counts.datagramBytesSent)
            $0.datagramsReceived = Int(clamping: counts.datagramsReceived)
            $0.datagramBytesReceived = Int(clamping: counts.datagramBytesReceived)
            $0.datagramsUnsent = Int(clamping: counts.datagramsUnsent)
            $0.datagramsOverrun = Int(clamping: counts.datagramsOverrun)
            $0.framesSent = Int(clamping: counts.framesSent)
            $0.frameBytesSent = Int(clamping: counts.frameBytesSent)
            $0.framesReceived = Int(clamping: counts.framesReceived)
            $0.frameBytesReceived = Int(clamping: counts.frameBytesReceived)
            $0.refused = counts.refused.mapValues(Int.init(clamping:))
            $0.refusedCertificates = counts.certificates
        }
    }
}
