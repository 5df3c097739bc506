/// Another gateway as this one sees it.
package enum PeerState: String, DocumentWord {
    case alive, suspect, dead, left
}

/// An element of `/v1/peers`.
package struct PeerDocument: Document {
    package var name = ""
    package var node = ""
    package var address = ""
    package var state = PeerState.dead
    package var since = 0
    package var incarnation = 0
    package var start = ""
    package var protocolVersion = ""
    package var isDurable: Bool?
    package var pending: Int?
    package var held: Int?
    package var underReplicated: Int?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("name", &name)
        member("node", &node)
        member("address", &address)
        member.required("state", &state)
        member("since_s", &since, "The time in that state")
        member("incarnation", &incarnation)
        member("start", &start, "Identifies one run of its process")
        member("protocol", &protocolVersion)
        member.ifPresent("durable", &isDurable, "Like the next three, missing until the peer has reported it")
        member.ifPresent("pending", &pending)
        member.ifPresent("held", &held)
        member.ifPresent("under_replicated", &underReplicated)
    }
}

/// An element of `/v1/gateways`.
package struct GatewayDocument: Document {
    package var name = ""
    package var isSelf = false
    package var state = PeerState.dead
    package var host: String?
    package var publicURL: String?
    package var hasAnswered = false
    package var webPort: Int?
    package var days = RingDaysDocument()
    package var localEntries: [LocalEntryDocument]?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("name", &name)
        member("is_self", &isSelf)
        member("state", &state)
        member("host", &host)
        member("public_url", &publicURL)
        member("answered", &hasAnswered)
        member("web_port", &webPort, "That of covey web")
        days.declare(&member)
        member.ifPresent(
            "local_entries", &localEntries, "In a site, the entries of its covey.toml that the site file lacks")
    }
}

/// An entry that is in one gateway's `covey.toml`, and not in the site file.
package struct LocalEntryDocument: Document {
    package var section: String = ""
    package var name: String = ""
    package var staysBecause: String?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("section", &section, "Such as device or alarm")
        member("name", &name)
        member.ifPresent("stays_because", &staysBecause, "Why covey site move would leave it there")
    }
}

/// Estimates at the present rate of readings; `nil` while they are unknown.
package struct RingDaysDocument: Document {
    package var history: Double?
    package var capacity: Double?
    package var outage: Double?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("history_days", &history, "The age of the oldest reading")
        member("capacity_days", &capacity, "The history of the full ring")
        member("outage_days", &outage, "For how much longer uploads may fail before a reading is lost")
    }
}
