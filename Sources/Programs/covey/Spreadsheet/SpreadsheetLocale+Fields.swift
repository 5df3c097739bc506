import Console
import Model

// The fields of a CSV file, written so that a spreadsheet gives each its right type.
extension SpreadsheetLocale {
    /// A flag is 1 or 0, as the words for true and false depend on the language, and as charts need numbers.
    func field(_ value: JSONValue?) -> String {
        switch value {
        case .number(let number)?: Self.quoted(hasDecimalComma ? String(number.map { $0 == "." ? "," : $0 }) : number)
        case .flag(let flag)?: flag ? "1" : "0"
        case .text(let text)?: field(text)
        default: ""
        }
    }

    /// An apostrophe precedes a text that a spreadsheet would run as a formula, or change into a number or a date.
    func field(_ text: String) -> String {
        let text = printable(text)
        let isFormula = text.unicodeScalars.first { !$0.properties.isWhitespace }.map(
            "=+-@＝＋－＠".unicodeScalars.contains)
        let isNumeric = text.contains(where: \.isNumber) && text.allSatisfy { !$0.isLetter || "eET".contains($0) }
        return Self.quoted(isFormula == true || isNumeric ? "'" + text : text)
    }

    /// Local time to the second. With a space in place of the `T`, or with a zone, LibreOffice keeps it as a text.
    func field(_ time: UnixTime) -> String { String(LocalTime(time).full.map { $0 == " " ? "T" : $0 }) }

    func row(_ fields: [String]) -> String { fields.joined(separator: separator) + "\r\n" }

    /// LibreOffice splits at commas and semicolons alike unless it is told otherwise, so both need quotes. A number in
    /// quotes is still read as a number.
    private static func quoted(_ text: String) -> String { Escaped.csv(text, separators: ",;") }
}
