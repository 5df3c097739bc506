import Environment
import KeyValue
import TestKit
import Testing

@testable import SavedFiles

struct SavingTests {
    private let directory: Directory
    private let rules = "site/rules"
    private let bucket = "state/a.eventual.db"

    init() throws { directory = try Directory() }

    @Test func `a failed save is in effect, reported, and repeated`() async throws {
        try await directory.run { files in
            for name in [rules, bucket] { try directory.block(name) }
            let revision = files.revision
            files.save("valve held shut", as: rules)
            files.store(bucket).put(text: "limit 4", for: "frost", in: .identity)
            #expect(files.text(rules) == "valve held shut")
            #expect(await files.unsavedNotice(after: revision)?.contains("not saved yet") == true)
            #expect(await files.waitUntilSaved(bucket, patience: nil) != nil)
            #expect(files.reports == ["save-failing "])

            // Other files are saved meanwhile, and their orders get no notice.
            let later = files.revision
            files.save("1-ab", as: "site/applied")
            #expect(await files.unsavedNotice(after: later) == nil)

            for name in [rules, bucket] { directory.unblock(name) }
            await directory.clock.sleepers(atLeast: 1)
            while files.failure != nil {
                directory.clock.advance(by: .milliseconds(1))
                await Task.yield()
            }
            #expect(try directory.read(rules) == Array("valve held shut".utf8) && directory.exists(bucket))
        }
    }

    @Test func `the stop makes a last attempt`() async throws {
        try await directory.run { files in
            try directory.block(rules)
            files.save("valve held shut", as: rules)
            #expect(await files.waitUntilSaved(patience: nil) != nil)
            directory.unblock(rules)
        }
        try await directory.run { #expect($0.text(rules) == "valve held shut") }
    }

    @Test func `a commit that fails takes no effect, even if the copy has it`() async throws {
        try await directory.run { files in
            try directory.block(bucket)
            let store = files.store(bucket)
            #expect(throws: KeyValueError.self) { try store.commit([.put(.identity, key: "a", value: [1])]) }
            #expect(store.get("a", in: .identity) == nil && directory.exists(bucket + ".copy"))
            directory.unblock(bucket)
            try store.commit([.put(.identity, key: "b", value: [2])])
        }
        try directory.damage(bucket, .removed, at: "")
        try await directory.run { #expect($0.store(bucket).scan(.identity).map(\.key) == ["b"]) }
    }

    @Test func `a store that appears after the start is not overwritten`() async throws {
        let other = try Directory()
        try await other.run { $0.store("covey.db").put(text: "theirs", for: "node", in: .identity) }
        try await directory.run { files in
            let store = files.store("covey.db")
            try directory.write(other.read("covey.db"), to: "covey.db")
            store.put(text: "ours", for: "node", in: .identity)
            #expect(await files.waitUntilSaved(patience: nil)?.contains("restart the gateway") == true)
        }
        try await directory.run { #expect($0.store("covey.db").text(for: "node", in: .identity) == "theirs") }
    }

    @Test(arguments: 1...50 as ClosedRange<UInt64>)
    func `no change counts as saved before the disk has it, and all are saved in the end`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var queue = SaveQueue()
        var now = Duration.zero
        var memory: [String: Int] = [:]
        var disk: [String: Int] = [:]
        var running: (attempt: SaveQueue.Attempt, value: Int?)?
        for step in 0..<400 {
            let isFailing = step < 300
            now += .milliseconds(Int.random(in: 0...900, using: &random))
            if isFailing, Bool.random(using: &random) {
                let file = ["a", "b", "c"].randomElement(using: &random) ?? ""
                memory[file] = step
                queue.markChanged(file, now: now)
            } else if let (attempt, value) = running.take() {
                let fails = isFailing && Bool.random(using: &random)
                if !fails { disk[attempt.file] = value }
                queue.finish(attempt, failure: fails ? "full" : nil, now: now)
            } else if let file = queue.dueFile(now: now) {
                running = queue.begin(file, now: now).map { ($0, memory[file]) }
            }
            for (file, value) in memory { #expect((queue.progress(in: file) == .saved) == (disk[file] == value)) }
        }
        #expect(disk == memory && queue.nextDue == nil)
    }
}
