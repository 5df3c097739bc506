public import SharedState

/// The rules that every consistency model must keep, whatever its guarantee. ``Simulation`` checks the guarantee.
public enum ModelContract {
    /// Checks each rule on a new ``ScriptedCluster`` with the replicas `a`, `b` and `c`, and returns those that are not
    /// kept. A model may refuse all operations but get, put and delete with the error `invalid`.
    public static func violations(of model: any ConsistencyModel) -> [ContractViolation] {
        if let problem = ScriptedCluster(model: model).heal() {
            return [ContractViolation(rule: "a bucket with the replicas a, b and c becomes available", detail: problem)]
        }
        let rules: KeyValuePairs<String, (ScriptedCluster) throws -> Void> = [
            "a replica reads its own writes and deletions": readsOwnWrites,
            "all replicas get the entries, sorted by the bytes of their keys": replicates,
            "watchers get every change": informsWatchers,
            "acknowledged writes survive a power cut of all replicas": survivesPowerCut,
            "a replica catches up after an absence": catchesUp,
            "every operation is performed, or refused as invalid": answersEveryOperation,
            "one seed gives one history": { _ in try isDeterministic(model) },
        ]
        return rules.compactMap { rule, check in
            do {
                let cluster = ScriptedCluster(model: model)
                try check(cluster)
                try require(cluster.cluster.unreadable, is: [], "the list of failed starts")
                let ignored = cluster.cluster.nodes.reduce(0) { $0 + ($1.replica?.ignoredMessages ?? 0) }
                try require(ignored, is: 0, "the number of unreadable messages")
                return nil
            } catch {
                return ContractViolation(rule: rule, detail: "\(error)")
            }
        }
    }

    private static func readsOwnWrites(_ cluster: ScriptedCluster) throws {
        try require(cluster.ask(.get, "k").entry, is: nil, "the entry of a new key")
        var revisions: Set<String?> = []
        for text in ["one", "", "zwei\nß"] {
            let written = try cluster.ask(.put(text), "k").entry
            try require(written?.text, is: text, "the answer to a put")
            try require(cluster.ask(.get, "k").entry, is: written, "the entry after a put")
            revisions.insert(written?.revision)
        }
        try require(revisions.count, is: 3, "the number of revisions of three writes")
        try cluster.ask(.delete, "k")
        try require(cluster.ask(.get, "k").entry, is: nil, "the entry after a delete")
    }

    private static func replicates(_ cluster: ScriptedCluster) throws {
        // The first two are equal as strings.
        try cluster.ask(.put("3"), "\u{E9}", at: "a")
        try cluster.ask(.put("1"), "e\u{301}", at: "b")
        try cluster.ask(.put("2"), "f", at: "c")
        try cluster.requireEverywhere(["1", "2", "3"])
    }

    private static func informsWatchers(_ cluster: ScriptedCluster) throws {
        for operation in [StateRequest.Operation.put("1"), .put("2"), .delete] {
            try cluster.ask(operation, "k")
            cluster.heal()
            for name in cluster.replicas {
                let watched = cluster.node(name).watched.sortedByKey.map(\.value)
                try require(watched, is: cluster.entries(at: name), "the watchers' view at \(name)")
            }
        }
    }

    private static func survivesPowerCut(_ cluster: ScriptedCluster) throws {
        try cluster.ask(.put("1"), "deleted")
        try cluster.ask(.delete, "deleted")
        try cluster.ask(.put("2"), "kept")
        cluster.cutPower(of: "a", "b", "c")
        try cluster.requireEverywhere(["2"])
        try cluster.ask(.put("3"), "kept")
        try cluster.requireEverywhere(["3"])
    }

    private static func catchesUp(_ cluster: ScriptedCluster) throws {
        try cluster.ask(.put("1"), "deleted")
        cluster.heal()
        cluster.cutPower(of: "c")
        try cluster.ask(.delete, "deleted")
        try cluster.ask(.put("2"), "new")
        cluster.run(for: .seconds(1))
        try cluster.requireEverywhere(["2"])
    }

    private static func answersEveryOperation(_ cluster: ScriptedCluster) throws {
        let requests = [
            StateRequest(.list), StateRequest(.add(1), "counter"), StateRequest(.insert("x"), "set"),
            StateRequest(.remove("x"), "set"), StateRequest(.addVoter("a")), StateRequest(.put("1"), "k", if: .absent),
        ]
        for request in requests {
            guard case .failure(let error) = cluster.perform(request, at: "a"), error.code != .invalid else { continue }
            throw Mismatch(description: "\(request.operation) ends with \(error.code): \(error)")
        }
        try cluster.ask(.put("2"), "k")
        if case .success = cluster.perform(StateRequest(.put("3"), "k", if: .absent), at: "a") {
            throw Mismatch(description: "a write succeeds although its condition does not hold")
        }
    }

    private static func isDeterministic(_ model: any ConsistencyModel) throws {
        var simulation = Simulation(model: model, store: .disk, properties: [])
        simulation.duration = .seconds(10)
        let traces = (0..<2).map { _ in
            var lines: [String] = []
            _ = simulation.run(seed: 1) { lines.append($0) }
            return lines
        }
        for (first, second) in zip(traces[0], traces[1]) { try require(second, is: first, "a line of the second run") }
    }
}

extension ScriptedCluster {
    @discardableResult
    fileprivate func ask(_ operation: StateRequest.Operation, _ key: BucketKey, at replica: String = "a") throws
        -> StateResponse
    {
        do { return try perform(StateRequest(operation, key), at: replica).get() } catch {
            throw Mismatch(description: "\(operation) of \(key) at \(replica) ends with \(error.code): \(error)")
        }
    }

    fileprivate func requireEverywhere(_ texts: [String]) throws {
        try require(heal(), is: nil, "the problem after all faults have ended")
        for name in replicas { try require(entries(at: name).compactMap(\.text), is: texts, "the list at \(name)") }
    }
}
