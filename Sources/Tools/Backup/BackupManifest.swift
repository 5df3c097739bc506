package import Model

/// The first entry of a backup.
///
/// | entry | contents |
/// |---|---|
/// | `covey-backup.json` | this |
/// | `covey.toml` | the configuration |
/// | `files/NUMBER` | a password, token, key or certificate; ``files`` has their paths |
/// | `data/PATH` | a file of the data directory, as `DataFile` lists them |
/// | `ring/NUMBER` | a segment of the ring; those that were never used are left out |
package struct BackupManifest: Sendable {
    static let entry = "covey-backup.json"
    static let configurationEntry = "covey.toml"
    static let format: Int64 = 1

    package var gateway: String
    package var time: UnixTime
    /// The id in the ring, which a new card does not share. `nil` without a ring, and in backups of earlier releases.
    package var node: String?
    /// Relative to the folder of `covey.toml`, or absolute for those outside.
    package var files: [String] = []
    /// 0 without readings.
    package var ringBytes = 0
    /// The site's address; `nil` if it has none.
    package var address: String?
    /// `HOST:PORT` of the other gateways.
    package var peers: [String] = []
    /// What the card could not give.
    package var damage: [Damage] = []
    /// Identifies each earlier loss that the gateway has recorded. Its files are sound again, but lack what was lost.
    package var losses: [String] = []
    /// See `RuleEngine.restorablePart`. It is no entry of its own, as 0.4.0 refuses a backup with an unknown one.
    package var rules: [UInt8]?

    package struct Damage: Hashable, Sendable {
        package let file: String
        package let text: String
    }

    /// `true` if the card has lost something since `earlier` was made, or is another one.
    func lacksData(of earlier: BackupManifest) -> Bool {
        if earlier.node != nil, earlier.node != node { return true }
        return !Set(damage.map(\.file) + losses).isSubset(of: earlier.damage.map(\.file) + earlier.losses)
    }

    var encoded: [UInt8] {
        var json = JSONWriter()
        json.object { json in
            json.member("covey_backup", Self.format)
            json.member("gateway", gateway)
            json.member("t", time.rawValue)
            if let node { json.member("node", node) }
            json.list("files", files)
            json.member("ring_bytes", ringBytes)
            json.member("address", address)
            json.list("peers", peers)
            if !losses.isEmpty { json.list("losses", losses) }
            if let rules { json.member("rules", rules.hexText) }
            guard !damage.isEmpty else { return }
            json.key("damage")
            json.object { json in for item in damage { json.member(item.file, item.text) } }
        }
        return json.bytes
    }
}

extension BackupManifest {
    init(_ json: JSONValue) {
        gateway = json.text("gateway")
        time = UnixTime(json["t"]?.integer ?? 0)
        node = json["node"]?.string
        files = json["files"]?.elements.map(\.plain) ?? []
        ringBytes = Int(clamping: json["ring_bytes"]?.integer ?? 0)
        address = json["address"]?.string
        peers = json["peers"]?.elements.map(\.plain) ?? []
        losses = json["losses"]?.elements.map(\.plain) ?? []
        rules = json["rules"]?.string.flatMap { [UInt8](hexText: $0) }
        damage = json["damage"]?.members.map { Damage(file: $0.name, text: $0.value.plain) } ?? []
    }
}
