package import NIOCore
import NIOTLS

/// A TLS handler for a channel: ciphertext on the side of the network, plaintext on the side of the next handlers.
///
/// | state | inbound bytes | ``close(context:mode:promise:)`` | the connection ends |
/// |---|---|---|---|
/// | `idle`, `handshaking` | continue the handshake | closes at once | in `handshaking`: `uncleanShutdown(duringHandshake: true)` |
/// | `open` | are decrypted; a close_notify is answered and closes the channel | sends a close_notify: `closing` | `uncleanShutdown(duringHandshake: false)` |
/// | `closing` | are dropped until the peer's close_notify, which closes the channel | joins the first close | completes the close |
/// | `closed` | are dropped | closes at once | no effect |
///
/// An error closes the channel. Writes wait for the end of the handshake, which `TLSUserEvent.handshakeCompleted`
/// announces.
package final class TLSHandler: ChannelDuplexHandler {
    package typealias InboundIn = ByteBuffer
    package typealias InboundOut = ByteBuffer
    package typealias OutboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    /// Longest wait for the peer's close_notify, which never arrives if the network is down.
    static let closeTimeout = TimeAmount.milliseconds(500)
    /// Plaintext that is passed on at once. The last record may exceed it.
    private static let readBytes = 32 << 10

    private enum State { case idle, handshaking, open, closing, closed }

    private let connection: TLSConnection
    private var state = State.idle
    private var writes = MarkedCircularBuffer<(data: ByteBuffer, promise: EventLoopPromise<Void>?)>(initialCapacity: 2)
    private var closePromise: EventLoopPromise<Void>?
    private var closeTimeout: Scheduled<Void>?

    /// - Parameter serverName: The name that a client requests (SNI), by which the server chooses its certificate.
    package init(_ context: TLSContext, serverName: String? = nil) throws(TLSError) {
        connection = try TLSConnection(context, serverName: serverName)
    }

    /// The peer's certificate; `nil` before the handshake has ended.
    package var peerCertificate: Certificate? { connection.peerCertificate }

    // MARK: Handshake

    package func handlerAdded(context: ChannelHandlerContext) {
        if context.channel.isActive { begin(context) }
    }

    package func channelActive(context: ChannelHandlerContext) {
        begin(context)
        context.fireChannelActive()
    }

    private func begin(_ context: ChannelHandlerContext) {
        guard state == .idle else { return }
        state = .handshaking
        continueHandshake(context)
    }

    private func continueHandshake(_ context: ChannelHandlerContext) {
        do throws(TLSError) {
            let progress = try connection.handshake()
            sendOutput(context)
            switch progress {
            case .waiting: return
            case .closed: throw .uncleanShutdown(duringHandshake: true)
            case .done: break
            }
        } catch {
            return fail(context, error)
        }
        state = .open
        context.fireUserInboundEventTriggered(TLSUserEvent.handshakeCompleted(negotiatedProtocol: nil))
        sendWrites(context)
        read(context)
    }

    // MARK: Inbound

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        connection.receive(unwrapInboundIn(data))
        switch state {
        case .idle, .closed: break
        case .handshaking: continueHandshake(context)
        case .open, .closing: read(context)
        }
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        // The next handlers may have stopped reading, but the peer's close_notify must still be received.
        if state == .closing { context.read() }
        context.fireChannelReadComplete()
    }

    private func read(_ context: ChannelHandlerContext) {
        while state == .open || state == .closing {
            var plaintext = context.channel.allocator.buffer(capacity: 0)
            let result = readRecords(&plaintext)
            if state == .open, plaintext.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(plaintext)) }
            switch result {
            case .success(.done): continue
            case .success(.waiting): return sendOutput(context)
            case .success(.closed): return receivedClose(context)
            case .failure(let error): return state == .closing ? finishClose(context) : fail(context, error)
            }
        }
    }

    private func readRecords(_ plaintext: inout ByteBuffer) -> Result<TLSConnection.Progress, TLSError> {
        do throws(TLSError) {
            while plaintext.readableBytes < Self.readBytes {
                let progress = try connection.read(into: &plaintext)
                if progress != .done { return .success(progress) }
            }
            return .success(.done)
        } catch {
            return .failure(error)
        }
    }

    // MARK: Outbound

    package func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard state != .closing, state != .closed else {
            promise?.fail(ChannelError.ioOnClosedChannel)
            return
        }
        writes.append((unwrapOutboundIn(data), promise))
    }

    package func flush(context: ChannelHandlerContext) {
        writes.mark()
        if state == .open { sendWrites(context) } else { context.flush() }
    }

    private func sendWrites(_ context: ChannelHandlerContext) {
        while state == .open, writes.hasMark, let (plaintext, promise) = writes.popFirst() {
            var ciphertext = context.channel.allocator.buffer(capacity: plaintext.readableBytes + 64)
            do throws(TLSError) {
                try connection.write(plaintext, into: &ciphertext)
                context.write(wrapOutboundOut(ciphertext), promise: promise)
            } catch {
                promise?.fail(error)
                return fail(context, error)
            }
        }
        context.flush()
    }

    /// Sends the output of the protocol itself: parts of the handshake, alerts, a close_notify.
    private func sendOutput(_ context: ChannelHandlerContext) {
        var ciphertext = context.channel.allocator.buffer(capacity: 0)
        connection.drainOutput(into: &ciphertext)
        if ciphertext.readableBytes > 0 { context.writeAndFlush(wrapOutboundOut(ciphertext), promise: nil) }
    }

    // MARK: End

    package func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        guard mode == .all else {
            promise?.fail(ChannelError.operationUnsupported)
            return
        }
        switch state {
        case .idle, .handshaking, .closed:
            state = .closed
            failWrites(ChannelError.ioOnClosedChannel)
            context.close(mode: .all, promise: promise)
        case .closing:
            if let promise, let closePromise { closePromise.futureResult.cascade(to: promise) }
        case .open:
            state = .closing
            closePromise = promise ?? context.eventLoop.makePromise()
            connection.close()
            sendOutput(context)
            failWrites(ChannelError.ioOnClosedChannel)
            closeTimeout = context.eventLoop.assumeIsolated().scheduleTask(in: Self.closeTimeout) {
                self.finishClose(context)
            }
            context.read()
        }
    }

    private func receivedClose(_ context: ChannelHandlerContext) {
        if state == .open {
            connection.close()
            sendOutput(context)
        }
        finishClose(context)
    }

    private func finishClose(_ context: ChannelHandlerContext) {
        guard state != .closed else { return }
        state = .closed
        closeTimeout?.cancel()
        failWrites(ChannelError.ioOnClosedChannel)
        context.close(mode: .all, promise: closePromise)
        closePromise = nil
    }

    private func fail(_ context: ChannelHandlerContext, _ error: TLSError) {
        state = .closed
        // Sends the alert with the reason to the peer.
        sendOutput(context)
        failWrites(error)
        context.fireErrorCaught(error)
        context.close(mode: .all, promise: nil)
    }

    private func failWrites(_ error: any Error) {
        while let (_, promise) = writes.popFirst() { promise?.fail(error) }
    }

    package func channelInactive(context: ChannelHandlerContext) {
        let before = state
        state = .closed
        closeTimeout?.cancel()
        failWrites(ChannelError.ioOnClosedChannel)
        closePromise?.succeed()
        closePromise = nil
        if before == .handshaking || before == .open {
            context.fireErrorCaught(TLSError.uncleanShutdown(duringHandshake: before == .handshaking))
        }
        context.fireChannelInactive()
    }
}
