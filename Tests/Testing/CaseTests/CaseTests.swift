import FoundationEssentials
import PlantSimulator
import Testing

@Suite struct OneBoardTests {
    @Test(arguments: try Cases.names(with: .oneBoard)) func `a case gives the owner's answer`(name: String) throws {
        try Cases.check(name, .oneBoard)
    }
}

@Suite struct TwoBoardTests {
    @Test(arguments: try Cases.names(with: .twoBoards)) func `a case gives the owner's answer`(name: String) throws {
        try Cases.check(name, .twoBoards)
    }
}

@Suite struct RunnerTests {
    @Test(arguments: [
        (MessageBug.willIgnored, "Relays/sensor-loses-power"), (.replayUnnoticed, "Readings/cache-is-no-reading"),
        (.questionsLost, "Relays/slow-sensor-is-asked"),
    ])
    func `a planted bug breaks its case`(bug: MessageBug, name: String) throws {
        let story = try Cases.named(name)
        #expect(story.run(.oneBoard).findings == [])
        #expect(story.run(.oneBoard, bug: bug).findings != [])
    }

    @Test func `one case is one history`() throws {
        let story = try Cases.named("Alarms/dead-board")
        var traces: [[String]] = [[], []]
        for run in traces.indices { _ = story.run(.twoBoards) { traces[run].append($0) } }
        #expect(traces[0].count > 20 && traces[0] == traces[1])
    }

    @Test func `the list of failures names only what runs`() throws {
        for (name, words) in try Cases.failing() where StateProperty(rawValue: name) == nil {
            let runs = try Cases.named(name).variants.filter { !words.contains($0.undisturbed?.rawValue ?? "") }
            #expect(!words.isEmpty && Set(words).isSubset(of: runs.map(\.rawValue)), "\(name)")
        }
    }

    @Test(arguments: [
        (#"{ at = "1 s", relay = "pump", is = "on", untl = "2 s" }"#, "`untl` is unknown"),
        (#"{ at = "1 s", relay = "pmup", is = "on" }"#, "must be one of"),
        (#"{ at = "1 s" }"#, "does nothing"),
        (#"{ at = "2 s", phone = [] }, { at = "1 s", phone = [] }"#, "order of their times"),
    ])
    func `a mistake in a case is named`(steps: String, message: String) throws {
        let path = FileManager.default.temporaryDirectory.appending(path: "\(UUID()).toml").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        let text = "configuration = ''\ndevices.pump = { product = 'shelly', relay = true }\nsteps = [\(steps)]"
        try text.write(toFile: path, atomically: false, encoding: .utf8)
        let error = #expect(throws: CaseError.self) { try Case(path: path) }
        #expect(error?.description.contains(message) == true)
    }
}
