import Model
import Testing

@testable import Replication

struct DeliveryStateTests {
    /// Of each ten readings, the sink has six. The upload counts five as lost, and a peer has delivered two of those.
    private func slowUplink(rounds: Int) -> DeliveryState {
        var state = DeliveryState()
        state.owed = OffsetRanges(offsets(0..<rounds * 10))
        for first in stride(from: 0, to: rounds * 10, by: 10) {
            state.delivered.insert(offsets(first..<first + 6))
            state.counted.insert(offsets(first + 4..<first + 9))
        }
        return state
    }

    @Test func `old ranges become numbers, so that the record stays small and the counts exact`() {
        var state = slowUplink(rounds: 100)
        state.sumUpOldRanges(unsettled: OffsetRanges())
        #expect(max(state.delivered.ranges.count, state.counted.ranges.count) <= DeliveryRecord.ranges)
        #expect(state.past.revived + state.counted.intersection(state.delivered).readings == 200)
        let uncounted = state.owed.subtracting(state.delivered).subtracting(state.counted)
        #expect(state.past.uncounted + uncounted.readings == 100)
    }

    @Test func `a reading that a card still has is not summed up`() {
        var state = slowUplink(rounds: 100)
        state.sumUpOldRanges(unsettled: OffsetRanges(offsets(200..<1000)))
        #expect(state.past.sum.end == Offset(206) && !state.delivered.contains(Offset(206)))
    }

    @Test func `a loss that a restart reports again is not taken for delivered`() {
        var state = slowUplink(rounds: 100)
        state.sumUpOldRanges(unsettled: OffsetRanges())
        let before = state.counted
        state.addCounted(OffsetRanges(offsets(6..<9)), isOwed: true)
        #expect(state.counted == before)
    }

    @Test func `a gateway that was away learns from one claim how many readings are lost`() throws {
        var peer = slowUplink(rounds: 100)
        peer.record = DeliveryRecord(missing: peer.owed.subtracting(peer.delivered))
        var claim = UploadClaim()
        claim.record = peer.claimed(unsettled: OffsetRanges())
        let record = try #require(try UploadClaim(bytes: claim.encode()).record)

        var state = DeliveryState()
        state.addOwed(record.missing)
        state.delivered = record.delivered
        state.adopt(record.past.sum, unsettled: OffsetRanges())
        #expect(state.past.uncounted + state.owed.subtracting(state.delivered).readings == 400)
    }
}
