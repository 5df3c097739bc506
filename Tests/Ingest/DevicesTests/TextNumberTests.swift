import Devices
import Testing

@Suite("Numbers in texts")
struct TextNumberTests {
    @Test(arguments: [
        ("-03.0", TextNumber.number(-3, unit: nil)), ("+1.5", .number(1.5, unit: nil)), ("-05", .number(-5, unit: nil)),
        ("00317.3988", .number(317.3988, unit: nil)), ("4.5E-03", .number(0.0045, unit: nil)),
        ("0,125", .number(0.125, unit: nil)), ("21,5\u{A0}C", .number(21.5, unit: "°C")),
        ("05%", .number(5, unit: "%")),
        ("1.2 mm/Hr", .number(1.2, unit: "mm/h")), ("3 d", .number(3, unit: "d")), ("007", .code(7)),
        ("12E3", .code(12_000)),
        ("+4917612345", .code(4_917_612_345)), ("1,234", .ambiguous), ("1e400", .unrepresentable),
        ("9007199254740993", .inexact), ("10d", .none), ("04F", .none), ("1E5A", .none), ("1.2.3", .none),
        ("1,234.5", .none),
        ("0x10", .none), ("5,", .none), ("-", .none), ("", .none), ("V", .none), ("12:30", .none),
    ])
    func `a text is a number, a code or neither`(text: String, expected: TextNumber) {
        #expect(TextNumber(text) == expected)
    }
}
