import FoundationEssentials
import Model
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import TLS

/// PEM files for a receiver with TLS.
package struct ReceiverTLS: Sendable {
    package let certFile: String
    package let keyFile: String
    /// If set, clients need a certificate that this authority signed.
    package let clientCAFile: String?

    package init(certFile: String, keyFile: String, clientCAFile: String? = nil) {
        self.certFile = certFile
        self.keyFile = keyFile
        self.clientCAFile = clientCAFile
    }
}

/// The reaction of a receiver to a batch.
package enum ReceiverMode: Hashable, Sendable {
    /// Stores it and echoes log, base and count.
    case accept
    /// Stores it and answers 204 without a body, like a receiver that does not confirm batches.
    case acceptSilently
    /// Answers with this status and stores nothing.
    case status(Int)
    /// Answers 429 with this `Retry-After`.
    case tooMany(retryAfter: String)
    /// Answers `status` if the batch has a reading of this device, and accepts other batches.
    case poison(status: Int, device: String)
    /// Never answers.
    case hang
    /// Stores it and resets the connection.
    case resetAfterCommit
    case redirect(to: String)
    /// Answers 200 with a web page.
    case captivePortal
    /// Stores it and echoes another batch.
    case wrongEcho
}

/// An HTTP receiver of native batches. It stores each reading once, checks the contract, and fails on demand.
package final class HTTPReceiver: Sendable {
    /// Gets a batch and the headers of its request, with names in lower case. Returns the number of new readings.
    package typealias BatchHandler = @Sendable ([ReceivedReading], [String: String]) -> Int

    let store: ReceiverStore
    private let tls: ReceiverTLS?
    private let running = Mutex<(group: MultiThreadedEventLoopGroup, channel: any Channel)?>(nil)

    /// `taker` replaces the receiver's memory: it gets each batch, and returns the number of new readings. Use it for
    /// long runs, whose readings would not fit into memory.
    package convenience init(tls: ReceiverTLS? = nil, taker: (@Sendable ([ReceivedReading]) -> Int)? = nil) {
        let witness: BatchHandler? = if let taker { { batch, _ in taker(batch) } } else { nil }
        self.init(tls: tls, witness: witness)
    }

    /// `witness` is a taker that also gets the headers of the request, which can name the gateway that sent the batch.
    package init(tls: ReceiverTLS? = nil, witness: BatchHandler?) {
        self.tls = tls
        store = ReceiverStore(taker: witness)
    }

    /// Starts to listen, and returns the port. Can be called again after ``stop()``; received readings are kept.
    /// - Parameter port: 0 selects a free port.
    @discardableResult
    package func start(host: String = "127.0.0.1", port: Int = 0) async throws -> Int {
        let context = try tls.map { try Self.context($0) }
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let store = store
        let bootstrap = ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: 64)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let context { try channel.pipeline.syncOperations.addHandler(try TLSHandler(context)) }
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                    try channel.pipeline.syncOperations.addHandler(ReceiverHandler(store: store))
                }
            }
        do {
            let channel = try await bootstrap.bind(host: host, port: port).get()
            running.withLock { $0 = (group, channel) }
            return channel.localAddress?.port ?? port
        } catch {
            try? await group.shutdownGracefully()
            throw error
        }
    }

    /// Closes the port and every connection.
    package func stop() async {
        let stopped = running.withLock { running in
            defer { running = nil }
            return running
        }
        guard let stopped else { return }
        try? await stopped.channel.close()
        try? await stopped.group.shutdownGracefully()
    }

    /// Applies to requests that arrive after it is set.
    package var mode: ReceiverMode {
        get { store.mode }
        set { store.mode = newValue }
    }

    /// Delay of each answer in milliseconds.
    package var latency: Int64 {
        get { store.latency }
        set { store.latency = newValue }
    }

    package func snapshot() -> ReceiverSnapshot { store.snapshot() }

    /// Distinct readings in the order of their first arrival.
    package func readings() -> [ReceivedReading] { store.readings() }

    /// Returns when `count` distinct readings have arrived.
    package func waitForReadings(_ count: Int, within limit: Duration = hangLimit) async throws {
        try await until("the receiver has \(count) readings", within: limit) { snapshot().readings >= count }
    }

    /// Returns when `count` requests have been read in full, answered or not.
    package func waitForRequests(_ count: Int) async throws {
        try await until("the receiver has \(count) requests") { snapshot().requests >= count }
    }

    private static func context(_ tls: ReceiverTLS) throws -> TLSContext {
        let identity = TLSContext.Identity(
            chain: try Certificate.all(pem: Self.text(tls.certFile)), key: try PrivateKey(pem: Self.text(tls.keyFile)))
        let authorities = try tls.clientCAFile.map { try Certificate.all(pem: Self.text($0)) }
        return try TLSContext(.server, .tls12AndLater, identity: identity, authorities: authorities)
    }

    private static func text(_ path: String) throws -> String { try String(contentsOfFile: path, encoding: .utf8) }
}
