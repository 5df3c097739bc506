package import Model

/// The messages that a broker numbers in one sequence. They have one topic.
package struct StampEpoch: Hashable, Sendable {
    let run: UInt64
    let birth: UInt64

    package func _rawHashValue(seed: Int) -> Int { (run ^ birth).tableHash(seed: seed) }
}

/// The messages of one epoch, and so of one topic, on one route.
package struct StampStream: Hashable, Comparable, Sendable {
    package let run: UInt64
    package let route: UInt32
    package let birth: UInt64

    package init(run: UInt64, route: UInt32, birth: UInt64) {
        self.run = run
        self.route = route
        self.birth = birth
    }

    package var epoch: StampEpoch { StampEpoch(run: run, birth: birth) }

    /// Half of a route's id is enough, as only the routes of one topic must differ.
    package static func route(of id: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: id ^ id >> 32) }

    package func _rawHashValue(seed: Int) -> Int { (run ^ birth ^ UInt64(route) << 32).tableHash(seed: seed) }

    package static func < (left: StampStream, right: StampStream) -> Bool {
        (left.run, left.route, left.birth) < (right.run, right.route, right.birth)
    }
}

/// Identifies one stamped message on one route.
package struct StampMark: Hashable, Sendable {
    package let stream: StampStream
    package let number: UInt64
    /// Of the message's time, since 1970. It only decides what is forgotten first.
    package let hour: UInt32

    package init(_ stream: StampStream, number: UInt64, hour: UInt32) {
        self.stream = stream
        self.number = number
        self.hour = hour
    }

    var range: Range<Offset> { Offset(number)..<Offset(number + 1) }
}

/// A set of stamped messages, as ranges of numbers. Live messages overtake queued ones, so a highest number would not
/// do.
///
/// Sets are merged by union, in any order and any number of times. To forget a part causes duplicates at worst.
package struct StampSet: Hashable, Sendable {
    package internal(set) var parts: [StampStream: Part] = [:]

    /// The year 2209.
    static let lastHour: UInt32 = 1 << 21 - 1

    package init() {}

    /// Makes room for so many streams.
    package init(capacity: Int) { parts.reserveCapacity(capacity) }

    package init(_ marks: some Sequence<StampMark>) {
        for mark in marks { insert(mark) }
    }

    package static func hour(of time: UnixTime) -> UInt32 {
        min(UInt32(clamping: time.rawValue / 3_600_000), lastHour)
    }

    package var isEmpty: Bool { parts.isEmpty }

    package subscript(stream: StampStream) -> OffsetRanges { parts[stream]?.numbers ?? OffsetRanges() }

    package func contains(_ mark: StampMark) -> Bool {
        parts[mark.stream]?.contains(Offset(mark.number)) ?? false
    }

    /// Returns by how many its ranges have grown: -1, 0 or 1.
    @discardableResult
    package mutating func insert(_ mark: StampMark) -> Int {
        parts[mark.stream, default: Part()].insert(mark.range, hour: mark.hour)
    }

    package mutating func insert(_ numbers: Range<UInt64>, of stream: StampStream) {
        parts[stream, default: Part()].insert(Offset(numbers.lowerBound)..<Offset(numbers.upperBound), hour: 0)
    }

    /// The part that belongs to these streams.
    package func filter(streams: [StampStream]) -> StampSet {
        streams.reduce(into: StampSet()) { $0.parts[$1] = parts[$1] }
    }

    package mutating func formUnion(_ other: StampSet) {
        parts.merge(other.parts) { own, other in
            var union = own
            union.formUnion(other)
            return union
        }
    }

    /// Takes the time of this set's size, however large `other` is. So does ``intersection(_:)``.
    package func subtracting(_ other: StampSet) -> StampSet {
        parts.reduce(into: StampSet()) { $0.parts[$1.key] = $1.value.subtracting(other.parts[$1.key] ?? Part()) }
    }

    package func intersection(_ other: StampSet) -> StampSet { mapNumbers { $1.intersection(other[$0]) } }

    /// Leaves out the streams for which `transform` returns no numbers.
    package func mapNumbers(_ transform: (StampStream, OffsetRanges) -> OffsetRanges) -> StampSet {
        parts.reduce(into: StampSet()) { result, entry in
            let numbers = transform(entry.key, entry.value.numbers)
            if !numbers.isEmpty { result.parts[entry.key] = Part(numbers: numbers, hour: entry.value.hour) }
        }
    }

    // MARK: Forgetting

    /// The streams in the order in which they may be forgotten: those that are silent for longest, and of these the
    /// shortest.
    package var streamsByAge: [(stream: StampStream, hour: UInt32)] {
        parts.sorted {
            ($0.value.hour, $0.value.numbers.readings, $0.key) < ($1.value.hour, $1.value.numbers.readings, $1.key)
        }
        .map { ($0.key, $0.value.hour) }
    }

    package mutating func forget(_ streams: some Sequence<StampStream>) {
        for stream in streams { parts[stream] = nil }
    }

    /// Each lost message divides a range. This forgets the shortest ranges of a stream that has too many.
    package mutating func limitRanges(of stream: StampStream) {
        guard let part = parts[stream], part.rangeCount > 256 else { return }
        parts[stream] = Part(numbers: part.numbers.bounded(to: 128), hour: part.hour)
    }
}

/// The stamps of the messages that an entry of the ring is made of.
package struct EntryStamps: Hashable, Sendable {
    /// Its first name in the configuration, which stays when it is renamed.
    package let broker: String
    package let marks: [StampMark]

    /// With these limits, the stamps fit into a block beside the largest entry.
    package static let markLimit = 8
    package static let brokerBytes = DeliveryMark.sessionBytes

    package init(_ marks: [StampMark], broker: String) {
        self.marks = marks
        self.broker = broker
    }
}

/// What a ring must learn about a broker, besides the stamps of its own entries. A record is `nil` if it is as before.
package struct StampUpdate: Sendable {
    /// Stored by other gateways.
    package var merged = StampSet()
    package var forgotten: [StampStream] = []
    /// A small record, from which the next process knows which numbers it must have.
    package var subscription: [UInt8]?
    /// A small record of the session, and of recent losses.
    package var losses: [UInt8]?
    /// Small records of the present and former routes.
    package var routes: [[UInt8]]?
    /// `true` if a crash before the next commit would hide a loss.
    package var isUrgent = false

    package static let routePageLimit = 8

    package init() {}

    package var isEmpty: Bool {
        merged.isEmpty && forgotten.isEmpty && subscription == nil && losses == nil && routes == nil
    }
}
