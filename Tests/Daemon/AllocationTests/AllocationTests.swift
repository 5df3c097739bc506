import Decoders
import Devices
import Synchronization
import Testing

/// Guards the cost of a message. Times are too noisy for that, whereas allocations are the same in each run.
@Suite struct AllocationTests {
    /// The allocations for each message, with Swift 6.3 and the flags of `make test-system`. Lower a figure when the
    /// test asks for that. Raise it only for work that cannot be done once for each series.
    private static let recorded: [MessagePath.Stage: Double] = [.route: 0, .decode: 14, .store: 2.5, .upload: 3.9]

    /// Another compiler optimizes differently.
    private static func tolerance(of recorded: Double) -> Double {
        #if compiler(>=6.3) && !compiler(>=6.4)
        0.5
        #else
        2 + recorded / 4
        #endif
    }

    private func allocationsPerMessage(with decoder: any Decoder) throws -> [MessagePath.Stage: Double] {
        let (sensors, warmUp, rounds) = (200, 3, 10)
        var path = try MessagePath(sensors: sensors, decoder: decoder)
        // The first rounds make the devices and their series.
        for _ in 0..<warmUp { _ = path.sendRound() }
        var sums: [MessagePath.Stage: UInt64] = [:]
        for _ in 0..<rounds { sums.merge(path.sendRound(), uniquingKeysWith: +) }
        #expect(path.uploadedReadings == (warmUp + rounds) * sensors)
        return sums.mapValues { Double($0) / Double(rounds * sensors) }
    }

    @Test func `a message allocates as often as recorded, in each stage`() throws {
        let counts = try allocationsPerMessage(with: TasmotaDecoder())
        for stage in MessagePath.Stage.allCases {
            let counted = try #require(counts[stage])
            let recorded = try #require(Self.recorded[stage])
            let tolerance = Self.tolerance(of: recorded)
            #expect(counted <= recorded + tolerance, "\(stage) allocates more often than before")
            #expect(counted >= recorded - tolerance, "\(stage) has become cheaper: record its new figure")
        }
    }

    @Test func `one planted allocation in each message is counted as one`() throws {
        let usual = try #require(try allocationsPerMessage(with: TasmotaDecoder())[.decode])
        let planted = try #require(try allocationsPerMessage(with: WastefulDecoder())[.decode])
        #expect(planted - usual == 1)
    }
}

/// Makes one more object for each message.
private final class WastefulDecoder: Decoder {
    private final class Waste: Sendable {}

    private let base = TasmotaDecoder()
    private let lastWaste = Mutex<Waste?>(nil)

    func decode(_ message: Message) -> Decoded {
        lastWaste.withLock { $0 = Waste() }
        return base.decode(message)
    }
}
