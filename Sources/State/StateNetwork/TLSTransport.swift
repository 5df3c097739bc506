import ClusterLink
import Model
import SharedState
public import StateRuntime

/// Connects replicas over TCP with TLS 1.3, as Covey's gateways are connected.
///
/// The replicas derive their certificates from one ``ClusterKey``, so nothing expires and wrong clocks do not matter.
/// Several buckets may share a transport and its port. It listens while at least one of them runs.
public final class TLSTransport: StateTransport {
    struct Settings: Sendable {
        let replica: String
        let host: String
        let port: Int
        let peers: [String: (host: String, port: Int)]
        let key: ClusterKey
    }

    /// The name of this replica.
    public let replica: String
    private let listener: SharedListener

    /// Makes the transport of one replica. It opens its port when a bucket runs.
    ///
    /// - Parameters:
    ///   - replica: The name of this replica: 1 to 64 bytes.
    ///   - addresses: `HOST:PORT` of every replica by its name, this one included. Write an IPv6 address in brackets.
    ///     A host name is looked up again when its replica cannot be reached.
    ///   - key: The same key on all replicas.
    ///   - listen: The `IP:PORT` to listen at, such as `0.0.0.0:7400` in a container. The default is this replica's
    ///     address. If that has a host name other than `localhost`, the default is all IPv4 addresses.
    public init(replica: String, addresses: [String: String], key: ClusterKey, listen: String? = nil)
        throws(TransportError)
    {
        var peers: [String: (host: String, port: Int)] = [:]
        for (name, address) in addresses.sortedByKey {
            guard PeerAddress(name) != nil else {
                throw TransportError("the name of a replica must have 1 to \(PeerAddress.maxBytes) bytes: \"\(name)\"")
            }
            if let other = addresses.keys.first(where: { $0 > name && addresses[$0] == address }) {
                throw TransportError("\(name) and \(other) have the same address, \(address)")
            }
            peers[name] = try Self.parts(of: address, "the address of \(name)")
        }
        guard var own = peers.removeValue(forKey: replica) else {
            let names = addresses.keys.sorted().joined(separator: ", ")
            throw TransportError("the addresses must include this replica, \(replica); they have: \(names)")
        }
        if let listen {
            own = try Self.parts(of: listen, "listen")
        } else if PeerAddress(ip: own.host, port: own.port) == nil {
            own.host = own.host == "localhost" ? "127.0.0.1" : "0.0.0.0"
        }
        self.replica = replica
        listener = SharedListener(Settings(replica: replica, host: own.host, port: own.port, peers: peers, key: key))
    }

    private static func parts(of address: String, _ label: String) throws(TransportError) -> (host: String, port: Int) {
        guard let parts = PeerAddress.parts(of: address), !parts.host.contains(where: { $0 == "/" || $0.isWhitespace }),
            address.hasPrefix("[") == parts.host.contains(":")
        else { throw TransportError("\(label) must be HOST:PORT or [IPv6]:PORT, not \"\(address)\"") }
        return parts
    }

    /// Serves a bucket. Throws ``TransportError`` if the port cannot be opened.
    public func run(_ endpoint: StateEndpoint) async throws {
        guard (1...PeerStreams.bucketNameBytes).contains(endpoint.bucket.utf8.count) else {
            throw TransportError("the name of a bucket must have 1 to \(PeerStreams.bucketNameBytes) bytes")
        }
        try await listener.use { streams in try await streams.serve(endpoint) }
    }
}

/// Keeps one ``PeerStreams`` listening while any bucket uses it.
private actor SharedListener {
    private let settings: TLSTransport.Settings
    private var users = 0
    private var current: (streams: PeerStreams, run: Task<Void, Never>)?
    /// The previous run, which may still have the port.
    private var previous: Task<Void, Never>?

    init(_ settings: TLSTransport.Settings) { self.settings = settings }

    func use(_ body: @Sendable (PeerStreams) async throws -> Void) async throws {
        let (streams, run) = current ?? start()
        current = (streams, run)
        users += 1
        var failure: (any Error)?
        do { try await body(streams) } catch { failure = error }
        users -= 1
        if users == 0 {
            current = nil
            previous = run
            run.cancel()
            await run.value
        }
        if let failure { throw failure }
    }

    private func start() -> (PeerStreams, Task<Void, Never>) {
        let streams = PeerStreams(settings)
        let run = Task { [previous] in
            await previous?.value
            await streams.run()
        }
        return (streams, run)
    }
}
