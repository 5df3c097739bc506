import Model
import Testing

@testable import Duties
@testable import SiteVersions

/// Reports of duties and versions of the site file.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct SiteGoldenTests {
    private let old = SiteVersion.Key(number: 1, id: 0xA1)
    private let new = SiteVersion.Key(number: 300, id: 0xB2)

    @Test func `a report of duties, and one of e7e6341 without a handicap`() throws {
        let report = DutyReport(
            run: 7, sequence: 300, address: AddressState(isReady: true),
            offers: [DutyID(4): .init(isAble: false), DutyID(5): .init(term: 6)], handicap: [.oldSiteFile, .noTime])
        let bytes = golden(report.encoded, "0700000000000000ac0202020400000000000000000005000000000000000101060a")
        #expect(try DutyReport(encoded: bytes).encoded == bytes)
        let earlier = try DutyReport(encoded: bytes.dropLast())
        #expect(earlier.offers == report.offers)
        #expect(earlier.handicap.isEmpty)
    }

    @Test func `a version`() throws {
        let header = SiteVersion.Header(key: new, author: "north", time: UnixTime(1000), predecessors: [3, 4])
        let version = SiteVersion(header, text: [5, 6], files: ["a": [7], "b": [8, 9]])
        golden(
            version.encoded,
            """
            01ac02b200000000000000056e6f727468d00f0203000000000000000400000000000000020506020161010701620208\
            09e5a90874da41cf9e
            """)
        #expect(try SiteVersion(encoded: version.encoded) == version)
        #expect(SiteVersion.Key(number: 1, id: 0x204A_C106_D7A4_9289).description == "1-204a")
    }

    @Test func `the status of versions`() throws {
        let status = VersionStatus(stored: [new, old], applied: old, fault: "bad")
        golden(status.encoded, "02ac02b20000000000000001a1000000000000000101a1000000000000000103626164")
        #expect(try VersionStatus(encoded: status.encoded) == status)
    }

    @Test func `a trial in each stage`() throws {
        var trial = VersionTrial()
        func check(_ hex: String) throws { #expect(try VersionTrial(encoded: golden(trial.encoded, hex)) == trial) }
        trial.watch(new, inUse: old)
        trial.hold(SiteVersion.Key(number: 301, id: 0xC3), inUse: new)
        try check(
            """
            0101ad02c30000000000000001ac02b2000000000000000001ac02b20000000000000001a10000000000000007776174\
            6368656400
            """)
        _ = trial.advance(inUse: trial.held.last, for: .zero, setup: .failed("bad"))
        for _ in 0..<3 { _ = trial.crashed() }
        try check(
            """
            010001ac02b20000000000000001ad02c3000000000000000362616401ac02b20000000000000001a100000000000000\
            0973757370656e64656403
            """)
        _ = trial.advance(inUse: old, for: .seconds(3600), setup: .settled)
        try check(
            """
            010001ac02b20000000000000001ad02c3000000000000000362616401ac02b20000000000000001a100000000000000\
            077265747269656403
            """)
        _ = trial.crashed()
        try check(
            """
            010001ac02b20000000000000001ad02c3000000000000000362616401ac02b20000000000000001a100000000000000\
            077265667573656403
            """)
    }
}

/// Expects that `bytes` equal `hex`, and returns them for decoding.
@discardableResult
private func golden(_ bytes: [UInt8], _ hex: String, at place: SourceLocation = #_sourceLocation) -> [UInt8] {
    #expect(bytes.hexText == hex, sourceLocation: place)
    return bytes
}
