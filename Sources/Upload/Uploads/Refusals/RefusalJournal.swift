package import Model

/// The readings that one sink has refused and that a person has not dealt with, in few groups. It is enough to name
/// them, and to find them in the ring again.
///
/// A stored group has the byte 1, a flag for lateness, a flag for a series, that series, the count, two times and the
/// reason.
package struct RefusalJournal: Hashable, Sendable {
    package struct Group: Hashable, Sendable {
        /// `nil` for readings of several series.
        package fileprivate(set) var series: Series?
        package let isLate: Bool
        /// That of the last reading.
        package fileprivate(set) var reason: String
        package fileprivate(set) var count: UInt64
        package fileprivate(set) var times: ClosedRange<UnixTime>

        fileprivate func isSame(as other: Group) -> Bool {
            isLate == other.isLate && (isLate ? reason == other.reason : series == other.series)
        }

        package func includes(_ series: Series, at time: UnixTime) -> Bool {
            self.series ?? series == series && times.contains(time)
        }
    }

    /// The one that has grown last is last.
    package private(set) var groups: [Group] = []
    /// Refused readings that the sink has accepted when they were sent again.
    package private(set) var resent: UInt64 = 0

    /// Two reasons for late readings, six series, and all others.
    package static let maxGroups = 9
    private static let maxSeries = 6

    package init() {}

    package var count: UInt64 { groups.reduce(0) { $0 + $1.count } }

    package mutating func add(_ subject: RefusalSubject, reason: String) {
        let words = cut(reason, toBytes: UploadMachine.reasonBytes)
        add(
            Group(
                series: subject.series, isLate: subject.isLate, reason: words, count: 1,
                times: subject.time...subject.time))
    }

    private mutating func add(_ group: Group) {
        var new = group
        let hasRoom = groups.count { !$0.isLate && $0.series != nil } < Self.maxSeries
        if !new.isLate, !hasRoom, !groups.contains(where: new.isSame) { new.series = nil }
        let late = groups.filter(\.isLate)
        if new.isLate, late.count > 1, !late.contains(where: new.isSame) { new.reason = late[1].reason }
        if let index = groups.firstIndex(where: new.isSame) {
            let old = groups.remove(at: index)
            if old.series != new.series { new.series = nil }
            new.count += old.count
            new.times =
                min(old.times.lowerBound, new.times.lowerBound)...max(old.times.upperBound, new.times.upperBound)
        }
        groups.append(new)
    }

    /// Removes the readings of earlier groups. Those that were added since stay.
    package mutating func resolve(_ resolution: RefusalResolution) {
        resent += resolution.delivered
        for old in resolution.groups {
            guard let index = groups.firstIndex(where: old.isSame) else { continue }
            groups[index].count -= min(old.count, groups[index].count)
            if groups[index].count == 0 { groups.remove(at: index) }
        }
        for group in resolution.refusedAgain.groups { add(group) }
    }

    // MARK: Stored form

    /// One record for the count, and one for each group; ``maxGroups`` + 1 in all. An empty one is absent.
    package var records: [[UInt8]] {
        var first: [UInt8] = []
        if resent > 0 { first.append(varint: resent) }
        return [first]
            + (0..<Self.maxGroups).map { index in
                guard let group = groups.dropFirst(index).first else { return [] }
                var bytes: [UInt8] = [1, group.isLate ? 1 : 0, group.series == nil ? 0 : 1]
                if let series = group.series { bytes.append(series: series) }
                bytes.append(varint: group.count)
                bytes.append(signed: group.times.lowerBound.rawValue)
                bytes.append(signed: group.times.upperBound.rawValue)
                bytes.append(text: group.reason)
                return bytes
            }
    }

    package init(records: [[UInt8]]) throws(FormatError) {
        if let first = records.first, !first.isEmpty {
            var reader = ByteReader(first, first.indices)
            resent = min(try reader.varint(), TotalsCodec.greatest)
        }
        for bytes in records.dropFirst() where !bytes.isEmpty {
            var reader = ByteReader(bytes, bytes.indices)
            guard try reader.byte() == 1 else { throw .invalid("version") }
            let isLate = try reader.flag()
            let series = try reader.flag() ? try reader.series() : nil
            let count = try reader.varint()
            let from = try reader.signed()
            let until = try reader.signed()
            guard from <= until, count <= TotalsCodec.greatest else { throw .invalid("a group of refused readings") }
            groups.append(
                Group(
                    series: series, isLate: isLate, reason: try reader.text(limit: UploadMachine.reasonBytes, "reason"),
                    count: count, times: UnixTime(from)...UnixTime(until)))
        }
    }
}

/// What has become of some groups of a journal by the order of a person.
package struct RefusalResolution: Hashable, Sendable {
    package var groups: [RefusalJournal.Group]
    /// The number of their readings that the sink has now.
    package var delivered: UInt64 = 0
    package var refusedAgain = RefusalJournal()

    package init(_ groups: [RefusalJournal.Group]) { self.groups = groups }
}
