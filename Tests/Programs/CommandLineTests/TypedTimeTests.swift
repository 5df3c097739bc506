import Console
import Model
import Testing

/// `--since` and `--until` as people type them.
@Suite struct TypedTimeTests {
    @Test(arguments: [
        ("5:50", "2026-03-31 05:50:00"), ("13:00", "2026-03-30 13:00:00"), ("Yesterday", "2026-03-30 00:00:00"),
        ("yesterday 14:00", "2026-03-30 14:00:00"), ("Today 6:30", "2026-03-31 06:30:00"),
        ("last month", "2026-02-01 00:00:00"), ("this year", "2026-01-01 00:00:00"), ("2025-11", "2025-11-01 00:00:00"),
        ("1 month", "2026-02-28 12:00:00"), ("2 Years ago", "2024-03-31 12:00:00"), ("2 Hours", "2026-03-31 10:00:00"),
        ("26.12.2025", "2025-12-26 00:00:00"), ("1.2.2026 7:05", "2026-02-01 07:05:00"),
        ("2026/1/5", "2026-01-05 00:00:00"), ("2026-01-05 7:05", "2026-01-05 07:05:00"),
        ("tuesday", "2026-03-31 00:00:00"), ("Tuesday 22:00", "2026-03-24 22:00:00"), ("fri", "2026-03-27 00:00:00"),
    ])
    func `a time has one meaning`(text: String, meaning: String) throws {
        let now = try UnixTime.moment("2026-03-31T12:00", now: UnixTime(0))
        #expect(LocalTime(try UnixTime.moment(text, now: now)).full == meaning)
    }

    @Test(arguments: ["01/02/2026", "1.2.26", "1M", "30.2.2026", "yesterday 14", "today 25:00", "202610250230"])
    func `an ambiguous or impossible time is refused`(text: String) {
        #expect(throws: Failure.self) { try UnixTime.moment(text, now: UnixTime(1_774_958_400_000)) }
    }

    @Test func `one day for both ends is explained`() async throws {
        let outcome = try await Child.run(["query", "--since", "2025-12-31", "--until", "2025-12-31"])
        #expect(outcome.code == 2 && outcome.errors.contains("for that whole day write --until 2026-01-01"))
    }
}
