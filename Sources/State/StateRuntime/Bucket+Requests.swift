public import SharedState

extension Bucket {
    /// Returns the key's entry; `nil` if it has no value.
    public func get(_ key: BucketKey, session: StateSession? = nil) async throws(StateError) -> StateEntry? {
        try await send(StateRequest(.get, key), session).entry
    }

    /// Writes a text, and returns the new entry with its revision.
    ///
    /// A `condition` makes the write a compare-and-set, which fails with `conflict`. After the error `unknown`, repeat
    /// the write with the same `idempotencyKey`, and it is applied only once. Both need a linearizable bucket.
    @discardableResult
    public func put(
        _ key: BucketKey, _ text: String, if condition: StateRequest.Condition? = nil, idempotencyKey: String? = nil,
        session: StateSession? = nil
    ) async throws(StateError) -> StateEntry {
        let request = StateRequest(.put(text), key, if: condition, idempotencyKey: idempotencyKey)
        guard let entry = try await send(request, session).entry else {
            throw StateError(.unknown, "the model has answered a write of \(key) without an entry")
        }
        return entry
    }

    /// Deletes a key. Without a `condition`, it is no error if the key has no value.
    public func delete(
        _ key: BucketKey, if condition: StateRequest.Condition? = nil, idempotencyKey: String? = nil,
        session: StateSession? = nil
    ) async throws(StateError) {
        try await send(StateRequest(.delete, key, if: condition, idempotencyKey: idempotencyKey), session)
    }

    /// Returns the entries of this replica, sorted by key. In every model they may lag behind other replicas.
    ///
    /// After its start, a linearizable replica answers only when it has caught up with a majority.
    public func list(prefix: BucketKey = "", session: StateSession? = nil) async throws(StateError) -> [StateEntry] {
        try await send(StateRequest(.list, prefix), session).entries
    }

    /// Adds to a counter of an eventual or causal bucket, and returns its sum at this replica.
    @discardableResult
    public func add(_ amount: Int64, to key: BucketKey, session: StateSession? = nil) async throws(StateError) -> Int64
    {
        guard case .counter(let sum) = try await send(StateRequest(.add(amount), key), session).entry?.value else {
            throw StateError(.unknown, "the model has answered an addition to \(key) without a counter")
        }
        return sum
    }

    /// Adds an element to a set of an eventual or causal bucket.
    public func insert(_ element: String, into key: BucketKey, session: StateSession? = nil) async throws(StateError) {
        try await send(StateRequest(.insert(element), key), session)
    }

    /// Removes an element from a set of an eventual or causal bucket.
    public func remove(_ element: String, from key: BucketKey, session: StateSession? = nil) async throws(StateError) {
        try await send(StateRequest(.remove(element), key), session)
    }

    /// Makes a running replica a voter of a linearizable bucket.
    public func addVoter(_ replica: String) async throws(StateError) {
        try await send(StateRequest(.addVoter(replica)), nil)
    }

    /// Ends a replica's part in the majority of a linearizable bucket.
    public func removeVoter(_ replica: String) async throws(StateError) {
        try await send(StateRequest(.removeVoter(replica)), nil)
    }

    @discardableResult
    private func send(_ request: StateRequest, _ session: StateSession?) async throws(StateError) -> StateResponse {
        var request = request
        request.session = session?.token
        let response = try await perform(request).mapError(explained).get()
        if let token = response.session { session?.token = token }
        return response
    }

    /// Adds the problems of the model and the transport to an error that they may have caused.
    func explained(_ error: StateError) -> StateError {
        guard [.unavailable, .unknown].contains(error.code), !error.isCancellation else { return error }
        let problems = status.warnings + unreachablePeers.sortedByKey.map { "\($0.key): \($0.value)" }
        guard !problems.isEmpty else { return error }
        return StateError(error.code, "\(error) (\(problems.joined(separator: "; ")))")
    }
}
