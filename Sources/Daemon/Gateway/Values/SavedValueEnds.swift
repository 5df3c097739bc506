import GatewayCore
import KeyValue
import Model
import SavedFiles

/// Saves the ends of values that no reading has followed. The ring does not have them, and a sensor that has failed
/// before a restart must not seem sound after it.
struct SavedValueEnds: Sendable {
    private static let prefix: String = "ended/"
    private static let limit: Int = 4096

    let store: SavedStore

    var all: [ValueEnd] { store.scan(.identity, prefix: Self.prefix).compactMap { try? ValueEnd(encoded: $0.value) } }

    /// An end that a device repeats causes no write.
    func update(from core: GatewayCore) {
        let saved = all
        let lasting = Dictionary(
            core.lastingEnds(including: saved).prefix(Self.limit).map { (Self.key(of: $0), $0) }
        ) { first, _ in first }
        store.apply(
            saved.map(Self.key).filter { lasting[$0] == nil }.map { .delete(.identity, key: $0) }
                + lasting.map { .put(.identity, key: $0.key, value: $0.value.encoded) })
    }

    /// Names may be too long for a key, or have characters that a key may not have.
    private static func key(of end: ValueEnd) -> String {
        prefix + String("\(end.device)\u{1F}\(end.metric ?? "")".stableHash, radix: 36)
    }
}
