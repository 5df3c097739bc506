import SharedState
import StateRuntime
import Synchronization
import TestKit
import Testing

@Suite(.timeLimit(.minutes(10))) struct LockTests {
    let network = InMemoryNetwork()

    @Test func holdersTakeTurnsWithGrowingTokens() async throws {
        let all = network.buckets(.linearizable())
        let (tokens, holders) = AsyncStream.makeStream(of: UInt64.self)
        try await Bucket.run(all) {
            try await withThrowingDiscardingTaskGroup { group in
                for bucket in all + all {
                    group.addTask {
                        try await bucket.withLock("lock", lease: .seconds(60)) { token in
                            holders.yield(token)
                            let count = try await bucket.get("count", as: Int.self)?.value ?? 0
                            try await bucket.put("count", json: count + 1)
                        }
                    }
                }
            }
            #expect(try await all[0].get("count", as: Int.self)?.value == 6)
            #expect(try await all[0].get("lock") == nil)
        }
        holders.finish()
        let order = await tokens.reduce([]) { $0 + [$1] }
        #expect(order.count == 6 && order == Set(order).sorted())
    }

    @Test func waitersGoBeforeAHolderThatLocksAgainAndPassADeadWaiter() async throws {
        let all = network.buckets(.linearizable())
        let (order, holders) = AsyncStream.makeStream(of: String.self)
        @Sendable func work(at bucket: Bucket) async throws {
            try await bucket.withLock("lock", lease: .seconds(600)) { _ in _ = holders.yield(bucket.replica)
            }
        }
        try await Bucket.run(all) {
            let waiter = try await all[0].withLock("lock", lease: .seconds(600)) { _ in
                try await all[0].put("lock (waiting)", "dead")
                let waiter = Task { try await work(at: all[1]) }
                try await until("b waits") { try await all[0].get("lock (waiting)")?.text != "dead" }
                return waiter
            }
            try await work(at: all[0])
            try await waiter.value
        }
        holders.finish()
        #expect(await order.reduce([]) { $0 + [$1] } == ["b", "a"])
    }

    @Test func anAttemptWithATimeoutGivesUpOnlyOnALivingHolder() async throws {
        let all = network.buckets(.linearizable())
        try await Bucket.run(all) {
            try await all[0].withLock("lock", lease: .seconds(600)) { _ in
                for (bucket, timeout) in [(all[0], Duration.zero), (all[1], .zero), (all[1], .milliseconds(50))] {
                    await #expect(throws: LockTimeoutError(key: "lock")) {
                        try await bucket.withLock("lock", timeout: timeout) { _ in }
                    }
                }
            }
            try await all[0].put("lock", "lock 500 ms dead")
            try await until("an attempt has the lock") {
                (try? await all[1].withLock("lock", timeout: .zero) { _ in true }) ?? false
            }
        }
    }

    @Test func aKeyThatLeavesNoRoomForAQueueIsStillALock() async throws {
        let all = network.buckets(.linearizable())
        let key = BucketKey(String(repeating: "k", count: StateLimits.keyBytes))
        try await Bucket.run(all) {
            try await all[0].put(key, "lock 200 ms dead")
            #expect(try await all[1].withLock(key) { _ in true })
        }
    }

    @Test func anIsolatedHolderIsCancelledAndAnotherTakesOver() async throws {
        let all = network.buckets(.linearizable())
        try await Bucket.run(all) {
            let first = Mutex<UInt64>(.max)
            await #expect(throws: LockLostError(key: "lock")) {
                try await all[0].withLock("lock", lease: .seconds(1)) { token in
                    first.withLock { $0 = token }
                    network.isolate("a")
                    await waitForCancellation()
                }
            }
            let second = try await all[1].withLock("lock") { $0 }
            #expect(second > first.withLock { $0 })
        }
    }

    @Test func aCancelledHolderRenewsUntilItsWorkHasEndedAndThenReleases() async throws {
        let bucket = single(.linearizable(voters: ["a"]))
        try await bucket.run {
            let (began, mayEnd) = (Signal(), Signal())
            let holder = Task {
                try await bucket.withLock("lock", lease: .seconds(4)) { _ in
                    began.send()
                    await Task { await mayEnd.wait() }.value
                    try Task.checkCancellation()
                }
            }
            await began.wait()
            holder.cancel()
            let before = try await bucket.get("lock")
            try await until("the lock is renewed") { try await bucket.get("lock") != before }
            #expect(try await bucket.get("lock")?.text == before?.text)
            mayEnd.send()
            await #expect(throws: CancellationError.self) { try await holder.value }
            #expect(try await bucket.get("lock") == nil)
        }
    }

    @Test func aCancelledContenderLeavesTheLockAlone() async throws {
        let bucket = single(.linearizable(voters: ["a"]))
        try await bucket.run {
            try await bucket.withLock("lock") { _ in
                let contender = Task { try await bucket.withLock("lock") { _ in } }
                contender.cancel()
                await #expect(throws: CancellationError.self) { try await contender.value }
                let entry = try await bucket.get("lock")
                #expect(entry != nil)
            }
        }
    }

    @Test func attemptsShorterThanALeaseGetTheLockOfADeadHolder() async throws {
        let bucket = single(.linearizable(voters: ["a"]))
        try await bucket.run {
            try await bucket.put("lock", "lock 2000 ms dead")
            try await until("an attempt has the lock") {
                let attempt = Task { try await bucket.withLock("lock") { _ in true } }
                try await Task.sleep(for: .milliseconds(100))
                attempt.cancel()
                return (try? await attempt.value) ?? false
            }
        }
    }

    @Test func nothingWaitsForABucketThatWasNeverRun() async {
        let bucket = single(.linearizable(voters: ["a"]))
        async let lock = code { try await bucket.withLock("lock") { _ in } }
        #expect(await code { try await bucket.waitUntilAvailable() } == .unavailable)
        #expect(await lock == .unavailable)
    }

    @Test func aLockThatCannotWorkIsRefused() async throws {
        let (eventual, linearizable) = (single(), single(.linearizable(voters: ["a"])))
        try await Bucket.run([eventual, linearizable]) {
            try await linearizable.put("text", "no lock")
            #expect(await code { try await eventual.withLock("lock") { _ in } } == .invalid)
            #expect(await code { try await linearizable.withLock("text") { _ in } } == .invalid)
            #expect(await code { try await linearizable.withLock("lock", lease: .zero) { _ in } } == .invalid)
        }
        #expect(await code { try await linearizable.withLock("lock") { _ in } } == .unavailable)
    }
}
