import Foundation
import Model
import Testing

@Suite("Time zones")
struct TimeZoneTests {
    private func zone(_ name: String) throws -> TimeZoneRules {
        let file = try Data(contentsOf: URL(fileURLWithPath: "/usr/share/zoneinfo/\(name)"))
        return try #require(TimeZoneRules(name: name, file: Array(file)))
    }

    @Test(
        "a local time follows the rules of its zone, including summer time and years beyond the zone file",
        arguments: [
            ("Europe/Berlin", "2026-07-01T12:00:00", "2026-07-01T10:00:00.000Z"),
            ("Europe/Berlin", "2026-12-01T12:00:00", "2026-12-01T11:00:00.000Z"),
            ("Europe/Berlin", "2093-07-01T12:00:00", "2093-07-01T10:00:00.000Z"),
            // The hour that occurs twice, and the hour that is skipped.
            ("Europe/Berlin", "2026-10-25T02:30:00", "2026-10-25T00:30:00.000Z"),
            ("Europe/Berlin", "2026-03-29T02:30:00", "2026-03-29T01:30:00.000Z"),
            ("Europe/Berlin", "2026-07-01T12:00:00Z", "2026-07-01T12:00:00.000Z"),
            ("Australia/Sydney", "2045-01-15T12:00:00", "2045-01-15T01:00:00.000Z"),
            ("Asia/Kolkata", "2026-01-01T05:30:00", "2026-01-01T00:00:00.000Z"),
            ("America/St_Johns", "2026-07-01T09:30:00", "2026-07-01T12:00:00.000Z"),
            ("Etc/UTC", "2026-07-01T12:00:00", "2026-07-01T12:00:00.000Z"),
        ])
    func localTime(name: String, text: String, expected: String) throws {
        #expect(UnixTime(iso8601: text, zone: try zone(name))?.iso8601 == expected)
    }

    @Test(
        "offsets agree with Foundation for every hour of fifty years",
        arguments: ["Europe/Berlin", "America/New_York", "Australia/Lord_Howe"])
    func foundation(name: String) throws {
        let own = try zone(name)
        let other = try #require(TimeZone(identifier: name))
        for hour in stride(from: 0, to: 50 * 8766, by: 1) {
            let time = Int64(hour) * 3600 + 1_000_000_000
            let expected = other.secondsFromGMT(for: Date(timeIntervalSince1970: Double(time)))
            guard own.offset(at: time) == expected else {
                Issue.record("\(name) at \(time): \(own.offset(at: time)), not \(expected)")
                return
            }
        }
    }

    @Test("bytes that are not a zone file are rejected, and damaged files do not trap")
    func damaged() throws {
        let file = try Array(Data(contentsOf: URL(fileURLWithPath: "/usr/share/zoneinfo/Europe/Berlin")))
        #expect(TimeZoneRules(name: "", file: []) == nil && TimeZoneRules(name: "", file: Array("TZif".utf8)) == nil)
        var random = SystemRandomNumberGenerator()
        for _ in 0..<2000 {
            var bytes = Array(file.prefix(Int.random(in: 0...file.count, using: &random)))
            for _ in 0..<3 where !bytes.isEmpty {
                bytes[Int.random(in: bytes.indices, using: &random)] = .random(in: 0...255)
            }
            _ = TimeZoneRules(name: "", file: bytes)?.unixTime(local: 1_800_000_000)
        }
    }
}
