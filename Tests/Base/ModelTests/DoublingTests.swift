import Model
import Testing

@Suite struct DoublingTests {
    @Test func `a pause doubles up to its limit, and no count overflows`() {
        let pauses = [-1, 0, 1, 5, 6, .max].map { Duration.seconds(1).doubled($0, upTo: .seconds(60)) }
        #expect(pauses == [1, 1, 2, 32, 60, 60].map { .seconds($0) })
        #expect(Duration.zero.doubled(.max, upTo: .seconds(1)) == .zero)
    }
}
