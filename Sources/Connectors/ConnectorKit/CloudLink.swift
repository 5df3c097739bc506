package import MQTTLink
package import Model
import Synchronization
import Uploads

/// A connection of one upload to the broker of a cloud service. It opens with the first batch, and closes with the
/// sink.
///
/// It has no will, no retained message and no subscription: such services close the connection for what they do not
/// support.
package final class CloudLink: Sendable {
    private final class Progress: Sendable {
        /// Why the last attempt has failed, or the link has ended; `nil` while one is under way, and while it is
        /// connected.
        let failure = Mutex<String?>(nil)
        let task = Mutex<Task<Void, Never>?>(nil)
    }

    private let link: PublishLink
    private let publisher: BatchPublisher
    private let progress = Progress()
    private let timeout: Duration
    /// Replaces the link's own words, which have the user name. That may be a secret.
    private let loginRefusal: String

    /// - Parameters:
    ///   - limit: The largest payload that the service takes.
    ///   - loginAdvice: What to check if the service refuses the login.
    ///   - password: Makes the password of each connection.
    package init(
        _ settings: BrokerSettings, limit: ByteCount, context: SinkContext, loginAdvice: String,
        password: (@Sendable () -> String)? = nil
    ) {
        link = PublishLink(settings: settings, presence: nil, password: password, seed: settings.clientID.stableHash) {
            [progress, meter = context.meter] event in
            var hasShakenHands = true
            switch event {
            case .connected: progress.failure.withLock { $0 = nil }
            case .disconnected(let failure, _):
                progress.failure.withLock { $0 = failure.message }
                hasShakenHands = failure.code == .credentials
            default: return
            }
            if hasShakenHands {
                meter.add(sent: 1000, received: settings.tls == nil ? 10 : 5000, isNewConnection: true)
            }
        }
        publisher = BatchPublisher(link, limit: limit, needsSubscriber: false, meter: context.meter)
        loginRefusal = "the service refuses the login: " + loginAdvice
        timeout = context.limited(settings.reconnect.connectTimeout * 2)
    }

    deinit { progress.task.withLock { $0?.cancel() } }

    /// The keep-alive of such a link. The services allow up to about 20 minutes.
    package static func keepAlive(isMetered: Bool) -> Duration { .seconds(isMetered ? 480 : 60) }

    /// Without a payload, it only connects.
    package func publish(_ payload: [UInt8]?, to topic: String) async -> PublishOutcome {
        var outcome = await connect().map { publisher.explained(.disconnected($0)) } ?? .acknowledged
        if outcome == .acknowledged, let payload { outcome = await publisher.attempt(payload, to: topic) }
        if case .disconnected = outcome, isLoginRefused {
            return .disconnected(loginRefusal)
        }
        return outcome
    }

    /// `true` if the service accepts connections and then closes them.
    package var isClosedRepeatedly: Bool { link.status.lastFailure?.code == .takenOver }

    package var isLoginRefused: Bool { connection == nil && link.status.lastFailure?.code == .credentials }

    /// The number of the present connection; `nil` without one.
    package var connection: UInt64? {
        let status = link.status
        return status.state == .connected ? status.connects : nil
    }

    /// Returns the reason if there is no connection.
    private func connect() async -> String? {
        progress.task.withLock { task in
            guard task == nil else { return }
            progress.failure.withLock { $0 = nil }
            task = Task { [link, progress] in
                do { try await link.run(heartbeat: {}) } catch { progress.failure.withLock { $0 = "\(error)" } }
                progress.task.withLock { $0 = nil }
            }
        }
        let deadline = ContinuousClock.now + timeout
        while link.connectionAge == nil {
            if let failure = progress.failure.withLock(\.self) { return failure }
            guard ContinuousClock.now < deadline, (try? await Task.sleep(for: .milliseconds(50))) != nil else {
                return "no answer within \(timeout.text)"
            }
        }
        return nil
    }
}

extension SinkContext {
    /// A probe has its own, so that it does not end the connection of the running gateway.
    package var cloudClientID: String { "covey-\(clientName)" + (probeLimit == nil ? "" : "-doctor") }
}
