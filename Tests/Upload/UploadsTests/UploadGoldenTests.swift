import Model
import Testing

@testable import Uploads

/// The stored totals, refusals and history of uploads.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct UploadGoldenTests {
    @Test func `totals`() throws {
        var counts = UploadCounts()
        counts.uploaded = 300
        counts.refused = 2
        counts.damaged = 3
        counts.addEvicted(4, reason: "r")
        golden(counts.encodedCounts, "01ac02020301017204")
        #expect(try TotalsCodec.decode(counts.encodedCounts).encodedCounts == counts.encodedCounts)
    }

    @Test func `refusals`() throws {
        var journal = RefusalJournal()
        let series = Series(device: DeviceID("d"), metric: "m", unit: "u")
        for time in [UnixTime(1000), UnixTime(2000)] {
            journal.add(RefusalSubject(series: series, time: time), reason: "r")
        }
        var resolution = RefusalResolution([])
        resolution.delivered = 300
        journal.resolve(resolution)
        let records = [
            golden(journal.records[0], "ac02"), golden(journal.records[1], "0100010164016d017502d00fa01f0172"),
        ]
        #expect(try RefusalJournal(records: records) == journal)
    }

    @Test func `the history`() throws {
        var filter = SeriesFilter(only: [Glob("a")], except: [Glob("b")])
        let former = UploadHistory.Former(selection: UploadSelection(filter: filter), until: UnixTime(1000))
        filter.windows = ["w"]
        let selection = UploadSelection(filter: filter, windowLength: .seconds(300), aggregates: ["max"])
        var upload = UploadHistory.Upload(name: "n", target: 7, selection: selection)
        upload.former = [former]
        upload.needsResend = true
        var history = UploadHistory()
        history.update([upload], at: UnixTime(2000))
        golden(history.encoded, "0101016e070000000000000001016101016201017701036d6178ac0201010161010162000000d00f01")
        #expect(try UploadHistory(encoded: history.encoded) == history)
    }
}

/// Expects that `bytes` equal `hex`, and returns them for decoding.
@discardableResult
private func golden(_ bytes: [UInt8], _ hex: String, at place: SourceLocation = #_sourceLocation) -> [UInt8] {
    #expect(bytes.hexText == hex, sourceLocation: place)
    return bytes
}
