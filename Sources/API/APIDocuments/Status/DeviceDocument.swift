package import Model

/// An element of `/v1/devices`.
@dynamicMemberLookup
package struct DeviceDocument: Document {
    package var id = ""
    package var driver = ""
    package var state = ""
    package var restarts = 0
    package var lastReading: UnixTime?
    package var series = 0
    package var counts = ReadingCountsDocument()
    package var takenBy: String?
    package var lastError: String?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("id", &id)
        member("driver", &driver)
        member("state", &state)
        member("restarts", &restarts)
        member("last_t", &lastReading)
        member("series", &series)
        counts.declare(&member)
        member("taken_by", &takenBy, "The other gateway that processes its messages")
        member("last_error", &lastError)
    }

    package subscript<Count>(dynamicMember path: KeyPath<ReadingCountsDocument, Count>) -> Count {
        counts[keyPath: path]
    }
}
