package import Model
import NIOCore
import NIOPosix
import Synchronization
import TLS

/// The transport to the peers: datagrams over UDP and streams over TCP, both at one port. Datagrams are sealed with the
/// group key, streams use TLS 1.3 between gateways that have it. Input from strangers is counted and ignored, and no
/// input ends the link.
///
/// The link transports bytes without interpreting them. Messages that are sent while it does not run are lost, as on
/// any network.
package final class ClusterLink: Sendable {
    /// Valid datagrams that may wait for the gateway. Further ones are lost.
    static let maxWaiting = 512
    /// Incoming streams: a few more than there can be gateways, and those that are not authenticated yet, see
    /// ``PendingConnections``.
    static let maxInbound = 1200 + PendingConnections.maxConnections

    private let settings: Settings
    private let receiver: Receiver
    private let cipher: DatagramCipher
    private let counters = LinkCounters()
    private let certificates: Mutex<PeerCertificates>
    private let peerKeys: PeerKeys
    private let outbound: OutboundStreams
    private let inboundStreams = InboundStreams()
    private let waiting = Atomic<Int>(0)
    private let inbound = Atomic<Int>(0)
    private let pending = PendingConnections()

    private struct Running {
        let group: any EventLoopGroup
        let datagrams: DatagramSender?
    }

    private let running = Mutex<Running?>(nil)

    /// Throws if no certificates can be derived from the keys, or the configured ones cannot be used.
    package init(_ settings: Settings, keys: KeyRing, receiver: Receiver) throws(LinkError) {
        self.settings = settings
        self.receiver = receiver
        cipher = DatagramCipher(keys, node: settings.node, start: settings.start)
        certificates = Mutex(try Self.certificates(keys, settings.certificates))
        let peerKeys = PeerKeys(keys)
        self.peerKeys = peerKeys
        let hello = StreamHello(node: settings.node, start: settings.start, address: settings.address)
        outbound = OutboundStreams(hello: hello, counters: counters) { peer in
            peerKeys.lost(peer)
            receiver.unreachable(peer)
        }
    }

    private static func certificates(
        _ keys: KeyRing, _ files: CertificateFiles?
    ) throws(LinkError) -> PeerCertificates {
        if let files {
            let own = try OwnCertificates(files)
            let wrong = own.findings(files, now: wallSeconds()).first { $0.isFault && $0.file == .key }
            if let wrong { throw LinkError("no certificates for the cluster: \(wrong.text)") }
            do { return try PeerCertificates(own) } catch {
                throw LinkError("no certificates for the cluster: \(files.certificate), \(files.key): \(error)")
            }
        }
        do { return try PeerCertificates(keys) } catch { throw LinkError("no certificates for the cluster: \(error)") }
    }

    /// Reads configured certificates again. Throws if they cannot be used, and keeps the previous ones in this case.
    ///
    /// - Returns: `true` if they have changed.
    package func renewCertificates() throws(LinkError) -> Bool {
        guard let files = settings.certificates else { return false }
        let made = try Self.certificates(keys, files)
        let before = certificates.withLock { before in
            defer { before = made }
            return before.own
        }
        let hasOtherTrust =
            before?.authorities != made.own?.authorities || before?.revocations != made.own?.revocations
        // Peers that are still trusted connect again.
        if hasOtherTrust { inboundStreams.endAll() }
        let isNew = hasOtherTrust || before?.chain != made.own?.chain
        if isNew { outbound.retireAll() }
        return isNew
    }

    /// A message if this gateway's configured certificate has expired or soon will; otherwise `nil`.
    package var certificateRemark: String? { certificates.withLock { $0.own }?.validity(now: wallSeconds()) }

    /// Installs other keys. Streams of removed keys end. Streams that this gateway opened are replaced if the primary
    /// key has changed or a key was removed.
    package func install(_ keys: KeyRing) throws(LinkError) {
        let made = try Self.certificates(keys, settings.certificates)
        let before = self.keys
        certificates.withLock { $0 = made }
        cipher.install(keys)
        peerKeys.install(keys)
        if before.primary != keys.primary || !before.keys.allSatisfy({ keys.key($0.id) != nil }) {
            outbound.retireAll()
        }
        inboundStreams.end(besides: keys)
    }

    /// Sets the peers that have the primary key, independent of the keys that they have used.
    package func setPeersWithPrimaryKey(to peers: [PeerAddress]) { peerKeys.update(peersWithPrimaryKey: peers) }

    /// Sets a new address at which peers reach this gateway.
    package func move(to address: PeerAddress) {
        outbound.setHello(StreamHello(node: settings.node, start: settings.start, address: address))
    }

    /// The reason why the last stream to `peer` failed; `nil` if it did not, or if there was none.
    package func failure(to peer: PeerAddress) -> String? { outbound.failure(to: peer) }

    package var counts: LinkCounts { counters.all }
    package var keys: KeyRing { cipher.keys }

    // MARK: Sending

    package func send(datagram payload: [UInt8], to peer: PeerAddress) {
        guard let sender = running.withLock({ $0?.datagrams }),
            let address = peer.socketAddress(onIPv6: sender.usesIPv6)
        else { return counters.add { $0.datagramsUnsent += 1 } }
        for key in peerKeys.forDatagrams(to: peer) {
            let sealed = cipher.seal(payload, with: key)
            guard sender.send(sealed, to: address) else {
                counters.add { $0.datagramsUnsent += 1 }
                continue
            }
            counters.add {
                $0.datagramsSent += 1
                $0.datagramBytesSent += UInt64(sealed.count)
            }
        }
    }

    package func send(frame: [UInt8], to peer: PeerAddress) {
        guard let group = running.withLock({ $0?.group }) else { return receiver.unreachable(peer) }
        outbound.send(frame, to: peer, on: group) {
            let key = peerKeys.forStream(to: peer)
            return certificates.withLock { $0.client(key) }
        }
    }

    // MARK: Running

    /// Listens until the task is cancelled. Throws ``LinkError`` if that is not possible. `ready` is called with the
    /// port.
    package func run(ready: @Sendable (Int) -> Void = { _ in }) async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let result: Result<Void, any Error>
        do {
            try await serve(group, ready)
            result = .success(())
        } catch {
            result = .failure(error)
        }
        running.withLock { $0 = nil }
        outbound.endAll()
        try? await group.shutdownGracefully()
        if !Task.isCancelled { try result.get() }
    }

    private func serve(_ group: MultiThreadedEventLoopGroup, _ ready: @Sendable (Int) -> Void) async throws {
        let datagrams = settings.hasDatagrams ? try await bind("UDP") { try await self.bindDatagrams(group) } : nil
        let port = datagrams?.localAddress?.port ?? settings.port
        let streams = try await bind("TCP") { try await self.bindStreams(group, port: port) }
        let sender = try await datagrams.map(DatagramSender.make)?.get()
        running.withLock { $0 = Running(group: group, datagrams: sender) }
        ready(port)
        let cleanup = group.next().scheduleRepeatedTask(initialDelay: .seconds(10), delay: .seconds(10)) { _ in
            self.outbound.endIdle()
        }
        defer { cleanup.cancel() }
        // The link ends with its first socket.
        let first = datagrams ?? streams
        try await withTaskCancellationHandler {
            try await first.closeFuture.get()
        } onCancel: {
            first.close(promise: nil)
        }
        streams.close(promise: nil)
        if !Task.isCancelled { throw LinkError("\(settings.host):\(port): the socket was closed") }
    }

    private func bind(_ what: String, _ body: () async throws -> any Channel) async throws(LinkError) -> any Channel {
        do { return try await body() } catch {
            throw LinkError("\(settings.listenSetting) = \(settings.host):\(settings.port): \(what): \(error)")
        }
    }

    private func bindDatagrams(_ group: any EventLoopGroup) async throws -> any Channel {
        try await DatagramBootstrap(group: group)
            .channelOption(.socketOption(.so_reuseaddr), value: 1)
            .channelOption(.socketOption(.so_broadcast), value: 1)
            // One buffer is divided among the datagrams of one read.
            .channelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 16 * 2048))
            .channelOption(.datagramVectorReadMessageCount, value: 16)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(DatagramReader { self.received($0, from: $1) })
                }
            }
            .bind(host: settings.host, port: settings.port).get()
    }

    private func bindStreams(_ group: any EventLoopGroup, port: Int) async throws -> any Channel {
        try await ServerBootstrap(group: group)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            // A peer that finds the queue full connects a second later. Connections of strangers leave the queue at
            // once.
            .serverChannelOption(.backlog, value: 1024)
            .serverChannelOption(.maxMessagesPerRead, value: 32)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 16 << 10))
            .childChannelInitializer { self.configure($0) }
            .bind(host: settings.host, port: port).get()
    }

    private func configure(_ channel: any Channel) -> EventLoopFuture<Void> {
        let isAccepted = inbound.wrappingAdd(1, ordering: .relaxed).newValue <= Self.maxInbound
        channel.closeFuture.whenComplete { _ in self.inbound.wrappingSubtract(1, ordering: .relaxed) }
        guard isAccepted else {
            counters.refuse("streams beyond \(Self.maxInbound)")
            return channel.close()
        }
        let host = channel.remoteAddress?.ipAddress ?? ""
        guard case .accepted(let id, let displaced) = pending.enter(host, close: { channel.close(promise: nil) }) else {
            counters.refuse("streams beyond \(PendingConnections.maxPerHost) of one host without a hello")
            return channel.close()
        }
        if displaced { counters.refuse("streams beyond \(PendingConnections.maxConnections) without a hello") }
        channel.closeFuture.whenComplete { _ in self.pending.leave(id) }
        return channel.eventLoop.makeCompletedFuture {
            let pipeline = channel.pipeline.syncOperations
            try pipeline.addHandler(try TLSHandler(self.certificates.withLock { $0.server }))
            try pipeline.addHandler(ByteToMessageHandler(FrameDecoder()))
            try pipeline.addHandler(
                InboundStream(
                    own: (self.settings.node, self.settings.start),
                    usesDerivedCertificates: self.settings.certificates == nil,
                    counters: self.counters,
                    onHello: { peer, channel in
                        self.pending.leave(id)
                        self.greeted(peer, channel)
                    }, receiver: self.receiver))
        }
    }

    private func greeted(_ peer: PeerAddress, _ channel: any Channel) {
        let handler = try? channel.pipeline.syncOperations.handler(type: TLSHandler.self)
        guard let certificate = handler?.peerCertificate else { return }
        let key = certificates.withLock { $0.key(of: certificate) }
        if let key { peerKeys.received(peer, with: key) }
        inboundStreams.enter(channel, key: key)
        // The key may have been removed since the handshake.
        inboundStreams.end(besides: keys)
    }

    private func received(_ bytes: [UInt8], from address: SocketAddress) {
        let payload: [UInt8]
        var key: UInt32?
        do throws(DatagramCipher.Failure) {
            payload = try cipher.open(bytes) { key = $0 }
        } catch {
            return counters.refuse("datagrams \(error.rawValue)")
        }
        guard let peer = PeerAddress(address) else { return counters.refuse("datagrams without an address") }
        if let key { peerKeys.received(peer, with: key) }
        counters.add {
            $0.datagramsReceived += 1
            $0.datagramBytesReceived += UInt64(bytes.count)
        }
        guard waiting.wrappingAdd(1, ordering: .relaxed).newValue <= Self.maxWaiting else {
            waiting.wrappingSubtract(1, ordering: .relaxed)
            return counters.add { $0.datagramsOverrun += 1 }
        }
        Task {
            await receiver.datagram(payload, peer)
            waiting.wrappingSubtract(1, ordering: .relaxed)
        }
    }
}

/// Forwards every datagram. The error of a single datagram does not end the socket.
private final class DatagramReader: ChannelInboundHandler, Sendable {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>

    private let received: @Sendable ([UInt8], SocketAddress) -> Void

    init(_ received: @escaping @Sendable ([UInt8], SocketAddress) -> Void) {
        self.received = received
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let envelope = unwrapInboundIn(data)
        received(Array(envelope.data.readableBytesView), envelope.remoteAddress)
    }

    /// A peer's machine may answer "port unreachable", which is no reason to stop listening.
    func errorCaught(context: ChannelHandlerContext, error: any Error) {}
}
