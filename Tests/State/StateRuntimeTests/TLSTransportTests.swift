import SharedState
import StateNetwork
import StateRuntime
import TestKit
import Testing

@Suite(.timeLimit(.minutes(10))) struct TLSTransportTests {
    let key = ClusterKey()
    let addresses: [String: String]

    init() throws {
        let ports = try (0..<3).map { _ in try MosquittoBroker.freePort() }
        addresses = ["a": "127.0.0.1:\(ports[0])", "b": "localhost:\(ports[1])", "c": "127.0.0.1:\(ports[2])"]
    }

    func bucket(
        _ replica: String, _ model: any ConsistencyModel = .eventual, key: ClusterKey? = nil,
        addresses: [String: String]? = nil
    ) throws -> Bucket {
        let transport = try TLSTransport(replica: replica, addresses: addresses ?? self.addresses, key: key ?? self.key)
        return Bucket("test", model: model, store: MemoryStateStore(), transport: transport)
    }

    @Test func twoBucketsShareAPortAndOpenItAgain() async throws {
        let transports = try ["a", "b", "c"].map { try TLSTransport(replica: $0, addresses: addresses, key: key) }
        let locks = transports.map { Bucket("locks", model: .linearizable(), store: MemoryStateStore(), transport: $0) }
        let notes = transports.map { Bucket("notes", model: .eventual, store: MemoryStateStore(), transport: $0) }
        for round in ["1", "2"] {
            try await Bucket.run(locks + notes) {
                try await locks[0].waitUntilAvailable()
                try await locks[0].put("k", "lock \(round)")
                try await notes[2].put("k", "note \(round)")
                #expect(try await locks[1].get("k")?.text == "lock \(round)")
                #expect(await notes[1].watch("k").compactMap { $0?.text }.first { _ in true } == "note \(round)")
            }
        }
    }

    @Test func aLateReplicaGetsABucketThatNeedsSeveralFrames() async throws {
        let (a, b) = try (bucket("a"), bucket("b"))
        try await a.run {
            for number in 0..<50 { try await a.put("k\(number)", String(repeating: "x", count: 4000)) }
            try await until("b is missed") { a.unreachablePeers["b"] != nil }
            try await b.run {
                try await until("b has all") { try await b.list().count == 50 }
                try await until("b is not missed") { a.unreachablePeers["b"] == nil }
            }
        }
    }

    @Test(arguments: ["different key", "is causal", "address for c", "not in this replica's addresses"])
    func aMistakeInTheSettingsIsNamedAndNothingIsShared(problem: String) async throws {
        var (own, theirs) = (addresses, addresses)
        if problem == "address for c" { (theirs["a"], theirs["c"]) = (theirs["c"], theirs["a"]) }
        if problem.hasPrefix("not in") { own["b"] = nil }
        let a = try bucket("a", addresses: own)
        let b = try bucket(
            "b", problem == "is causal" ? .causal : .eventual, key: problem == "different key" ? ClusterKey() : key,
            addresses: theirs)
        try await Bucket.run([a, b]) {
            try await b.put("k", "1")
            try await until("a names the problem") { a.unreachablePeers["b"]?.contains(problem) == true }
            #expect(try await a.list() == [])
        }
    }

    @Test func anUnlistedReplicaIsForgottenWhenItStops() async throws {
        let (a, b) = try (bucket("a", addresses: addresses.filter { $0.key != "b" }), bucket("b"))
        try await a.run {
            try await b.run { try await until("b is named") { a.unreachablePeers["b"] != nil } }
            try await until("b is forgotten") { a.unreachablePeers["b"] == nil }
        }
    }

    @Test func aPeerThatDropsTheMessagesIsNamedAtTheSender() async throws {
        var swapped = addresses
        (swapped["a"], swapped["c"]) = (swapped["c"], swapped["a"])
        let transport = try TLSTransport(replica: "c", addresses: addresses, key: key)
        let c = Bucket("misspelled", model: .eventual, store: MemoryStateStore(), transport: transport)
        let (a, b) = try (bucket("a"), bucket("b", addresses: swapped))
        try await Bucket.run([a, b, c]) {
            for (bucket, peer) in [(b, "a"), (c, "a"), (a, "c")] {
                try await until("\(bucket.replica) names \(peer)") {
                    bucket.unreachablePeers[peer]?.hasPrefix("it does not answer") == true
                }
            }
        }
    }

    @Test func aPortInUseIsThrownBeforeTheWorkBegins() async throws {
        let (first, second) = try (bucket("a"), bucket("a"))
        try await first.run {
            let error = await #expect(throws: TransportError.self) {
                try await second.run { _ = Issue.record("it began") }
            }
            #expect(error?.description.contains(addresses["a"]!) == true)
        }
    }

    @Test(arguments: [
        ["b": "h:1"], ["a": "h"], ["a": "h:0"], ["a": "::1:7"], ["a": "tcp://h:1"], ["a": "h:1", "b": "h:1"],
        ["a": "h:1", "": "h:2"],
    ])
    func badAddressesAreRefused(addresses: [String: String]) {
        #expect(throws: TransportError.self) { try TLSTransport(replica: "a", addresses: addresses, key: key) }
    }

    @Test func aKeyIsCheckedAndNeverShown() throws {
        let hex = String(repeating: "5a", count: 32)
        var shown = "\(try ClusterKey(hex: hex + "\n"))"
        dump(try ClusterKey(hex: hex), to: &shown)
        #expect(!shown.contains("5a5a") && !shown.contains("- 90"))
        #expect(throws: TransportError.self) { try ClusterKey(hex: "secret") }
        #expect(throws: TransportError.self) { try ClusterKey(file: Folder().path + "/none") }
    }
}
