import Model
import Testing

@Suite struct EscapedTests {
    /// The mark joins the scalar before it into one character.
    @Test(arguments: ["", "\u{301}"])
    func `a special character is escaped, also before a combining mark`(mark: String) {
        let cases = [
            (Escaped.shell("a'\(mark)b"), #"'a'\''\#(mark)b'"#),
            (Escaped.yaml("a'\(mark)b"), "'a''\(mark)b'"),
            (Escaped.systemd("a\"\(mark)%\(mark)"), #""a\"\#(mark)%%\#(mark)""#),
            (Escaped.json("a\"\(mark)b"), #""a\"\#(mark)b""#),
            (Escaped.csv("a\"\(mark)b"), "\"a\"\"\(mark)b\""),
            (Escaped.csv("a;\(mark)b", separators: ",;"), "\"a;\(mark)b\""),
            (Escaped.formula("=\(mark)1"), "'=\(mark)1"),
            (Escaped.lineMeasurement("#\(mark)a,\(mark)=b"), "\\#\(mark)a\\,\(mark)=b"),
            (Escaped.lineKey("a=\(mark) \(mark)\\"), #"a\=\#(mark)\ \#(mark)\\ "#),
            (Escaped.lineString("a\"\(mark)b"), #""a\"\#(mark)b""#),
        ]
        for (escaped, expected) in cases { #expect(escaped == expected) }
    }

    @Test func `a carriage return does not hide the line feed after it`() {
        #expect(Escaped.header("a\r\nb") == "a  b")
        #expect(Escaped.csv("a\r\nb") == "\"a\r\nb\"")
        #expect(Escaped.lineKey("a\r\nb") == #"a\r\nb"#)
        #expect(Escaped.lineString("a\r\nb") == "\"a\r\\nb\"")
    }
}
