import Environment
import GatewayCore
import KeyValue
import Model
import OutputService
import RingLog
import SavedFiles
import Synchronization

/// Finds until when the last process has run, as that ends the runs of GPIO outputs after a power cut. Any reading is a
/// sign of life. Only a board that stores none while an output is on saves the time instead.
final class SignsOfLife: Sendable {
    private static let key: String = "sign-of-life"

    private let context: GatewayContext
    private let outputs: [OutputDriver]
    private let store: SavedStore
    private let restored: Mutex<Timestamp?> = Mutex(nil)

    init(context: GatewayContext, commandHub: CommandHub, store: SavedStore) {
        self.context = context
        outputs = commandHub.drivers.values.compactMap { $0 as? OutputDriver }
        self.store = store
    }

    /// The last sign before this start; `nil` if there is none.
    var beforeStart: Timestamp? { restored.withLock(\.self) }

    /// Call it after the newest readings are restored, and before any driver runs.
    func restore() async {
        guard !outputs.isEmpty else { return }
        let saved = store.get(Self.key, in: .identity).flatMap {
            StoredReadingRecord(encoded: $0)
        }
        let newest = await newest(besides: saved?.stored)
        restored.withLock { $0 = newest }
    }

    /// Call it once in each `interval`.
    func save(unlessStoredWithin interval: Duration) async {
        guard outputs.contains(where: { $0.level == true }) else { return }
        let now = context.clock.timestamp
        let limit = now.earlier(by: Microseconds(interval.nanoseconds / 1000))
        if let newest = await newest(besides: nil), limit.isEarlier(than: newest) { return }
        let sign = Reading(series: Series(device: .health, metric: Self.key), timestamp: now, value: .flag(true))
        let stored = StoredReading(log: LogID(0), offset: .zero, reading: sign)
        store.put(StoredReadingRecord(stored: stored, owner: nil).encoded, for: Self.key, in: .identity)
    }

    private func newest(besides saved: StoredReading?) async -> Timestamp? {
        let boot = context.clock.timestamp.boot
        return await context.core.read { core in
            let times = core.ring.clock
            let stamps: [Timestamp] = (core.latest.all + [saved].compactMap(\.self)).map(\.reading.timestamp)
            // Uploads would wait for the time of another boot whose clock was never set.
            return stamps.filter { $0.boot == boot || times.time(of: $0).isTrusted }
                .max { times.time(of: $0).time < times.time(of: $1).time }
        }
    }
}
