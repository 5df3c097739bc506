import Devices
import Environment
import GatewayCore
import GatewayLog
import KeyValue
import Logging
import Model
import SavedFiles
import Supervision
import TOMLConfiguration

/// Adds devices that were found by a topic with `{device}` to the supervision tree, and saves them. After a restart
/// they are there, and reported as silent, before their first message.
struct Discovery: Sendable {
    struct Find: Sendable {
        let device: DeviceID
        /// The configured id that matches it, such as `z-{device}`.
        let pattern: String
    }

    private let store: SavedStore
    let log: LimitedLog
    /// The devices that have appeared, or were evicted. It has room for a flood of them, so that none is lost.
    let finds = Mailbox<Find>(capacity: 2 * DeviceEviction.burst, overflow: .refuse)

    init(store: SavedStore, log: LimitedLog) {
        self.store = store
        self.log = log
    }

    /// The supervised child. It brings the tree and the store in line with the directory, in batches.
    func run(_ context: ChildContext, directory: DeviceDirectory, place: @Sendable (DeviceID) async throws -> Void)
        async throws
    {
        while let batch = try await finds.next(upTo: .max) {
            // Saving comes first, as a stop skips the rest.
            store.apply(
                batch.map { find in
                    directory[find.device] == nil
                        ? .delete(.devices, key: find.device.rawValue)
                        : .put(.devices, key: find.device.rawValue, value: Array(find.pattern.utf8))
                })
            for find in batch where !Task.isCancelled {
                context.heartbeat()
                try await place(find.device)
                guard directory[find.device] != nil else { continue }
                log.line(.info, source: "discovery", burst: 20, "device \(find.device) appeared (\(find.pattern))")
            }
        }
    }

    /// The devices that earlier processes found, sorted by name.
    func remembered() -> [Find] {
        store.scan(.devices).compactMap { entry in
            DeviceID(validating: entry.key).map {
                Find(device: $0, pattern: String(decoding: entry.value, as: UTF8.self))
            }
        }
    }
}
