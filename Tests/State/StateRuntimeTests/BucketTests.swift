import SharedState
import StateRuntime
import Testing

@Suite(.timeLimit(.minutes(10))) struct BucketTests {
    struct Counter: Codable, Equatable {
        var count = 0
    }

    let network = InMemoryNetwork()

    @Test func compareAndSetUsesTheRevisionOfARead() async throws {
        let all = network.buckets(.linearizable())
        try await Bucket.run(all) {
            let first = try await all[0].put("k", "1", if: .absent)
            #expect(try await all[1].get("k") == first)
            #expect(await code { try await all[1].put("k", "2", if: .absent) } == .conflict)
            let second = try await all[2].put("k", "2", if: .revision(first.revision))
            #expect(await code { try await all[0].delete("k", if: .revision(first.revision)) } == .conflict)
            try await all[0].delete("k", if: .revision(second.revision))
            #expect(try await all[1].get("k") == nil)
        }
    }

    @Test func concurrentUpdatesAreAllApplied() async throws {
        let all = network.buckets(.linearizable())
        try await Bucket.run(all) {
            try await withThrowingDiscardingTaskGroup { group in
                for bucket in all {
                    group.addTask {
                        for _ in 0..<10 { try await bucket.update("k", default: Counter()) { $0.count += 1 } }
                    }
                }
            }
            #expect(try await all[0].get("k", as: Counter.self)?.value == Counter(count: 30))
        }
    }

    @Test func aValueOfAnotherTypeIsInvalidAndStays() async throws {
        let bucket = single(.linearizable(voters: ["a"]))
        try await bucket.run {
            try await bucket.put("k", "text")
            #expect(await code { _ = try await bucket.get("k", as: Counter.self) } == .invalid)
            #expect(await code { try await bucket.update("k", default: Counter()) { _ in } } == .invalid)
            #expect(await code { for try await _ in bucket.watch("k", as: Counter.self) {} } == .invalid)
            #expect(await code { try await bucket.put("k", json: Double.nan) } == .invalid)
            #expect(try await bucket.get("k")?.text == "text")
        }
    }

    @Test func aSessionWaitsForItsWritesAtAnotherReplica() async throws {
        let all = network.buckets(.causal)
        network.isolate("a")
        try await Bucket.run(all) {
            let session = StateSession()
            try await all[0].put("k", "1", session: session)
            async let read = all[1].get("k", session: StateSession(token: session.token))
            #expect(try await all[1].get("k") == nil)
            network.heal()
            #expect(try await read?.text == "1")
        }
    }

    @Test func countersAndSetsAreListedByPrefix() async throws {
        let bucket = single()
        try await bucket.run {
            try await bucket.add(2, to: "p/counter")
            #expect(try await bucket.add(3, to: "p/counter") == 5)
            for element in ["x", "y"] { try await bucket.insert(element, into: "p/set") }
            try await bucket.remove("x", from: "p/set")
            try await bucket.put("q", "other")
            #expect(try await bucket.list(prefix: "p/").map(\.value) == [.counter(5), .set(["y"])])
        }
    }

    @Test func aWatchBeginsWithThePresentEntriesAndEndsWithTheRun() async throws {
        let bucket = single()
        let early = bucket.watch("p/1")
        let late = try await bucket.run {
            try await bucket.put("p/1", "one")
            let watch = bucket.watch(prefix: "p/")
            try await bucket.put("q", "other")
            try await bucket.put("p/2", "two")
            try await bucket.delete("p/1")
            return watch
        }
        #expect(await early.reduce([]) { $0 + [$1?.text] } == [nil, "one", nil])
        #expect(await late.reduce([]) { $0 + ["\($1.key)=\($1.entry?.text ?? "")"] } == ["p/1=one", "p/2=two", "p/1="])
    }

    @Test func aWatchAfterARestartBeginsWithTheStoredValue() async throws {
        let folder = Folder()
        let all = ["a", "b", "c"].map {
            Bucket(
                "test", model: .linearizable(), store: DiskStateStore(path: "\(folder.path)/\($0).db"),
                transport: network.transport(for: $0))
        }
        try await Bucket.run(all) { _ = try await all[0].put("k", "1") }
        let watch = all[1].watch("k")
        let running = Task { try await Bucket.run(all) { await waitForCancellation() } }
        #expect(await watch.first { _ in true }??.text == "1")
        try await all[0].waitUntilAvailable(timeout: .seconds(Int64.max))
        running.cancel()
        try await running.value
    }

    @Test func aRequestWaitsForASecondRunThatIsAboutToStart() async throws {
        let bucket = single()
        try await bucket.run {}
        let running = Task { try await bucket.run() }
        #expect(try await bucket.put("k", "1").text == "1")
        running.cancel()
        try await running.value
    }

    @Test func errorsOfAFileNameIt() async throws {
        let folder = Folder()
        let path = folder.path + "/a.db"
        let (first, second) = (
            single(.linearizable(voters: ["a"]), store: DiskStateStore(path: path)),
            single(store: DiskStateStore(path: path))
        )
        try await first.run {
            try await first.put("k", "1")
            let error = await #expect(throws: StateError.self) { try await second.run {} }
            #expect(error?.description.contains(path) == true && error?.code == .unavailable)
        }
        let error = await #expect(throws: StateError.self) { try await second.run {} }
        #expect(error?.description.hasPrefix(path + " has records that the model eventual cannot read") == true)
    }

    @Test func aSlowWatcherSkipsChangesAndArrivesAtTheLatestEntries() async throws {
        let bucket = single()
        let watch = bucket.watch(prefix: "")
        try await bucket.run {
            for number in 0..<3000 {
                try await bucket.put("k\(number)", "\(number)")
                if number % 1000 != 0 { try await bucket.delete("k\(number)") }
            }
        }
        let changes = await watch.reduce(into: []) { $0.append($1) }
        let view = changes.reduce(into: [BucketKey: String]()) { $0[$1.key] = $1.entry?.text }
        #expect(changes.count <= 4096 && view == ["k0": "0", "k1000": "1000", "k2000": "2000"])
    }

    @Test func aCancelledRequestEndsWithoutAnAnswer() async throws {
        let bucket = single(.linearizable())
        try await bucket.run {
            let write = Task { try await bucket.put("k", "1") }
            write.cancel()
            #expect(await #expect(throws: StateError.self) { try await write.value }?.isCancellation == true)
            #expect(await code { try await bucket.waitUntilAvailable(timeout: .milliseconds(1)) } == .unavailable)
        }
    }

    @Test func aCancelledWriteThatHasNotBeenSentIsDropped() async throws {
        let all = network.buckets(.linearizable())
        network.isolate("a")
        try await Bucket.run(all) {
            let write = Task { try await all[0].put("k", "1") }
            // This takes its time, as the bucket cannot be created.
            #expect(await code { try await all[0].waitUntilAvailable(timeout: .milliseconds(200)) } == .unavailable)
            write.cancel()
            _ = await write.result
            network.heal()
            try await all[0].waitUntilAvailable()
            #expect(try await all[0].get("k") == nil)
        }
    }

    @Test func aRunReleasesItsFileAndASecondOneIsRefused() async throws {
        let folder = Folder()
        let buckets = (0..<2).map { _ in single(store: DiskStateStore(path: folder.path + "/a.db")) }
        try await buckets[0].run {
            #expect(await code { try await buckets[0].run() } == .invalid)
            #expect(
                await code { try await Bucket.run(buckets.reversed()) { _ = Issue.record("it began") } } == .invalid)
            try await buckets[0].put("k", "1")
        }
        #expect(try await buckets[1].run { try await buckets[1].get("k")?.text } == "1")
    }

    @Test func aFailedStoreCancelsTheWorkAndIsThrown() async {
        struct Broken: StateStore, Error {
            func load() -> [BucketKey: [UInt8]] { [:] }
            func commit(_ writes: [StoreWrite]) throws { throw self }
        }
        let bucket = single(store: Broken())
        await #expect(throws: Broken.self) {
            try await bucket.run {
                #expect(await code { try await bucket.put("k", "1") } == .unknown)
                await waitForCancellation()
            }
        }
    }
}
