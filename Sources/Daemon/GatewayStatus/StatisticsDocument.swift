package import Model

/// `statistics` in `/v1/ring`.
package struct StatisticsDocument: Sendable {
    package var series = 0
    /// On the disk, without the overhead of SQLite.
    package var bytes = 0
    package var oldest: UnixTime?
    /// Readings of the ring that are not summarized yet.
    package var backlog: UInt64 = 0
    /// Since the start, as are the written bytes.
    package var missed: UInt64 = 0
    package var writtenBytes = 0

    package init() {}

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("series", series)
            json.member("bytes", bytes)
            json.member("oldest_t", oldest?.rawValue)
            json.member("backlog", backlog)
            json.member("missed", missed)
            json.member("written_bytes", writtenBytes)
        }
    }
}
