import Synchronization

/// Carries the messages of one replica to its peers. Messages may be lost, delayed, repeated and reordered, but their
/// sender must be authentic.
///
/// ``InMemoryNetwork`` has one for tests. The product `StateNetwork` has one for real networks.
public protocol StateTransport: Sendable {
    /// The name of this replica, unique among its peers. A replica keeps its name over restarts.
    var replica: String { get }

    /// Serves one run of a bucket until the task is cancelled. An error ends the run of the bucket.
    ///
    /// Call ``StateEndpoint/setPeers(alive:known:)`` when the transport is ready. Then send each message of
    /// ``StateEndpoint/outgoing``, and pass arriving ones to ``StateEndpoint/receive(_:from:)``.
    func run(_ endpoint: StateEndpoint) async throws
}

/// A running bucket as its transport sees it. All its methods may be called from any thread, and none blocks.
public final class StateEndpoint: Sendable {
    /// The waiting requests of a replica, each with a message to all voters, twice.
    private static let outgoingLimit = 4096
    package static let problemLimit = 64

    /// The name of the bucket. Messages are for the bucket of this name at the peer.
    public let bucket: String
    /// The name of the model. A peer with another model must not get the messages.
    public let model: String
    /// The messages to send, of up to 2 MiB each. If 4,096 wait, the oldest are dropped.
    public let outgoing: AsyncStream<(message: [UInt8], peer: String)>

    private let sender: AsyncStream<(message: [UInt8], peer: String)>.Continuation
    private let owner: Bucket
    private let reasons = Mutex<[String: String]>([:])

    init(of owner: Bucket, bucket: String, model: String) {
        self.owner = owner
        self.bucket = bucket
        self.model = model
        (outgoing, sender) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(Self.outgoingLimit))
    }

    /// Delivers a message of a peer.
    public func receive(_ message: [UInt8], from peer: String) { owner.receive(message, from: peer) }

    /// Names the other replicas: those that seem to be alive, and all. A transport without failure detection passes all
    /// for both.
    public func setPeers(alive: [String], known: [String]) { owner.setPeers(alive: alive, known: known) }

    /// Sets the reason why messages to or from a peer fail, or clears it with `nil`. See ``Bucket/unreachablePeers``.
    public func setProblem(_ reason: String?, with peer: String) {
        reasons.withLock { if $0[peer] != nil || $0.count < Self.problemLimit { $0[peer] = reason } }
    }

    /// Returns `true` if the peer's model is this bucket's, and otherwise records that as a problem.
    package func accepts(model other: String, of peer: String) -> Bool {
        if other != model {
            setProblem("its model of \(bucket) is \(other), and this replica's is \(model)", with: peer)
        }
        return other == model
    }

    var problems: [String: String] { reasons.withLock { $0 } }

    func send(_ message: [UInt8], to peer: String) { sender.yield((message, peer)) }
}
