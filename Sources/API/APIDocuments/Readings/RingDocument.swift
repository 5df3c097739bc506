package import Model

/// `/v1/ring` and `covey ring info`: the contents of a ring, by segments and by logs.
package struct RingDocument: Document {
    /// Those of one kind and state.
    package struct Segments: Document {
        package var kind: String?
        package var state = ""
        package var count = 0
        package var readings = 0

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("kind", &kind, "hot or cold")
            member("state", &state)
            member("count", &count)
            member("readings", &readings)
        }
    }

    package struct Log: Document {
        package var log = ""
        package var gateway = ""
        package var node = ""
        package var isOwn = false
        package var isClosed = false
        package var readings = 0
        package var end = 0
        package var oldest: UnixTime?
        package var newest: UnixTime?
        package var held: [[Int]] = []
        package var gaps: [Gap] = []

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("log", &log)
            member("gateway", &gateway)
            member("node", &node)
            member("own", &isOwn)
            member("closed", &isClosed)
            member("readings", &readings)
            member("end", &end)
            member("oldest_t", &oldest)
            member("newest_t", &newest)
            member("held", &held, "Ranges of offsets, each with its first one and its end")
            member("gaps", &gaps)
        }
    }

    package struct Gap: Document {
        package enum Reason: String, DocumentWord {
            case evicted, damaged, uploaded
        }

        package var first = 0
        package var end = 0
        package var reason = Reason.damaged

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("first", &first)
            member("end", &end)
            member.required("reason", &reason)
        }

        package var count: Int { end &- first }
    }

    package struct Index: Document {
        package var files = 0
        package var bytes = 0
        package var readings = 0
        package var writtenBytes = 0
        package var damagedFiles = 0

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("files", &files)
            member("bytes", &bytes)
            member("readings", &readings)
            member("written_bytes", &writtenBytes)
            member("damaged_files", &damagedFiles)
        }
    }

    package var gateway = ""
    package var node = ""
    package var bytes = 0
    package var segmentBytes = 0
    package var readings = 0
    package var copies = 0
    package var blocks = 0
    package var bytesPerReading: Double?
    package var oldest: UnixTime?
    package var newest: UnixTime?
    package var segments: [Segments] = []
    package var logs: [Log] = []
    package var recovery: [String] = []
    package var repair: RepairDocument?
    package var index: Index?
    package var statistics: StatisticsDocument?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("gateway", &gateway)
        member("node", &node)
        member("bytes", &bytes)
        member("segment_bytes", &segmentBytes)
        member("readings", &readings)
        member("copies", &copies)
        member("blocks", &blocks)
        member("bytes_per_reading", &bytesPerReading)
        member("oldest_t", &oldest)
        member("newest_t", &newest)
        member("segments", &segments)
        member.required("logs", &logs)
        member("recovery", &recovery, "The findings of the start")
        member("repair", &repair, "Null if none was ordered since the start")
        member("index", &index)
        member("statistics", &statistics)
    }
}

/// The progress of `covey ring repair`.
package struct RepairDocument: Document {
    package enum State: String, DocumentWord {
        case reading, waiting, done, ended
    }

    package var state = State.reading
    package var segments = 0
    package var segmentsRead = 0
    package var bytes = 0
    package var damaged = 0
    package var unanswered = 0
    package var restored = 0
    package var missing = 0
    package var reason: String?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member.required("state", &state)
        member("segments", &segments)
        member("segments_read", &segmentsRead)
        member("bytes", &bytes)
        member("damaged", &damaged)
        member("unanswered", &unanswered, "Segments that the disk could not read")
        member("restored", &restored, "Own readings that peers have restored since the order")
        member("missing", &missing, "Own readings that are damaged and not restored")
        member("reason", &reason, "Why it has ended early")
    }
}

/// The hourly statistics.
package struct StatisticsDocument: Document {
    package var series = 0
    package var bytes = 0
    package var oldest: UnixTime?
    package var backlog = 0
    package var missed = 0
    package var writtenBytes = 0

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("series", &series)
        member("bytes", &bytes, "On the disk, without the overhead of SQLite")
        member("oldest_t", &oldest)
        member("backlog", &backlog, "Readings that are not summarized yet")
        member("missed", &missed, "Readings that left the ring before that, since the start")
        member("written_bytes", &writtenBytes, "Since the start")
    }
}
