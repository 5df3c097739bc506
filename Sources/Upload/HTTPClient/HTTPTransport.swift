import CCurl
import Synchronization
import Threads

/// The HTTP client of the process: libcurl on a thread of its own, with one connection pool for all sinks. The first
/// request starts the thread.
package final class HTTPTransport: Sendable {
    private struct State {
        /// `nil` if the thread is not running.
        var transfers: UnsafeMutableRawPointer?
        var new: [Transfer] = []
        var isStopped = false
        /// `true` since the first request of a metered upload.
        var isMetered = false
        var onEnd: CheckedContinuation<Void, Never>?
    }

    private let state = Mutex(State())

    package init() {}

    /// Loads libcurl. Throws if it is not installed.
    func open() throws(HTTPSinkError) {
        var error = [CChar](repeating: 0, count: Int(COVEY_CURL_ERROR_BYTES))
        guard covey_curl_open(&error) else { throw HTTPSinkError("uploads by HTTP need libcurl: \(text(error))") }
    }

    /// Sends a request and returns its answer, with any status.
    func execute(
        _ request: HTTPRequest, for purpose: Transfer.Purpose = .answer
    ) async throws(HTTPFailure) -> HTTPResponse {
        let running = Mutex<Transfer?>(nil)
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                do throws(HTTPFailure) {
                    let transfer = try Transfer(request, for: purpose) { continuation.resume(returning: $0) }
                    running.withLock { $0 = transfer }
                    if Task.isCancelled { transfer.isCancelled.store(true, ordering: .releasing) }
                    start(transfer, isMetered: request.isMetered)
                } catch {
                    continuation.resume(returning: .failure(error))
                }
            }
        } onCancel: {
            running.withLock { $0 }?.isCancelled.store(true, ordering: .releasing)
            wake()
        }
        var response = try result.get()
        response.mask(secretsOf: request)
        return response
    }

    private func start(_ transfer: Transfer, isMetered: Bool) {
        let failure = state.withLock { state -> HTTPFailure? in
            guard !state.isStopped else { return .stopped }
            if state.transfers == nil {
                guard let transfers = covey_curl_multi_new() else { return .noMemory }
                do throws(ThreadError) {
                    try Thread.start("http") { self.run() }
                } catch {
                    covey_curl_multi_free(transfers)
                    return .noMemory
                }
                state.transfers = transfers
            }
            state.isMetered = state.isMetered || isMetered
            if state.isMetered { transfer.keepIdleConnections() }
            state.new.append(transfer)
            covey_curl_multi_wake(state.transfers)
            return nil
        }
        if let failure { transfer.finish(failure: failure) }
    }

    private func wake() {
        state.withLock { state in
            if let transfers = state.transfers { covey_curl_multi_wake(transfers) }
        }
    }

    /// Cancels running requests, closes all connections and ends the thread. Later requests fail.
    package func shutdown() async {
        await withCheckedContinuation { continuation in
            let isOver = state.withLock { state in
                let isOver = state.isStopped || state.transfers == nil
                state.isStopped = true
                if let transfers = state.transfers, !isOver {
                    state.onEnd = continuation
                    covey_curl_multi_wake(transfers)
                }
                return isOver
            }
            if isOver { continuation.resume() }
        }
    }

    // MARK: The thread

    /// The longest wait without a wake-up. libcurl has its own timers.
    private static let maxIdleMilliseconds: Int32 = 600_000
    private static let progressInterval = Duration.seconds(1)

    private func run() {
        guard let transfers = state.withLock({ $0.transfers }) else { return }
        var active: [UnsafeMutableRawPointer: Transfer] = [:]
        var checkedAt = ContinuousClock.now
        while true {
            let (new, isStopped) = state.withLock { state in
                defer { state.new = [] }
                return (state.new, state.isStopped)
            }
            for transfer in new {
                active[transfer.handle] = transfer
                covey_curl_multi_add(transfers, transfer.handle)
            }
            for transfer in active.values where isStopped || transfer.isCancelled.load(ordering: .acquiring) {
                covey_curl_multi_remove(transfers, transfer.handle)
                active[transfer.handle] = nil
                transfer.finish(failure: .stopped)
            }
            if isStopped { break }
            covey_curl_multi_perform(transfers)
            var code = CURLE_OK
            while let handle = covey_curl_multi_next_done(transfers, &code) {
                covey_curl_multi_remove(transfers, handle)
                active.removeValue(forKey: handle)?.finish(code)
            }
            if .now - checkedAt >= Self.progressInterval {
                checkedAt = .now
                for transfer in active.values where transfer.hasStalled() {
                    covey_curl_multi_remove(transfers, transfer.handle)
                    active.removeValue(forKey: transfer.handle)?.finish(CURLE_OPERATION_TIMEDOUT)
                }
            }
            let wait = Int32(Self.progressInterval / .milliseconds(1))
            covey_curl_multi_wait(transfers, active.isEmpty ? Self.maxIdleMilliseconds : wait)
        }
        let onEnd = state.withLock { state in
            covey_curl_multi_free(transfers)
            state.transfers = nil
            return state.onEnd.take()
        }
        onEnd?.resume()
    }
}

/// Converts a C string that ends with a 0.
private func text(_ characters: [CChar]) -> String {
    String(decoding: characters.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
}
