import ConnectorKit
import Testing

@Suite struct SizeLimitTests {
    /// Each message is acknowledged if its size is positive. Otherwise its connection ends. Returns the limits that are
    /// learned.
    private func limits(_ messages: [Int]) -> [Int] {
        var finder = SizeLimitFinder()
        return messages.enumerated().compactMap { place, bytes in
            guard bytes > 0 else { return finder.closed(connection: UInt64(place), underMessageOf: -bytes) }
            finder.acknowledged(bytes: bytes)
            return nil
        }
    }

    @Test func `a size that fails before and after a smaller one has passed is too large`() {
        #expect(limits([-60_000, -15_000, 7_500, -15_000]) == [10_000])
    }

    @Test func `a broker that closes all connections for a while has no limit`() {
        #expect(
            limits([24_000, -24_000, -12_000, -6_000] + Array(repeating: -2_100, count: 30) + [2_100, 4_200, 8_400])
                .isEmpty)
    }

    @Test func `single losses on a poor link are no limit`() {
        #expect(limits([-60_000, 300, 300, -5_000, 2_500, 5_000, -5_000]).isEmpty)
    }

    @Test func `requests that do not shrink any further are split`() {
        #expect(limits(Array(repeating: -9_000, count: 12)) == [6_000])
    }
}
