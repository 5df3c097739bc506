/// The progress of a gateway that leaves its cluster for good.
package enum Departure: String, DocumentWord {
    case staying
    /// It accepts no readings any more, and some are on no other gateway.
    case emptying
    /// It announces its departure.
    case leaving
    /// It is idle until it is stopped or started again.
    case left
}

/// The link to the peers, the copies of readings, and the queries of the cluster.
package struct ClusterDocument: Document {
    package struct MDNS: Document {
        package var isAnnounced = false
        package var found = 0
        package var foreign = 0
        package var passedOver = 0
        package var error: String?

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("announced", &isAnnounced)
            member("found", &found, "Announcements of this cluster")
            member("foreign", &foreign, "Those of other clusters")
            member("passed_over", &passedOver, "Those for which there was no room")
            member("error", &error)
        }
    }

    package struct MemberCounts: Document {
        package var alive = 0
        package var suspect = 0
        package var dead = 0
        package var left = 0

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("alive", &alive)
            member("suspect", &suspect)
            member("dead", &dead)
            member("left", &left)
        }
    }

    package struct UnderReplicated: Document {
        package var logs = 0
        package var readings = 0

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("logs", &logs)
            member("readings", &readings)
        }
    }

    package struct Link: Document {
        package var datagramsSent = 0
        package var datagramBytesSent = 0
        package var datagramsReceived = 0
        package var datagramBytesReceived = 0
        package var datagramsUnsent = 0
        package var datagramsOverrun = 0
        package var framesSent = 0
        package var frameBytesSent = 0
        package var framesReceived = 0
        package var frameBytesReceived = 0
        package var refused: Counts = [:]
        package var refusedCertificates: [String] = []

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("datagrams_sent", &datagramsSent)
            member("datagram_bytes_sent", &datagramBytesSent)
            member("datagrams_received", &datagramsReceived)
            member("datagram_bytes_received", &datagramBytesReceived)
            member("datagrams_unsent", &datagramsUnsent)
            member("datagrams_overrun", &datagramsOverrun)
            member("frames_sent", &framesSent)
            member("frame_bytes_sent", &frameBytesSent)
            member("frames_received", &framesReceived)
            member("frame_bytes_received", &frameBytesReceived)
            member("refused", &refused)
            member("refused_certificates", &refusedCertificates, "The last ones")
        }
    }

    package struct Queries: Document {
        package var servedPages = 0
        package var servedBytes = 0
        package var turnedAway = 0
        package var refused = 0
        package var malformed = 0
        package var askedPages = 0
        package var askedReadings = 0
        package var askedUnanswered = 0
        package var askedMalformed = 0

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("served_pages", &servedPages)
            member("served_bytes", &servedBytes)
            member("turned_away", &turnedAway)
            member("refused", &refused)
            member("malformed", &malformed)
            member("asked_pages", &askedPages)
            member("asked_readings", &askedReadings)
            member("asked_unanswered", &askedUnanswered)
            member("asked_malformed", &askedMalformed)
        }
    }

    package var address = ""
    package var isLinked = false
    package var departure = Departure.staying
    package var linkError: String?
    package var mdns: MDNS?
    package var key: KeyDocument?
    package var members = MemberCounts()
    package var copiesWanted = 0
    package var underReplicated = UnderReplicated()
    package var lackingGateways = 0
    package var link: Link?
    package var queries = Queries()
    package var ignored: Counts = [:]

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("address", &address)
        member("linked", &isLinked)
        member("departure", &departure)
        member("link_error", &linkError)
        member("mdns", &mdns, "Null if mDNS is switched off")
        member("key", &key, "Null if the cluster has no key of its own")
        member("members", &members, "The other gateways by their states")
        member("copies_wanted", &copiesWanted)
        member("under_replicated", &underReplicated)
        member("lacking_gateways", &lackingGateways, "Readings that lack copies because too few gateways are alive")
        member("link", &link, "Null while it is down")
        member("queries", &queries)
        member("ignored", &ignored, "Messages of peers")
    }
}
