import ClusterLink
import Environment
package import GatewayLog
package import KeyValue
import Logging
package import Model
package import Settings
import Synchronization
import TOMLConfiguration

/// The seeds that `covey join` has added while the gateway ran. They are saved until the gateway leaves its cluster.
package final class JoinedSeeds: Sendable {
    /// The same limit as for seeds in the configuration.
    package static let most = 64

    /// The result of a DNS lookup.
    package struct LookupResult: Sendable {
        package var found: [PeerAddress] = []
        /// The error; `nil` after a success, and before the first lookup.
        package var error: String?
    }

    private struct State {
        var seeds: [HostPort] = []
        /// Increases with every change.
        var version = 0
        var looks: [HostPort: LookupResult] = [:]
    }

    private static let key = "joined"
    private let state = Mutex(State())

    package var seeds: [HostPort] { state.withLock(\.seeds) }
    package var version: Int { state.withLock(\.version) }

    package init() {}

    /// Loads the seeds of earlier processes.
    package func load(from store: any KeyValueStore, log: LimitedLog) async {
        do {
            let text = try await store.text(for: Self.key, in: .identity) ?? ""
            let seeds = text.split(separator: "\n").compactMap { PeerAddress(String($0))?.parts }
            state.withLock { $0.seeds = seeds.map { HostPort(host: $0.host, port: $0.port) } }
        } catch {
            log.line(.warning, source: "joined", "the addresses of covey join cannot be read: \(error.message)")
        }
    }

    /// - Returns: The reason why they cannot be added; `nil` if they are.
    package func add(_ addresses: [HostPort], store: any KeyValueStore, log: LimitedLog) async -> String? {
        let (text, refusal) = state.withLock { state -> (String?, String?) in
            var seeds = state.seeds
            for address in addresses where !seeds.contains(address) { seeds.append(address) }
            guard seeds.count <= Self.most else { return (nil, "\(Self.most) addresses were joined already") }
            guard seeds != state.seeds else { return (nil, nil) }
            state.seeds = seeds
            state.version += 1
            return (seeds.map(\.description).joined(separator: "\n"), nil)
        }
        if let text { await persist(text, store, log) }
        return refusal
    }

    /// Removes all seeds, as the gateway leaves its cluster.
    package func clear(store: any KeyValueStore, log: LimitedLog) async {
        state.withLock { state in
            state.seeds = []
            state.version += 1
        }
        await persist("", store, log)
    }

    private func persist(_ text: String, _ store: any KeyValueStore, _ log: LimitedLog) async {
        do {
            try await store.put(text: text, for: Self.key, in: .identity)
        } catch {
            log.line(.warning, source: "joined", "the addresses of covey join cannot be saved: \(error.message)")
        }
    }

    package func record(_ look: LookupResult, of seed: HostPort) { state.withLock { $0.looks[seed] = look } }

    package func lookup(_ seed: HostPort) -> LookupResult { state.withLock { $0.looks[seed] ?? LookupResult() } }
}
