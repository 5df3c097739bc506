import Glibc
import LogFormat
import TestKit

/// Damage to what a gateway keeps on its disk while it is stopped.
struct RingRow: Sendable {
    /// How many of the readings of before can still be queried.
    enum Survivors: Sendable {
        case all
        case some
        case none
    }

    let input: BadInput
    let survivors: Survivors
    /// Spoils a copy of the data directory; `other` is that of another gateway.
    let damage: @Sendable (_ data: String, _ other: String) throws -> Void

    init(
        _ thing: String, says message: String?, _ counters: Counter..., keeps survivors: Survivors,
        spoil: @escaping @Sendable (_ data: String, _ other: String) throws -> Void
    ) {
        // The other files have conditions instead.
        let recovery =
            message.flatMap { thing.hasPrefix("covey.db") ? nil : [Counter("ring.recovery", .says($0))] } ?? []
        input = BadInput(
            thing: thing, message: message, counters: counters + recovery)
        self.survivors = survivors
        self.damage = spoil
    }
}

extension RingRow {
    static let rows = whole + segments + store

    private static func ring(_ data: String) -> StoredFile { StoredFile(path: data + "/ring") }
    private static func database(_ data: String) -> StoredFile { StoredFile(path: data + "/covey.db") }

    /// The ring file as a whole.
    static let whole = [
        RingRow(
            "empty", says: "was there and held nothing: it begins as a new ring", keeps: .none,
            spoil: { data, _ in try ring(data).truncate(to: 0) }),
        RingRow(
            "all zeros", says: "was there and held nothing: it begins as a new ring", keeps: .none,
            spoil: { data, _ in
                let file = ring(data)
                for segment in 0..<file.size / StoredFile.segmentBytes {
                    try file.put([UInt8](repeating: 0, count: StoredFile.segmentBytes), segment: segment)
                }
            }),
        RingRow(
            "random bytes", says: "not a ring of Covey's: segment 0 holds something else: set aside as ", keeps: .none,
            spoil: { data, _ in
                let file = ring(data)
                var random = UInt64(7)
                for segment in 0..<file.size / StoredFile.segmentBytes {
                    try file.fill(segment * StoredFile.segmentBytes..<segment * StoredFile.segmentBytes + 65_536) {
                        random = random &* 6_364_136_223_846_793_005 &+ 1
                        return UInt8(random >> 56)
                    }
                }
            }),
        RingRow(
            "cut off in the middle", says: "the ring has 9 segments and was made with 12", keeps: .some,
            spoil: { data, _ in try ring(data).truncate(to: 9 * StoredFile.segmentBytes + 5000) }),
        RingRow(
            "cut off near its beginning", says: "was cut off, and is filled up to 32 MiB with empty segments",
            keeps: .some,
            spoil: { data, _ in try ring(data).truncate(to: 3 * StoredFile.segmentBytes) }),
        RingRow(
            "a folder in its place", says: "it cannot be opened (Is a directory): set aside as ", keeps: .none,
            spoil: { data, _ in
                unlink(data + "/ring")
                mkdir(data + "/ring", 0o755)
            }),
        RingRow(
            "of a newer version", says: "the ring is in format 5, and this Covey reads up to 4", keeps: .none,
            spoil: { data, _ in try ring(data).age(segment: try ring(data).usedSegments()[0]) }),
        RingRow(
            "another gateway's", says: "is it another gateway's card?", keeps: .none,
            spoil: { data, other in
                unlink(data + "/ring")
                guard system("cp '\(other)/ring' '\(data)/ring'") == 0 else { throw ChildFailure(description: "cp") }
            }),
    ]

    /// Parts of it.
    static let segments = [
        RingRow(
            "one header copy spoiled", says: "one header copy is spoiled, the other serves", keeps: .all,
            spoil: { data, _ in
                let file = ring(data)
                try file.flip(at: file.usedSegments()[0] * StoredFile.segmentBytes + 100)
            }),
        RingRow(
            "both header copies spoiled", says: "both header copies are spoiled, its blocks were read instead",
            keeps: .all,
            spoil: { data, _ in
                let file = ring(data)
                let start = try file.usedSegments()[0] * StoredFile.segmentBytes
                try file.flip(at: start + 100)
                try file.flip(at: start + Geometry.unit + 100)
            }),
        RingRow(
            "a bit of a block flipped", says: "is damaged", Counter("ring.damaged", .atLeast(1)), keeps: .some,
            spoil: { data, _ in
                let file = ring(data)
                for segment in try file.usedSegments() {
                    try file.flip(at: segment * StoredFile.segmentBytes + Geometry.headerBytes + 300)
                }
            }),
        RingRow(
            "a segment zeroed", says: "are lost to damage", Counter("ring.damaged", .atLeast(1)), keeps: .some,
            spoil: { data, _ in
                let file = ring(data)
                let blank = [UInt8](repeating: 0, count: StoredFile.segmentBytes)
                try file.put(blank, segment: try file.usedSegments()[0])
            }),
        RingRow(
            "two segments swapped", says: "holds what was written to segment ", keeps: .all,
            spoil: { data, _ in
                let file = ring(data)
                let used = try file.usedSegments()
                let (first, second) = (try file.segment(used[0]), try file.segment(used[1]))
                try file.put(second, segment: used[0])
                try file.put(first, segment: used[1])
            }),
        RingRow(
            "a segment copied over a free one", says: "is a copy of segment ", keeps: .all,
            spoil: { data, _ in
                let file = ring(data)
                try file.put(try file.segment(try file.usedSegments()[0]), segment: 11)
            }),
        RingRow(
            "a segment of another gateway's ring", says: "belongs to another ring, left alone",
            Counter("ring.set_aside", .by(1)), keeps: .all,
            spoil: { data, other in
                let file = ring(other)
                try ring(data).put(try file.segment(try file.usedSegments()[0]), segment: 11)
            }),
    ]

    /// `covey.db`.
    static let store = [
        RingRow(
            "covey.db: random bytes", says: "covey.db is damaged; its copy is intact", keeps: .all,
            spoil: { data, _ in
                var random = UInt64(7)
                try database(data).fill(0..<8192) {
                    random = random &* 6_364_136_223_846_793_005 &+ 1
                    return UInt8(random >> 56)
                }
            }),
        RingRow(
            "covey.db: cut off", says: "covey.db is damaged; its copy is intact", keeps: .all,
            spoil: { data, _ in try database(data).truncate(to: database(data).size / 2) }),
        RingRow(
            "covey.db: a folder in its place",
            says: "covey.db is damaged; its copy is intact", keeps: .all,
            spoil: { data, _ in
                unlink(data + "/covey.db")
                mkdir(data + "/covey.db", 0o755)
            }),
        RingRow(
            "covey.db: not there", says: "covey.db is missing; its copy is intact", keeps: .all,
            spoil: { data, _ in _ = unlink(data + "/covey.db") }),
    ]
}
