import APIDocuments
import Foundation
import TestKit
import Testing

/// Each case runs with the real program and a real broker.
@Suite("Reported messages")
struct FieldCaseTests {
    @Test("Every message gives the readings that its sender meant", arguments: FieldCase.all)
    func messages(field: FieldCase) async throws {
        let site = try await Site(more: field.devices)
        try await site.start()
        for message in field.messages {
            let publisher = CountingPublisher(port: site.broker.port, clientID: "device")
            try await publisher.publish(count: 1, retain: message.isRetained) { _ in
                (message.topic, Array(message.payload.utf8))
            }
        }
        let readings = try await site.readings()
        #expect(readings == field.readings, "\(site.gateway?.log.suffix(8) ?? [])")
        let log = site.gateway?.log ?? []
        for text in field.says {
            #expect(log.contains { $0.contains(text) }, "the log does not say \(text): \(log.suffix(8))")
        }
        #expect(try await site.status().ledger.rejected.values.reduce(0, +) == field.rejected)
        await site.end()
    }
}

extension Site {
    /// The stored readings as `device/metric value unit`. Publishes a last message to wait for, which is left out.
    func readings() async throws -> [String] { try await rows().map(\.text) }

    /// Returns the rows of ``readings()`` in the order in which they were stored.
    func rows() async throws -> [StoredRow] {
        let publisher = CountingPublisher(port: broker.port, clientID: "last")
        try await publisher.publish(count: 1) { _ in ("load/last", Array("1".utf8)) }
        while true {
            let answer = try await runCommand("query", "--since", "400 days", "--format", "jsonl")
            let rows = try answer.lines.filter { $0.hasPrefix("{") }
                .map { try JSONDecoder().decode(StoredRow.self, from: Data($0.utf8)) }
            if rows.contains(where: { $0.device == "last" }) {
                return rows.filter { $0.device != "last" }.sorted { $0.offset < $1.offset }
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

}

/// A line of `covey query --format jsonl`.
struct StoredRow: Decodable {
    let device: String
    let metric: String
    let unit: String?
    let value: Value
    let t: Int
    let offset: Int
    let quality: String

    var text: String {
        let parts = ["\(device)/\(metric)", value.text] + (unit.map { [$0] } ?? [])
        return (parts + (quality == "good" ? [] : [quality])).joined(separator: " ")
    }

    enum Value: Decodable {
        case number(Double), flag(Bool), text(String)

        init(from decoder: any Decoder) throws {
            let container = try decoder.singleValueContainer()
            if let flag = try? container.decode(Bool.self) {
                self = .flag(flag)
            } else if let number = try? container.decode(Double.self) {
                self = .number(number)
            } else {
                self = .text(try container.decode(String.self))
            }
        }

        var text: String {
            switch self {
            case .number(let number): number == number.rounded() ? "\(Int(number))" : "\(number)"
            case .flag(let flag): "\(flag)"
            case .text(let text): text
            }
        }
    }
}
