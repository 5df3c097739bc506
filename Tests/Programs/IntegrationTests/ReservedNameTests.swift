import APIDocuments
import Model
import TestKit
import Testing

@Suite struct ReservedNameTests {
    @Test func `senders with reserved names are rejected and counted, and invent no alarm`() async throws {
        let elements = [
            device("({device})", "mqtt", "topic = 'tele/{device}/SENSOR'", "decoder = 'json'"),
            device(
                "{device}s)", "exec", "command = ['echo', '{\"model\":\"(alarm\",\"frost\":true}']",
                "decoder = 'rtl_433'", "interval = '1 h'"),
            "[[derived]]\nname = 'total'\nfunction = 'sum'\nseries = ['a/value', 'b/value']\n",
        ]
        try await Site.run(elements.joined()) { site in
            try #require(await site.gateway?.waitForLog(containing: "tele/+/SENSOR") == true)
            try await site.publish("tele/alarms/SENSOR", #"{"frost: shed/temperature":true}"#)
            let names = ["(alarms)", "(unrouted)", "(unattributed)", "(others)", "derived"]
            for name in names { try await site.publish("load/\(name)", "1") }
            try await until("all messages are counted") { try await site.status().ledger.received >= names.count + 2 }
            #expect(try await site.status().ledger.rejected == ["bad-name": names.count + 2])
            #expect(try await site.document("/v1/status")["alarms"]?.elements.isEmpty == true)
        }
    }
}
