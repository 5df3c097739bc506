import APIDocuments
import Devices
import MQTTLink
import Model
import SharedState
import StateRuntime
import Supervision
import Synchronization

/// The topics of one bucket at one broker: retained `covey-state/BUCKET/KEY`, and `covey-state-set/BUCKET/KEY`.
///
/// Of the bucket's gateways whose `covey/GATEWAY/status` is online at this broker, the first by name serves them. If
/// all did, each write would be applied several times, and subscribers would see old values return.
final class StateTopics: Sendable {
    static func setPrefix(at link: PublishLink) -> BucketKey { "\(link.topicRoot)covey-state-set/" }

    private struct State {
        /// A hash of each payload that the broker retains, as far as is known.
        var retained: [BucketKey: UInt64] = [:]
    }

    /// Of retained topics, which any client of the broker can make up.
    private static let rememberedLimit = 4096
    /// Of the comparison with the retained topics. The first one waits as long, so that peers have restored the bucket.
    private static let repairInterval = Duration.seconds(10)

    let bucket: HostedBucket
    private let gateway: String
    private let link: PublishLink
    private let online: OnlineGateways
    private let reject: @Sendable (_ topic: String, _ reason: String) -> Void
    private let prefix: BucketKey
    private let state = Mutex(State())
    private let writes = Mailbox<StateRequest>(capacity: 1024, overflow: .refuse)

    init(
        _ bucket: HostedBucket, gateway: String, link: PublishLink, online: OnlineGateways,
        reject: @escaping @Sendable (String, String) -> Void
    ) {
        self.bucket = bucket
        self.gateway = gateway
        self.link = link
        self.online = online
        self.reject = reject
        prefix = "\(link.topicRoot)covey-state/\(bucket.name)/"
    }

    var filter: String { "\(prefix)#" }

    private var isServer: Bool { online.isFirst(gateway, among: bucket.replicas.keys) }

    /// The broker may return without its retained messages.
    func disconnected() { state.withLock { $0 = State() } }

    /// Follows the retained topics.
    func observe(_ message: Message) {
        guard let key = BucketKey(message.topic).removingPrefix(prefix) else { return }
        state.withLock { state in
            guard state.retained[key] != nil || state.retained.count < Self.rememberedLimit else { return }
            state.retained[key] = message.payload.isEmpty ? nil : Self.fingerprint(message.payload)
        }
    }

    /// An empty payload deletes the key.
    func write(_ key: BucketKey, _ message: Message) {
        guard isServer else { return }
        guard message.payload.count <= StateLimits.valueBytes,
            let text = String(validating: message.payload, as: UTF8.self)
        else {
            return reject(message.topic, "a value must be UTF-8 text of at most \(StateLimits.valueBytes) bytes")
        }
        if writes.offer(StateRequest(text.isEmpty ? .delete : .put(text), key)) != nil {
            reject(message.topic, "\(writes.capacity) writes wait already")
        }
    }

    func run() async throws {
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { try await self.performWrites() }
            group.addTask { try await self.publishChanges() }
            while true {
                try await Task.sleep(for: Self.repairInterval)
                // A bucket without its store or its voters may lack values that the broker still has. So may one that
                // has just started, until it answers a list.
                guard bucket.bucket.status.unavailable == nil,
                    case .success = await bucket.bucket.perform(StateRequest(.list))
                else { continue }
                publish(Array(bucket.view.entries.keys) + state.withLock { Array($0.retained.keys) })
            }
        }
    }

    private func performWrites() async throws {
        while let request = try await writes.next(upTo: 1)?.first {
            if case .failure(let error) = await bucket.perform(request) {
                reject("\(Self.setPrefix(at: link))\(bucket.name)/\(request.key)", "\(error)")
            }
        }
    }

    private func publishChanges() async throws {
        while let watch = bucket.view.watch(prefix: "", limit: .max) {
            defer { withExtendedLifetime(watch) {} }
            while let changes = try await watch.changes.next(upTo: 256) {
                // Values from the store may be older than those at the broker, until peers have answered.
                publish(changes.filter(\.isNews).map(\.key), evenIfRetained: true)
            }
        }
    }

    private func publish(_ keys: [BucketKey], evenIfRetained: Bool = false) {
        guard isServer, link.status.state == .connected, !link.isWithholding else { return }
        state.withLock { state in
            for key in keys {
                let payload = bucket.view[key].map(Self.payload) ?? []
                let fingerprint = payload.isEmpty ? nil : Self.fingerprint(payload)
                guard evenIfRetained || state.retained[key] != fingerprint else { continue }
                state.retained[key] = fingerprint
                link.offerLatest(topic: "\(prefix)\(key)", payload: payload)
            }
        }
    }

    private static func fingerprint(_ payload: [UInt8]) -> UInt64 {
        String(decoding: payload, as: UTF8.self).stableHash
    }

    private static func payload(_ entry: StateEntry) -> [UInt8] {
        if let text = entry.text { return Array(text.utf8) }
        return EntryDocument.Content(entry.value).json
    }
}
