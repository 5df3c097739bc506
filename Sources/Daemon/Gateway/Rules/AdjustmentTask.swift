import KeyValue
import Model
import Rules
import SavedFiles

/// Gives the rules what people have adjusted on the page of any gateway.
///
/// The bucket opens after the rules have started. The store has a copy for that time, so that no restart switches a
/// relay by the file's limit, or ends an alarm that was made on the page.
struct AdjustmentTask: Sendable {
    private static let key = "adjustments"

    let live: LiveConfiguration
    let bucket: BuiltInBucket
    let site: SiteService
    let store: SavedStore

    /// Call it before the rules start.
    func restore() {
        guard let bytes = store.get(Self.key, in: .identity), let json = JSONValue(bytes) else {
            return
        }
        _ = live.adopt(Self.read(json.members.map { ($0.name, $0.value.string ?? "") }))
    }

    func run() async throws { try await bucket.follow { await update() } }

    func update() async {
        await bucket.refreshCopy { entries in
            guard live.adopt(Self.read(entries)) else { return }
            site.reconfigure()
            store.apply([Self.record(of: entries)])
        }
    }

    static func record(of entries: [(key: String, text: String)]) -> KeyValueWrite {
        var json = JSONWriter()
        json.object { json in for entry in entries { json.member(entry.key, entry.text) } }
        return .put(.identity, key: key, value: json.bytes)
    }

    private static func read(_ entries: [(key: String, text: String)]) -> [String: Adjustment] {
        Dictionary(entries.compactMap { key, text in Adjustment(json: text).map { (key, $0) } }) { $1 }
    }
}
