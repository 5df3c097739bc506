import ConnectorKit
import Testing

@Suite struct SizeLimitTests {
    /// The fate of a message of so many bytes.
    private enum Message {
        case acknowledged(Int)
        /// The broker has closed the connection.
        case closed(Int)
    }

    /// Returns the limits that are learned.
    private func limits(_ messages: [Message]) -> [Int] {
        var finder = SizeLimitFinder()
        return messages.enumerated().compactMap { place, message in
            switch message {
            case .closed(let bytes): return finder.closed(connection: UInt64(place), underMessageOf: bytes)
            case .acknowledged(let bytes):
                finder.acknowledged(bytes: bytes)
                return nil
            }
        }
    }

    @Test func `a size that fails before and after a smaller one has passed is too large`() {
        #expect(limits([.closed(60_000), .closed(15_000), .acknowledged(7_500), .closed(15_000)]) == [10_000])
    }

    @Test func `a broker that closes all connections for a while has no limit`() {
        let outage = ([24_000, 12_000, 6_000] + Array(repeating: 2_100, count: 30)).map(Message.closed)
        let recovery = [2_100, 4_200, 8_400].map(Message.acknowledged)
        #expect(limits([.acknowledged(24_000)] + outage + recovery).isEmpty)
    }

    @Test func `single losses on a poor link are no limit`() {
        let learned = limits([
            .closed(60_000), .acknowledged(300), .acknowledged(300), .closed(5_000), .acknowledged(2_500),
            .acknowledged(5_000), .closed(5_000),
        ])
        #expect(learned.isEmpty)
    }

    @Test func `requests that do not shrink any further are split`() {
        #expect(limits(Array(repeating: .closed(9_000), count: 12)) == [6_000])
    }
}
