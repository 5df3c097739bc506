/// The answer of `/v1/join`.
package struct JoinDocument: Document {
    package struct Address: Document {
        package var address = ""
        package var gateway: String?
        package var error: String?

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("address", &address)
            member("member", &gateway, "The gateway that has answered there")
            member("error", &error)
        }
    }

    package var alive = 0
    package var linkError: String?
    package var addresses: [Address] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("alive", &alive, "The number of other gateways")
        member("link_error", &linkError)
        member("addresses", &addresses)
    }
}

/// The answer of `/v1/leave`.
package struct LeaveDocument: Document {
    package var state = Departure.staying
    package var readings = 0
    package var reason: String?
    package var notCopied = 0
    package var notUploaded: [String: Int] = [:]
    package var hasUnreadBroker = false

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member.required("state", &state)
        member("readings", &readings, "Those that are on no other gateway yet")
        member("reason", &reason, "Why it may never be able to leave")
        member("not_copied", &notCopied, "Readings that no peer has copied, if no gateway has a required upload")
        member("not_uploaded", &notUploaded, "Readings by upload, for those that are not required")
        member("broker_unread", &hasUnreadBroker, "The site's broker on this board may have further messages")
    }
}

/// The answer of `/v1/forget`.
package struct ForgottenDocument: Document {
    package var name = ""
    package var node = ""

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("forgotten", &name)
        member("node", &node)
    }
}
