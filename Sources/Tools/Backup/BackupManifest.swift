package import Model

/// The first entry of a backup.
///
/// | entry | contents |
/// |---|---|
/// | `covey-backup.json` | this |
/// | `covey.toml` | the configuration |
/// | `files/NUMBER` | a password, token, key or certificate; ``files`` has their paths |
/// | `data/PATH` | a file of the data directory, as ``DataFile`` lists them |
/// | `ring/NUMBER` | a segment of the ring; those that were never used are left out |
package struct BackupManifest: Sendable {
    static let entry = "covey-backup.json"
    static let configurationEntry = "covey.toml"
    static let format: Int64 = 1

    package var gateway: String
    package var time: UnixTime
    /// Relative to the folder of `covey.toml`, or absolute for those outside.
    package var files: [String] = []
    /// 0 without readings.
    package var ringBytes = 0
    /// The site's address; `nil` if it has none.
    package var address: String?
    /// `HOST:PORT` of the other gateways.
    package var peers: [String] = []

    var encoded: [UInt8] {
        var json = JSONWriter()
        json.object { json in
            json.member("covey_backup", Self.format)
            json.member("gateway", gateway)
            json.member("t", time.rawValue)
            json.list("files", files)
            json.member("ring_bytes", ringBytes)
            json.member("address", address)
            json.list("peers", peers)
        }
        return json.bytes
    }
}

extension BackupManifest {
    init(_ json: JSONValue) {
        gateway = json.text("gateway")
        time = UnixTime(json["t"]?.integer ?? 0)
        files = json["files"]?.elements.map(\.plain) ?? []
        ringBytes = Int(clamping: json["ring_bytes"]?.integer ?? 0)
        address = json["address"]?.string
        peers = json["peers"]?.elements.map(\.plain) ?? []
    }
}

/// The kinds of files in the data directory that a backup has.
///
/// It lacks the index, which is rebuilt, and the state of rules: an override or a run of a pump must not begin again
/// months later.
enum DataFile {
    /// The gateway's identity and devices.
    case own
    /// The cluster's key after a rotation.
    case key
    case statistics
    /// Site files, buckets and announcements. Living peers have newer ones.
    case shared

    /// Those that contain them.
    static let folders = ["", "site/", "site/versions/", "state/"]

    /// `nil` for any other path, so no entry leads out of the directory.
    init?(path: String) {
        let name = path[(path.lastIndex(of: "/").map(path.index(after:)) ?? path.startIndex)...]
        let database = name.hasSuffix("-wal") ? name.dropLast(4) : name
        switch path.dropLast(name.count) {
        case _ where name.isEmpty || name.hasPrefix(".") || name.hasSuffix(".new"): return nil
        case "" where database == "covey.db": self = .own
        case "" where database == "statistics.db": self = .statistics
        case "" where name == "cluster.key": self = .key
        case "" where name.hasPrefix("announced-"), "site/" where name == "applied", "site/versions/",
            "state/" where database.hasSuffix(".db"):
            self = .shared
        default: return nil
        }
    }
}
