import Model
import Testing

@Suite struct WrittenNumberTests {
    @Test(arguments: [-0x1p63, 0x1p63, -0x1p53, 0x1p53 - 1, -0.0, .greatestFiniteMagnitude] as [Double])
    func `a number at the limits of integers is written exactly`(number: Double) {
        let text = String(decoding: Value.number(number).plainText, as: UTF8.self)
        #expect(Double(text)?.bitPattern == number.bitPattern)
    }
}
