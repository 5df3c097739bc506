import Model
import Testing

@testable import SupervisionCore

/// The parts of `crashes.json`.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct CrashGoldenTests {
    @Test func `the history of the process`() {
        let text = """
            {"crashes":9,"power_cuts":8,"boot":"3 4","recent_crashes":7,"crashes_in_row":6,"doublings":1,\
            "retrying":true}
            """
        let history = ProcessHistory(JSONValue(Array(text.utf8)) ?? .null)
        #expect([history.crashes, history.powerCuts] == [9, 8])
        var json = JSONWriter()
        json.object { history.write(to: &$0) }
        #expect(String(decoding: json.bytes, as: UTF8.self) == text)
    }

    @Test func `a suspect message`() throws {
        let text = #"{"fingerprint":"ab","gateway":"north","topic":"a","crashes":2,"t":1000}"#
        let entry = SuspectMessages.Entry(
            fingerprint: 0xAB, gateway: "north", topic: "a", crashes: 2, time: UnixTime(1000))
        var json = JSONWriter()
        entry.write(to: &json)
        #expect(String(decoding: json.bytes, as: UTF8.self) == text)
        #expect(SuspectMessages.Entry(JSONValue(json.bytes) ?? .null) == entry)
        #expect(entry.key == "ab/e115b719d2d6304")
    }
}
