public import SharedState

/// What the clients of a bucket asked and saw, in a simulation or on real replicas.
public struct StateHistory: Sendable {
    /// One request. The checkers need each text and element to be written only once.
    public struct Operation: Sendable {
        /// A session makes one request at a time, with the token of its latest response.
        public var session: Int
        /// The replica that was asked. It must get another name here when it loses its store.
        public var replica: String
        /// The request.
        public var request: StateRequest
        /// From the request to its result, on one clock for all clients.
        public var time: ClosedRange<Duration>
        /// The error `unknown` if there was no answer.
        public var result: StateResult
        /// The replica lost its store before its peers were sure to have the write.
        public var mayBeLost = false

        /// Records a request.
        public init(
            session: Int, replica: String, request: StateRequest, time: ClosedRange<Duration>, result: StateResult
        ) {
            self.session = session
            self.replica = replica
            self.request = request
            self.time = time
            self.result = result
        }

        /// `nil` if the request did not succeed.
        public var response: StateResponse? { if case .success(let response) = result { response } else { nil } }
        /// `nil` if the request succeeded.
        public var error: StateError.Code? { if case .failure(let error) = result { error.code } else { nil } }
        /// `true` for a write that was applied, or may have been.
        public var mayHaveEffect: Bool { request.isWrite && (error == nil || error == .unknown) }
        /// The text of a put.
        public var written: String? { if case .put(let text) = request.operation { text } else { nil } }

        var summary: String {
            let answer = error?.rawValue ?? response?.entry.map { "\($0.value)" } ?? "no value"
            return "\(request.operation) of \(request.key) at \(replica), \(time.lowerBound): \(answer)"
        }
    }

    /// In the order of their results.
    public var operations: [Operation] = []
    /// The entries of each replica, after all faults have ended and messages have arrived.
    public var final: [[StateEntry]] = []
    /// The accesses that a resource behind a `Lock` allowed, in order. Each acquisition has its own number.
    public var accesses: [Int] = []

    /// Makes an empty history.
    public init() {}

    /// The operations of each key, in the order of the keys.
    var byKey: [(key: BucketKey, value: [Operation])] {
        Dictionary(grouping: operations, by: \.request.key).sortedByKey
    }
}

extension [StateHistory.Operation] {
    /// The beginnings and ends of the operations in the order of time.
    var events: [(time: Duration, isEnd: Bool, index: Int)] {
        let all = indices.flatMap { [(self[$0].time.lowerBound, false, $0), (self[$0].time.upperBound, true, $0)] }
        return all.sorted { $0.0 == $1.0 ? !$0.1 && $1.1 : $0.0 < $1.0 }
    }
}
