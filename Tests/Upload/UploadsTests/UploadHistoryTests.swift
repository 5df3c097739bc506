import Model
import Testing
import Uploads

@Suite struct UploadHistoryTests {
    private func upload(_ only: String, name: String = "db", every: Duration? = nil) -> UploadHistory.Upload {
        let selection = UploadSelection(filter: SeriesFilter(only: [Glob(only)]), windowLength: every)
        return UploadHistory.Upload(name: name, target: 1, selection: selection)
    }

    /// Each step is a restart, at the time of its place.
    private func former(of name: String = "db", after steps: [[UploadHistory.Upload]]) throws -> [String] {
        var history = UploadHistory()
        for (time, uploads) in zip(Int64(0)..., steps) {
            history.update(uploads, at: UnixTime(time))
            history = try UploadHistory(encoded: history.encoded)
        }
        return history.former(of: name).map { "\($0.selection.filter.only[0].pattern) \($0.until.rawValue)" }
    }

    @Test func `a selection ends at its edit`() throws {
        #expect(try former(after: ["a", "b", "b", "c", "c"].map { [upload($0)] }) == ["a 1", "b 3"])
        #expect(try former(after: ["a", "b", "a"].map { [upload($0)] }) == ["b 2"])
        #expect(try former(after: (0..<40).map { [upload("\($0)")] }).count == 16)
    }

    @Test func `a removed upload is forgotten, and a renamed one keeps its selections`() throws {
        #expect(try former(after: [[upload("a")], [], [upload("b")]]) == [])
        let steps = [[upload("a")], [upload("b", every: .seconds(5))], [upload("c", name: "new")]]
        #expect(try former(of: "new", after: steps) == ["a 1", "b 2"])
        #expect(try former(of: "new", after: [[upload("a")], [upload("a"), upload("b", name: "new")]]) == [])
    }

    @Test func `an upload that gets the receiver of another needs one resend`() throws {
        func upload(_ name: String, to target: UInt64) -> UploadHistory.Upload {
            UploadHistory.Upload(name: name, target: target, selection: UploadSelection(filter: SeriesFilter()))
        }
        var history = UploadHistory()
        history.update([upload("a", to: 1), upload("b", to: 2), upload("c", to: 3)], at: UnixTime(1))
        let edited = [upload("a", to: 2), upload("c", to: 4), upload("new", to: 1)]
        for _ in 0..<2 {
            history.update(edited, at: UnixTime(2))
            history = try UploadHistory(encoded: history.encoded)
            #expect(edited.map(history.needsResend) == [true, false, false])
        }
        history.resendBegan(to: "a")
        history.update(edited, at: UnixTime(3))
        #expect(!history.needsResend(edited[0]))
    }
}
