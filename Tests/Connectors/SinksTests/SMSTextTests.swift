import Notifiers
import Testing

@Suite struct SMSTextTests {
    @Test func `a text needs only the GSM alphabet`() {
        let text = SMSText.fit("Gärtnerei Łódź: Öl [2]\tis 1.5 °C, 40 µg/m³ ❄", keepsOtherScripts: true)
        #expect(text == "Gaertnerei Lodz: Oel (2) is 1.5 C, 40 ug/m3 ?")
    }

    @Test func `other scripts stay where the modem can send them`() {
        #expect([true, false].map { SMSText.fit("мороз 1", keepsOtherScripts: $0) } == ["мороз 1", "????? 1"])
    }

    @Test func `a long text keeps its value and its times`() {
        let text = SMSText.fit(
            String(repeating: "ü", count: 100) + " is 1 °C, below 2 (at 03:10)", keepsOtherScripts: true)
        #expect(text.count == 160 && text.hasSuffix("ue is 1 C, below 2 (at 03:10)"))
    }
}
