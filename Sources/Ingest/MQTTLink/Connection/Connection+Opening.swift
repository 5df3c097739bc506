import CMosquitto
import Environment
import Glibc
import Model

extension Connection {
    /// Opens the connection and waits for the broker's answer to CONNECT.
    func open(_ target: Resolver.Target, on thread: LinkThread, deadline: MonotonicInstant) throws(LinkEnd) {
        listenToLog(true)
        let keepAlive = Int32(settings.keepAlive.components.seconds)
        var systemError: Int32 = 0
        let result = thread.blocking {
            defer { systemError = errno }
            guard target.needsSearch else {
                return mosquitto_connect_bind_async(client, target.host, Int32(settings.port), keepAlive, target.from)
            }
            // This call tries one address after the other, and forgets the properties that were kept.
            return mosquitto_connect_bind_v5(client, target.host, Int32(settings.port), keepAlive, nil, properties)
        }
        if thread.isStopping { throw .stopped }
        guard result == MOSQ_ERR_SUCCESS.result || result == MOSQ_ERR_CONN_PENDING.result else {
            throw openingFailed(result, systemError: systemError)
        }
        try waitForTransport(on: thread, deadline: deadline)
        watchTransport()
        try waitForAnswer(on: thread, deadline: deadline)
    }

    private func waitForTransport(on thread: LinkThread, deadline: MonotonicInstant) throws(LinkEnd) {
        while true {
            let ready = try wait(on: thread, write: true, deadline: deadline)
            guard ready.isWritable || ready.isBroken else { continue }
            let error = covey_socket_error(socket)
            guard error == 0 else { throw .failure(LinkFailure.system(error)) }
            return
        }
    }

    /// Performs the TLS handshake and waits for CONNACK. The library continues the handshake in its read function, even
    /// when it waits for a writable socket.
    private func waitForAnswer(on thread: LinkThread, deadline: MonotonicInstant) throws(LinkEnd) {
        try read()
        while connectAck == nil {
            if wantsWrite { try write() }
            let ready = try wait(on: thread, write: wantsWrite, deadline: deadline)
            if ready.isReadable || ready.isWritable || ready.isBroken { try read() }
        }
        guard let connectAck, connectAck.code == 0 else {
            throw .failure(failure(MOSQ_ERR_SUCCESS.result, systemError: 0))
        }
    }

    func wait(
        on thread: LinkThread, write: Bool, deadline: MonotonicInstant
    ) throws(LinkEnd) -> LinkThread.Readiness {
        thread.recordHeartbeat()
        if thread.isStopping { throw .stopped }
        guard monotonicNow() < deadline else {
            throw .failure(
                LinkFailure(
                    .timeout,
                    "no answer from \(settings.host):\(settings.port) within \(settings.reconnect.connectTimeout.text): check host and port, and that the broker is running"
                ))
        }
        return thread.wait(socket: socket, read: true, write: write, until: deadline)
    }

    /// Enables TCP keep-alive, so that the kernel detects a lost peer even while a commit keeps this thread from
    /// reading or writing.
    private func watchTransport() {
        // The library does not set close-on-exec. A child process would keep the connection open after this process has
        // closed it.
        covey_close_on_exec(socket)
        let seconds = Int32(settings.keepAlive.components.seconds)
        _ = covey_set_keepalive(socket, 1)
        _ = covey_set_tcp_option(socket, TCP_KEEPIDLE, max(1, seconds / 2))
        _ = covey_set_tcp_option(socket, TCP_KEEPINTVL, max(1, seconds / 6))
        _ = covey_set_tcp_option(socket, TCP_KEEPCNT, 3)
        _ = covey_set_tcp_option(socket, TCP_USER_TIMEOUT, seconds * 1000)
    }

    /// A broker that has lost its power closes no connection. After its return it answers the next probe with a reset.
    /// `TCP_USER_TIMEOUT` still decides how long the probes may go unanswered.
    func probeOften() {
        let seconds = Int32(settings.keepAlive.components.seconds)
        _ = covey_set_tcp_option(socket, TCP_KEEPIDLE, min(max(1, seconds / 2), 10))
        _ = covey_set_tcp_option(socket, TCP_KEEPINTVL, min(max(1, seconds / 6), 2))
    }

    private func openingFailed(_ result: Int32, systemError: Int32) -> LinkEnd {
        // The library could not use a file although it is readable, so retries are useless.
        if result == MOSQ_ERR_TLS.result,
            let note = notes.first(where: { $0.contains("Unable to load") || $0.contains("inconsistent") })
        {
            return .configuration(LinkConfigurationError(message: "broker \(settings.name): \(note)"))
        }
        return .failure(failure(result, systemError: systemError))
    }
}
