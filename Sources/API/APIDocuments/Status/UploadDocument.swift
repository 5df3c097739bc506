package import Model

/// An element of `/v1/uploads`.
@dynamicMemberLookup
package struct UploadDocument: Document {
    package struct RelayedLog: Document {
        package var node = ""
        package var gateway = ""
        package var log = ""
        package var pending = 0

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("node", &node)
            member("gateway", &gateway)
            member("log", &log)
            member("pending", &pending)
        }
    }

    package struct RefusedSeries: Document {
        package var device: String?
        package var metric: String?
        package var count = 0
        package var first = UnixTime(0)
        package var last = UnixTime(0)
        package var reason = ""

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("device", &device, "Null for several series")
            member("metric", &metric)
            member("count", &count)
            member("first_t", &first)
            member("last_t", &last)
            member("reason", &reason)
        }
    }

    package struct RefusedReading: Document {
        package var log = ""
        package var offset = 0
        package var reason = ""

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("log", &log)
            member("offset", &offset)
            member("reason", &reason)
        }
    }

    package var name = ""
    package var state = ""
    package var isRequired = false
    package var counts = UploadCountsDocument()
    package var fresh = 0
    package var backFill = 0
    package var freshLag: Double?
    package var inFlight = 0
    package var requestLimit = 0
    package var failures = 0
    package var lastError: String?
    package var retryIn: Double?
    package var reason: String?
    package var relayed: [RelayedLog] = []
    package var relayedBy: [RelayedLog] = []
    package var bytes: Int?
    package var bytesPerMonth: Int?
    package var bytesThisMonth: Int?
    package var resent = 0
    package var resend: ResendDocument?
    package var refusals: [RefusedSeries] = []
    package var refusedReadings: [RefusedReading] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("name", &name)
        member("state", &state, "ok, down or probing")
        member("required", &isRequired)
        counts.declare(&member)
        member("fresh", &fresh)
        member("back_fill", &backFill)
        member("fresh_lag_s", &freshLag)
        member("in_flight", &inFlight)
        member("request_limit", &requestLimit, "The most readings in the next request")
        member("failures", &failures)
        member("last_error", &lastError)
        member("retry_in_s", &retryIn)
        member("reason", &reason, "Why pending readings are not sent")
        member("relayed", &relayed, "Logs of other gateways that this one uploads")
        member("relayed_by", &relayedBy, "Logs of this gateway that others upload")
        member("bytes", &bytes, "On the network since the start, if the sink counts them")
        member("bytes_per_month", &bytesPerMonth)
        member("bytes_this_month", &bytesThisMonth, "Only with a monthly_budget")
        member("resent", &resent)
        member("resend", &resend, "The last order to send readings again")
        member("refusals", &refusals, "Refused readings that wait for a person")
        member("refused_readings", &refusedReadings)
    }

    package subscript<Count>(dynamicMember path: KeyPath<UploadCountsDocument, Count>) -> Count {
        counts[keyPath: path]
    }
}

/// The progress of an order to send readings again.
package struct ResendDocument: Document {
    package enum State: String, DocumentWord {
        case running, done, failed
    }

    package var state = State.running
    package var sent = 0
    package var refused = 0
    package var missing = 0
    package var reason: String?
    package var obstacle: String?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member.required("state", &state)
        member("sent", &sent)
        member("refused", &refused)
        member("missing", &missing, "Refused readings that are no longer in the ring")
        member("reason", &reason, "Why it has failed, or why the last reading was refused")
        member("last_error", &obstacle, "Why the last attempt has failed, while it is repeated")
    }
}
