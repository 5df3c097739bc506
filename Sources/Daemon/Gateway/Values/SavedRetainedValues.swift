import Devices
import KeyValue
import LogFormat
import Model
import SavedFiles
import Synchronization

/// Saves the retained values that no reading equals. A broker sends them again after each restart of the gateway, and
/// they must not seem new then.
final class SavedRetainedValues: RetainedMemory {
    private static let prefix: String = "retained/"
    /// A further value counts as new after each restart.
    private static let limit: Int = 4096

    private let store: SavedStore
    private let count: Mutex<Int>

    init(store: SavedStore) {
        self.store = store
        count = Mutex(store.scan(.identity, prefix: Self.prefix).count)
    }

    func value(of series: Series) -> Reading? {
        store.get(Self.key(of: series), in: .identity).flatMap { StoredReadingRecord(encoded: $0) }?.stored.reading
    }

    func setValue(_ reading: Reading?, of series: Series) {
        let key = Self.key(of: series)
        count.withLock { count in
            let saved = value(of: series)
            guard let reading else {
                if saved != nil { count -= 1 }
                return store.apply([.delete(.identity, key: key)])
            }
            let isRepeated = saved?.value == reading.value && saved?.deviceTime == reading.deviceTime
            guard !isRepeated, saved != nil || count < Self.limit else { return }
            if saved == nil { count += 1 }
            let stored = StoredReading(log: LogID(0), offset: .zero, reading: reading)
            store.put(StoredReadingRecord(stored: stored, owner: nil).encoded, for: key, in: .identity)
        }
    }

    /// Names may be too long for a key, or have characters that a key may not have.
    private static func key(of series: Series) -> String {
        prefix + String("\(series)\u{1F}\(series.unit ?? "")".stableHash, radix: 36)
    }
}
