import Model
import Testing
import Uploads

@Suite struct StrandedBatchTests {
    private var watch = StrandedBatches(owed: .init(), holders: [], lastReading: nil, lag: .zero)
    private var second: Int64 = 0

    /// With `uploads`, the broker accepts a reading of each second. Returns the seconds that are sent again.
    @discardableResult
    private mutating func run(_ seconds: Int, holders: [String], uploads: Bool = true, isCutOff: Bool = false)
        -> [Range<Int64>]
    {
        var resent: [Range<Int64>] = []
        for _ in 0..<seconds {
            second += 1
            watch.observe(holders: holders, isCutOff: isCutOff)
            if let times = watch.nextResend {
                resent.append(times.lowerBound.rawValue / 1000..<times.upperBound.rawValue / 1000)
                watch.resendBegan(times)
            }
            guard uploads else { continue }
            watch.accepted(UnixTime(second * 1000)..<UnixTime(second * 1000 + 1), now: .seconds(second))
            watch.uploaded(at: UnixTime(second * 1000))
        }
        return resent
    }

    @Test(arguments: [0, 86_400])
    mutating func `a move repeats the last two minutes of uploads, however long ago they were`(pause: Int) {
        #expect(run(300, holders: ["north"]).isEmpty)
        #expect(run(pause, holders: ["north"], uploads: false).isEmpty)
        #expect(run(3, holders: [], uploads: false).isEmpty)
        #expect(run(600, holders: ["south"]) == [180..<300])
    }

    @Test mutating func `a holder that keeps the address repeats nothing`() {
        for holders in [["north"], [], ["north"]] {
            #expect(run(100, holders: holders, isCutOff: holders.isEmpty).isEmpty)
        }
    }

    @Test mutating func `old readings of a recent batch are repeated too`() {
        second = 5000
        run(1, holders: ["north"])
        watch.accepted(UnixTime(10_000)..<UnixTime(20_000), now: .seconds(second))
        #expect(run(5, holders: ["south"]).first?.lowerBound == 10)
    }

    @Test mutating func `a gateway without batches of its own repeats those of its dead peer`() {
        run(300, holders: ["north"], uploads: false)
        watch.uploaded(at: UnixTime(300_000))
        #expect(run(5, holders: ["south"], uploads: false) == [180..<300])
    }

    @Test mutating func `a cut-off holder repeats the whole cut, once the address has one holder`() {
        run(300, holders: ["north"])
        run(600, holders: ["north"], isCutOff: true)
        #expect(run(3, holders: ["north", "south"]).isEmpty)
        #expect(run(5, holders: ["south"]) == [180..<903])
    }

    @Test(arguments: [("north", []), ("south", [180..<300])] as [(String, [Range<Int64>])])
    mutating func `a board that returns after weeks repeats its last two minutes if the address has moved`(
        holder: String, resent: [Range<Int64>]
    ) {
        watch = StrandedBatches(owed: .init(), holders: ["north"], lastReading: UnixTime(300_000), lag: .zero)
        second = 2_000_000
        run(5, holders: [], uploads: false)
        watch.uploaded(at: UnixTime(second * 1000))
        #expect(run(5, holders: [holder]) == resent)
    }
}
