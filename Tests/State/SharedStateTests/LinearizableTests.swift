import Model
import Testing

@testable import SharedState
@testable import StateSimulator

@Suite struct LinearizableTests {
    let site = Script(.linearizable())

    @Test func withoutAMajorityTheErrorNamesTheMissingVotersInTime() {
        site.ask("a", .put("1"))
        site.stop("b", "c")
        let began = site.scheduler.now
        #expect(
            site.ask("a", .get).error
                == StateError(.unavailable, "no majority: 2 of 3 voters are needed; missing: b, c"))
        #expect(site.scheduler.now - began < .milliseconds(5010))
        #expect(site.ask("a", .put("2")).code == .unknown)
        #expect(site["a"].replica?.status.missingVoters == ["b", "c"])
    }

    @Test func aRepeatedWriteIsAppliedOnce() throws {
        let first = try site.ask("a", .put("1")) { $0.idempotencyKey = "once" }.get()
        for number in 2...8 { site.ask("a", .put("\(number)")) }
        #expect(try site.ask("b", .put("1")) { $0.idempotencyKey = "once" }.get() == first)
        #expect(site.ask("c", .get).entry?.text == "8")
    }

    @Test func fingerprintsComeBeforeTheWritesThatVersionOneKeeps() throws {
        for number in 1...8 { site.ask("a", .put("\(number)")) { $0.idempotencyKey = "id \(number)" } }
        site.heal()
        let record = try #require(site["a"].records["k/k"])
        let encoded = try AcceptorRecord<Slot>(encoded: record).content.register.encoded
        // A write has an id, a proposer, and one byte for its age.
        let ids = (1...8).map { Array(encoded.suffix(17 * (9 - $0)).prefix(8)) }
        #expect(ids == (1...8).map { withUnsafeBytes(of: "id \($0)".stableHash.littleEndian, Array.init) })
    }

    @Test(arguments: [["a"], ["d"], ["a", "b", "c", "d"]], [false, true])
    func theFirstListAfterAStartHasAllEntries(restarted: [String], losesStore: Bool) throws {
        let site = Script(.linearizable(voters: ["a", "b", "c"]), names: ["a", "b", "c", "d"])
        for number in 0..<100 { site.ask("b", .put("1"), BucketKey("k\(number)")) }
        site.stop(restarted[0])
        site.ask("b", .put("1"), "missed")
        site.ask("b", .delete, "k0")
        for name in restarted.dropFirst() { site.stop(name) }
        if losesStore { site[restarted[0]].records = [:] }
        for name in restarted { site.cluster.start(site[name]) }
        var result = site.ask(restarted[0], .list, "")
        if result.code == .unavailable { result = site.ask(restarted[0], .list, "") }
        let keys = try result.get().entries.map(\.key)
        #expect(keys.count == 100 && keys.contains("missed") && !keys.contains("k0"))
    }

    @Test func afterAPowerCutOnlyAFewKeysAreReadAtATime() throws {
        for number in 0..<300 { site.ask("a", .put("1"), BucketKey("k\(number)")) }
        site.stop("a", "b", "c")
        for node in site.cluster.nodes { site.cluster.start(node) }
        var most = 0
        for _ in 0..<1000 {
            site.scheduler.run(for: .milliseconds(10))
            let proposer = try #require(site["a"].replica?.model as? Linearizable).proposer
            most = max(most, (0..<300).count { proposer.isActive(BucketKey("k\($0)")) })
        }
        #expect((1...16).contains(most))
        #expect(try site.ask("a", .list, "").get().entries.count == 300)
    }

    @Test func aReplicaThatStartsAloneRefusesAListAndOneThatIsLeftAloneDoesNot() {
        site.ask("a", .put("1"))
        site.stop("b", "c")
        #expect(site.ask("a", .list).entry?.text == "1")
        site.stop("a")
        site.cluster.start(site["a"])
        #expect(site.ask("a", .list).error?.description.hasPrefix("a has not caught up since its start: no") == true)
    }

    @Test func aSeparatelyCreatedBucketIsAWarningOnBothSides() {
        site.ask("a", .put("1"))
        site.stop("c")
        site["c"].records = ScriptedCluster(model: .linearizable(voters: ["c"]), seed: 2)[storeOf: "c"]
        site.heal()
        #expect(site.ask("a", .get).entry?.text == "1")
        #expect(site["a"].replica?.status.unavailable == nil)
        for (name, other) in [("a", "c"), ("c", "a")] {
            #expect(site[name].replica?.status.warnings.first?.hasPrefix("\(other) has a separately created") == true)
        }
    }

    @Test func waitingReadsShareARoundThatBeganAfterThem() {
        site.ask("a", .put("1"))
        site.heal()
        var times: [Duration] = []
        for _ in 0..<200 {
            site.cluster.submit(StateRequest(.get, "k"), to: site["a"]) { [scheduler = site.scheduler] result in
                if result.entry?.text == "1" { times.append(scheduler.now) }
            }
        }
        site.scheduler.run(for: .seconds(6))
        #expect(times.count == 200 && Set(times).count == 2)
    }

    @Test func aVoterThatNobodyHearsIsUnavailable() {
        site["c"].cutOff = ["a", "b"]
        site.scheduler.run(for: .seconds(10))
        #expect(site["c"].replica?.status.missingVoters == ["a", "b"])
    }

    @Test func anUrgentRequestOvertakesAFullQueue() {
        var answered = 0
        for _ in 0..<300 {
            site.cluster.submit(StateRequest(.get, "k"), to: site["a"]) { if $0.code == nil { answered += 1 } }
        }
        #expect(site.ask("a", .put("1")) { $0.isUrgent = true }.code == nil)
        #expect(answered <= 1)
    }

    @Test func anIdempotencyKeyWithAnotherValueIsRefused() throws {
        let first = try site.ask("a", .put("1")) { $0.idempotencyKey = "once" }.get()
        #expect(site.ask("b", .put("2")) { $0.idempotencyKey = "once" }.code == .invalid)
        site.ask("a", .put("3"))
        site.stop("a", "b", "c")
        site.heal()
        for operation in [StateRequest.Operation.put("2"), .put("3"), .delete] {
            #expect(site.ask("c", operation) { $0.idempotencyKey = "once" }.code == .invalid)
        }
        #expect(try site.ask("b", .put("1")) { $0.idempotencyKey = "once" }.get() == first)
        #expect(site.ask("c", .get).entry?.text == "3")
    }

    @Test(arguments: ["a", "b"], [1, 5])
    func aBackupOfARunningVoterIsReportedAfterAPowerCutOfAll(writer: String, writes: Int) {
        site.ask("a", .put("old"))
        site.heal()
        let image = site["a"].records
        site.stop("c")
        for number in 1...writes { site.ask(writer, .put("lost \(number)")) }
        site.scheduler.run(for: .milliseconds(300))
        site.stop("a", "b")
        site["a"].records = image
        for name in ["a", "c"] { site.cluster.start(site[name]) }
        #expect(site.ask("a", .get).entry?.text == "old")
        site.heal()
        #expect(site.cluster.reportedLosses.contains("a has voted with an old copy of its store while b was away"))
    }

    @Test(arguments: [false, true]) func noRevisionReturnsWhileTheRestoredVoterIsAwayAgain(changesEpoch: Bool) throws {
        let site = Script(.linearizable(voters: ["a", "b", "c"]), names: ["a", "b", "c", "d"])
        site.ask("a", .put("old"))
        site.heal()
        let image = site["a"].records
        site.stop("c")
        let lost = try #require(site.ask("a", .put("lost")).entry?.revision)
        site.stop("a")
        site["a"].records = image
        site["b"].pausedUntil = site.scheduler.now + .seconds(10)
        for name in ["a", "c"] { site.cluster.start(site[name]) }
        // A write that fails makes the old register chosen again.
        #expect(site.ask("a", .put("x")) { $0.condition = .absent }.code == .conflict)
        if changesEpoch { _ = try site.ask("a", .addVoter("d")).get() }
        site.stop("a")
        site.scheduler.run(for: .seconds(15))
        let new = try #require(site.ask("b", .put("new")).entry?.revision)
        #expect(new != lost)
    }

    @Test(arguments: [false, true]) func afterALossListsAgreeWithReadsAndNoRevisionReturns(writesMeanwhile: Bool) throws
    {
        site.ask("a", .put("old"))
        site.heal()
        let image = site["a"].records
        site.stop("c")
        var revisions = try (1...5).map { try #require(site.ask("a", .put("lost \($0)")).entry).revision }
        site.scheduler.run(for: .seconds(3))
        site.stop("a")
        site["a"].records = image
        site["b"].pausedUntil = site.scheduler.now + .seconds(10)
        for name in ["a", "c"] { site.cluster.start(site[name]) }
        let old = try #require(site.ask("a", .get).entry)
        let change = site.ask("a", .put("new")) { $0.condition = writesMeanwhile ? .revision(old.revision) : .absent }
        if writesMeanwhile { revisions.append(try #require(change.entry).revision) }
        site.heal()
        #expect(site.cluster.reportedLosses.count == 3)
        for name in ["a", "b", "c"] { #expect(site.ask(name, .list).entry == site.ask(name, .get).entry) }
        revisions.append(try #require(site.ask("b", .put("last")).entry).revision)
        #expect(zip(revisions, revisions.dropFirst()).allSatisfy { UInt64($0)! < UInt64($1)! })
    }

    /// A register once remembered only its last eight writes, and a proposer that backed off lost track of its own.
    @Test func writesOfABusyKeyAllSucceed() {
        var results: [StateResult] = []
        func write(at node: SimulatedCluster.Node) {
            site.cluster.submit(StateRequest(.put("x"), "k"), to: node) { result in
                results.append(result)
                if results.count < 200 { write(at: node) }
            }
        }
        site.cluster.nodes.forEach(write)
        site.scheduler.run(for: .seconds(100))
        #expect(results.compactMap(\.error) == [] && Set(results.map(\.entry?.revision)).count == 202)
    }

    @Test func collectedKeysStayDeletedAndTheirRevisionsGrow() throws {
        let site = Script(ShippedModel.linearizable.model)
        let before = try #require(site.ask("c", .put("old")).entry)
        site.heal()
        site.stop("c")
        site.ask("a", .delete)
        for number in 0..<20 { site.ask("a", .delete, "other\(number)") }
        #expect(site["a"].records["k/k"] == nil && site["c"].records["k/k"] != nil)
        site.stop("b")
        site.cluster.start(site["c"])
        site.scheduler.run(for: .seconds(10))
        #expect(try site.ask("c", .get).get().entry == nil)
        #expect(try #require(site.ask("c", .put("new")).entry).revision > before.revision)
    }

    @Test func allVotersCanBeReplaced() throws {
        let site = Script(.linearizable(voters: ["a"]))
        site.ask("a", .put("1"))
        #expect(site.ask("a", .removeVoter("a")).code == .invalid)
        #expect(site.ask("a", .removeVoter("b")).error?.description == "b is not a voter; the voters are a")
        #expect(
            site.ask("a", .addVoter("x")).error?.description == "x does not run with this bucket; these do: a, b, c")
        for change in [StateRequest.Operation.addVoter("b"), .addVoter("c"), .removeVoter("a")] {
            _ = try site.ask("a", change).get()
            site.heal()
        }
        site.stop("a")
        #expect(site.ask("b", .get).entry?.text == "1")
    }

    @Test func twoLostDisksWaitForTheThirdAndReportALoss() {
        site.ask("a", .put("1"))
        site.heal()
        site.stop("a", "b", "c")
        for name in ["a", "b"] {
            site[name].records = [:]
            site.cluster.start(site[name])
        }
        #expect(site.ask("a", .get).code == .unavailable)
        site.heal()
        #expect(site.ask("a", .get).entry?.text == "1")
        #expect(site.cluster.reportedLosses.contains { $0.hasSuffix("a majority of the voters lost their stores") })
    }

    @Test(arguments: [false, true]) func anOldImageIsHarmlessOrReported(witnessIsAway: Bool) {
        site.ask("a", .put("old"))
        let image = site["a"].records
        site.stop("c")
        site.ask("a", .put("new"))
        site.scheduler.run(for: .seconds(3))
        site.stop("a")
        site["a"].records = image
        if witnessIsAway { site.isolate("b") }
        site.cluster.nodes.forEach(site.cluster.start)
        #expect(site.ask("a", .get).entry?.text == (witnessIsAway ? "old" : "new"))
        site.heal()
        #expect(site.cluster.reportedLosses.isEmpty == !witnessIsAway)
    }

    @Test func aContenderWaitsForTheWholeLeaseOfADeadHolder() throws {
        func acquire(_ lock: inout Lock) -> (token: UInt64, until: Duration)? {
            for _ in 0..<1000 {
                if case .held(let token, let until) = lock.state { return (token, until) }
                step(&lock)
            }
            return nil
        }
        func step(_ lock: inout Lock) {
            site.scheduler.run(for: max(.zero, lock.due - site.scheduler.now))
            let request = lock.request(now: site.scheduler.now)
            lock.receive(site.ask("a", .get) { $0 = request }, now: site.scheduler.now)
        }
        var (holder, contender) = (
            Lock("k", owner: "1", lease: .seconds(30)), Lock("k", owner: "2", lease: .seconds(1))
        )
        let (first, second) = (try #require(acquire(&holder)), try #require(acquire(&contender)))
        #expect(second.token > first.token && site.scheduler.now > first.until + .seconds(3))
        for _ in 0..<2 { step(&holder) }
        #expect(holder.state == .lost)
    }
}
