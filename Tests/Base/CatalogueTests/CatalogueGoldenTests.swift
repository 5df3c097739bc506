import Model
import Testing

@testable import Catalogue

/// Declared traits and retired devices.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct CatalogueGoldenTests {
    @Test func `declarations`() throws {
        let words = [
            "kind=counter", "quantity=q", "unit=u", "implied_unit=i", "name=n", "role=diagnostic", "max_hold=3000",
            "rollover=100.0", "on_change=true",
        ]
        let traits = SeriesTraits(words: words)
        #expect(traits.words == words)
        var declarations = Declarations()
        declarations.name(NodeID(high: 2, low: 3), "north")
        declarations.declare(
            ["a": traits, "b": SeriesTraits(words: ["unit=V"])], of: .init(DeviceID("d"), board: "b"),
            at: UnixTime(1000))
        golden(
            declarations.encoded,
            """
            010102000000000000000300000000000000056e6f72746802090c6b696e643d636f756e7465720a7175616e74697479\
            3d7106756e69743d750e696d706c6965645f756e69743d69066e616d653d6e0f726f6c653d646961676e6f737469630d\
            6d61785f686f6c643d333030300e726f6c6c6f7665723d3130302e300e6f6e5f6368616e67653d747275650106756e69\
            743d56010164010162d00f02016100016201
            """)
        #expect(try Declarations(encoded: declarations.encoded) == declarations)
    }

    @Test func `a retirement`() {
        let json = #"{"t":1794412800001,"successor":"new-meter"}"#
        let retirement = Retirement(at: UnixTime(1_794_412_800_001), successor: DeviceID("new-meter"))
        #expect(retirement.json == json)
        #expect(Retirement(json: json) == retirement)
        let ordered = Retirement(at: UnixTime(1), by: "Anna")
        #expect(ordered.json == #"{"t":1,"by":"Anna"}"# && Retirement(json: ordered.json) == ordered)
    }
}

/// Expects that `bytes` equal `hex`, and returns them for decoding.
@discardableResult
private func golden(_ bytes: [UInt8], _ hex: String, at place: SourceLocation = #_sourceLocation) -> [UInt8] {
    #expect(bytes.hexText == hex, sourceLocation: place)
    return bytes
}
