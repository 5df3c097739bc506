import APIDocuments
import Console
import Glibc
import Model
import Testing

@testable import covey

/// No line is wider than the terminal, whatever a daemon sends. The C library measures the width.
@Suite struct WidthTests {
    /// Swift does not import this function of the C library.
    private static let wcwidth = unsafeBitCast(dlsym(nil, "wcwidth"), to: (@convention(c) (CInt) -> CInt).self)
    private static let now = UnixTime(1_763_700_000_000)

    init() {
        setlocale(LC_CTYPE, "C.UTF-8")
    }

    @Test(arguments: 0..<12)
    func `no table and no status is too wide or contains control sequences`(seed: UInt64) throws {
        var document = RandomDocument(random: SplitMix(state: seed))
        for _ in 0..<5 {
            let terminal = Terminal(width: Int.random(in: 40...200, using: &document.random), hasColour: false)
            var table = ReadingTable(terminal, now: Self.now)
            var lines = StatusText.lines(try document.make(), terminal, now: Self.now)
            let brief = StatusText.lines(try document.make(), terminal, now: Self.now, isBrief: true)
            #expect(brief.count < 24)
            lines += brief
            lines += RingText.lines(try document.make(), terminal, now: Self.now)
            lines += ListText.devices(try document.make(), now: Self.now).lines(terminal)
            lines += ListText.uploads(try document.make(), isDetailed: true).lines(terminal)
            lines += ListText.peers(try document.make()).lines(terminal)
            lines += ListText.latest(document.readings(), now: Self.now).lines(terminal)
            for _ in 0..<3 { lines += table.lines(document.readings().compactMap(ReadingRow.init)) }
            for line in lines { check(line, terminal.width, seed) }
        }
    }

    @Test func `rows whose names differ only at their ends stay different at 80 columns`() {
        let readings = ["a", "b"].flatMap { device in
            (0..<3).compactMap { channel in
                JSONValue(
                    #"""
                    {"device":"shellypro4pm-greenhouse-a8032ab1234\#(device)","t":1763700000000,"value":1234.5,
                    "metric":"switch:0.returned_energy.by_minute.\#(channel)","unit":"mWh","quality":"good"}
                    """#.utf8)
            }
        }
        let lines = ListText.latest(readings, now: Self.now).lines(Terminal(width: 80, hasColour: false))
        #expect(Set(lines).count == 7, "\(lines.joined(separator: "\n"))")
        for line in lines { check(line, 80, 0) }
    }

    @Test(arguments: 0..<200)
    func `text is never measured narrower than it is`(seed: UInt64) {
        var document = RandomDocument(random: SplitMix(state: seed))
        let text = printable(document.text())
        #expect(columns(text) >= width(text) ?? .max, "\(text.debugDescription)")
        for most in [1, 2, 7, 40] {
            #expect(width(cut(text, to: most)) ?? .max <= most, "\(text.debugDescription)")
            for line in wrapped(text, to: max(most, 2)) { #expect(width(line) ?? .max <= max(most, 2)) }
        }
    }

    @Test func `80 columns have room for five-digit counts and usual names`() throws {
        let device =
            #"[{"id":"greenhouse-a-soil-moisture-bed-14","driver":"simulated","state":"quarantined","last_t":0,"stored":99999,"rejected":{"malformed":12345},"dropped":{"quota":54321}}]"#
        let lines = ListText.devices(try [DeviceDocument](parsing: device.utf8), now: Self.now)
            .lines(Terminal(width: 80, hasColour: false))
        // The date is local, and `swift test` runs in the machine's time zone.
        var epoch: time_t = 0
        let date = localtime(&epoch).pointee.tm_year == 70 ? "1970-01-01" : "1969-12-31"
        for word in ["greenhouse-a-so…", "quarantined", date, "99999", "12345", "54321"] {
            #expect(lines[1].contains(word), "\(lines)")
        }
    }

    @Test func `counts without enough room are shortened and never rounded up`() {
        let counts: [(Int, String)] = [
            (9999, "9999"), (10_000, "10k"), (12_399, "12.3k"), (999_999, "999k"), (1_250_000, "1.25M"),
            (-45_678, "-45.6k"), (.max, "9.22E"), (.min, "-9.22E"),
        ]
        for (count, text) in counts { #expect(Cell.short(count) == text) }
    }

    @Test func `coloured lines are as wide as plain ones`() throws {
        var document = RandomDocument(random: SplitMix(state: 5))
        let status = try document.make(StatusDocument.self)
        let plain = StatusText.lines(status, Terminal(width: 80, hasColour: false), now: Self.now)
        let coloured = StatusText.lines(status, Terminal(width: 80, hasColour: true), now: Self.now)
        #expect(coloured != plain)
        #expect(coloured.map { $0.replacing(/\u{1B}\[\d*m/.matchingSemantics(.unicodeScalar), with: "") } == plain)
    }

    private func check(_ line: String, _ most: Int, _ seed: UInt64) {
        guard let width = width(line) else {
            Issue.record("seed \(seed): unprintable characters in \(line.debugDescription)")
            return
        }
        #expect(width <= most, "seed \(seed): \(line.debugDescription)")
    }

    /// The width according to the C library; `nil` if the text has unprintable characters.
    private func width(_ text: String) -> Int? {
        let widths = text.unicodeScalars.map { Self.wcwidth(CInt(bitPattern: $0.value)) }
        return widths.contains { $0 < 0 } ? nil : widths.reduce(0) { $0 + Int($1) }
    }
}
