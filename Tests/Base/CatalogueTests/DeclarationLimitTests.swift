import Catalogue
import Model
import Testing

struct DeclarationLimitTests {
    @Test func `the oldest declarations of unused devices give way before the table is full`() {
        func key(_ number: Int) -> Declarations.Key { Declarations.Key(DeviceID("car-\(number)"), board: nil) }
        var declarations = Declarations()
        for number in 0..<13_000 {
            declarations.declare(["m": SeriesTraits(kind: .netCounter)], of: key(number), at: UnixTime(Int64(number)))
        }
        declarations.trim { $0.rawValue == "car-0" }
        #expect((12_288 - 512...12_288).contains(declarations.count))
        #expect([0, 1, 12_999].map { declarations[key($0), "m"] != nil } == [true, false, true])
    }
}
