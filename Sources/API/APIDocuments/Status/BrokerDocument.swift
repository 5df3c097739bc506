/// A gateway's link to a broker.
package struct BrokerDocument: Document {
    package struct RefusedFilter: Document {
        package var filter = ""
        package var reason = ""

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("filter", &filter)
            member("reason", &reason)
        }
    }

    package struct Stamps: Document {
        package var state = ""
        package var waitingFor: [String] = []
        package var missing = 0

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("state", &state, "unknown, used, absent, unverified or waiting")
            member("waiting_for", &waitingFor, "The gateways that cannot use stamps")
            member("missing", &missing)
        }
    }

    package struct Sharing: Document {
        package var state = ""
        package var others: [String] = []
        package var warnings: [String] = []
        package var waiting = 0
        package var stoodBy = 0
        package var confirmed = 0
        package var takenOver = 0
        package var rescued = 0
        package var dropped = 0
        package var known = 0
        package var malformed = 0

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member(
                "state", &state,
                "away: not connected; listens: peers process all messages; waits: for peers or their handover; alone: it processes all; shares: it processes its share"
            )
            member("others", &others, "The gateways that share the messages now")
            member("warnings", &warnings)
            member("waiting", &waiting)
            member("stood_by", &stoodBy)
            member("confirmed", &confirmed)
            member("taken_over", &takenOver)
            member("rescued", &rescued)
            member("dropped", &dropped)
            member("known", &known)
            member("malformed", &malformed)
        }
    }

    package var name = ""
    package var state = ""
    package var error: String?
    package var received = 0
    package var batches = 0
    package var connects = 0
    package var failures = 0
    package var sessionsForgotten = 0
    package var possibleDuplicates = 0
    package var silence: Int?
    package var sessionExpiry: Int?
    package var refused: [RefusedFilter] = []
    package var stamps: Stamps?
    package var shared: Sharing?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("name", &name)
        member("state", &state)
        member("error", &error, "The latest error, even if the connection has recovered since")
        member("received", &received)
        member("batches", &batches)
        member("connects", &connects)
        member("failures", &failures)
        member("sessions_forgotten", &sessionsForgotten)
        member(
            "possible_duplicates", &possibleDuplicates, "Messages that were stored although they may be redeliveries")
        member("silent_s", &silence, "Set after silent_alarm")
        member("session_expiry_s", &sessionExpiry, "Set if the broker grants less than was requested")
        member("refused", &refused)
        member.ifPresent("stamps", &stamps, "Internals/Brokers.md describes them")
        member("shared", &shared, "Null if no other gateway may read the broker")
    }
}
