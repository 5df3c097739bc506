import KeyValue
import Logging
import Model
import Rules
import SavedFiles
import SiteVersions
import Supervision
import TOMLConfiguration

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

    func run() async throws {
        async let _ = followEdits()
        try await bucket.follow { await update() }
    }

    /// Deletes the adjusted values that an edit has ended, or they would return with the file's earlier value.
    private func followEdits() async {
        let changes = site.surroundings.configurationChanges()
        while await changes.next() {
            for (key, adjustment) in Self.read((try? await bucket.entries()) ?? []) {
                // The rule is read second, so that a reload in between cannot pair the newest file with an older rule.
                let hasLaterFile = hasNewestFile(of: key, since: adjustment.time)
                guard let rule = live.current.monitoring.rule(withKey: key) else { continue }
                if !adjustment.endsWithEdit {
                    try? await bucket.set(key, to: adjustment.adopting(rule).json)
                } else if case let rest = adjustment.withoutEdited(in: rule), rest != adjustment, hasLaterFile {
                    try? await bucket.set(key, to: rest?.json)
                    site.surroundings.context.logger.notice("an edit has replaced an adjusted value of \(key)")
                }
            }
        }
    }

    /// Returns `false` if the adjustment may have been made with a file that this gateway lacks, or if the edit may
    /// still be rolled back.
    private func hasNewestFile(of key: String, since time: UnixTime) -> Bool {
        guard live.current.siteElements.contains(where: { SetupRoutes.key(of: $0) == key }) else {
            return site.surroundings.context.channels.names.known.isEmpty
        }
        guard let newest = site.files.machine.versions.first else { return false }
        return site.files.applied == newest.key && newest.time > time && site.files.trial.held.isEmpty
    }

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
