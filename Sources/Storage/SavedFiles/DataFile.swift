import Model

/// A kind of file in the data directory. ``all`` is the one list of them: saving, loading, backup, restore, the doctor
/// and `Documentation/Reference/Files.md` follow it.
package struct DataFile: Hashable, Sendable {
    /// How it is protected.
    package enum Form: Sendable {
        /// It is replaced as a whole, and has a copy with a checksum.
        case whole
        /// A small SQLite store with a copy.
        case store
        /// Too large for a copy. It has checksums, and keeps its readable parts.
        case large
        /// Its owner checks it, or nothing reads it.
        case plain
    }

    package enum Worth: String, Sendable {
        /// Its loss is a fault that is notified.
        case irreplaceable
        /// The gateway makes it again.
        case replaceable
        /// It was set aside for a person, and the gateway never reads it.
        case evidence
    }

    /// When a backup has it, and when a restore uses it.
    package enum Backup: Sendable {
        case always
        /// Left out by `--no-readings`.
        case withReadings
        /// Restored unless the person gives the cluster's present key.
        case key
        /// Restored only if no peer lives, as those have newer ones.
        case shared
        case never
    }

    /// Relative to the data directory. `*` stands for any part of a name.
    package let pattern: String
    /// Completes the sentence "This board has lost …".
    package let contents: String
    package let form: Form
    package var worth = Worth.irreplaceable
    /// `true` if it may have passwords, tokens or keys.
    package var isSecret = false
    package var backup = Backup.never
    /// What to do after its loss.
    package var remedy = "a peer restores it automatically; without one, run covey restore --from BACKUP"

    private init(_ pattern: String, _ form: Form, _ contents: String, _ details: (inout DataFile) -> Void = { _ in }) {
        self.pattern = pattern
        self.form = form
        self.contents = contents
        details(&self)
    }

    package static let ring = DataFile("ring", .large, "the readings") {
        $0.backup = .withReadings
        $0.remedy = "peers keep their copies; without one, run covey restore --from BACKUP"
    }
    package static let statistics = DataFile("statistics.db", .large, "the hourly statistics") {
        $0.backup = .withReadings
        $0.remedy = "hours that the ring or a peer still has are rebuilt automatically; the others need a backup"
    }
    package static let records = DataFile(
        "covey.db", .store, "the discovered devices, joined peers, upload budgets and pending resends"
    ) {
        // The configurations of peers may have tokens.
        $0.isSecret = true
        $0.backup = .always
        $0.remedy = "devices return with their next message; repeat any covey join or covey uploads resend"
    }
    package static let clusterKey = DataFile("cluster.key", .whole, "the rotated cluster key") {
        $0.isSecret = true
        $0.backup = .key
        $0.remedy = "copy that file from another gateway, and restart this one"
    }
    package static let siteVersions = DataFile("site/versions/*", .whole, "a site file with its passwords") {
        $0.isSecret = true
        $0.backup = .shared
    }
    package static let appliedVersion = DataFile("site/applied", .whole, "the version number of the active site file") {
        $0.worth = .replaceable
        $0.backup = .shared
    }
    package static let trial = DataFile("site/trial", .whole, "the trial status of a new site file") {
        $0.worth = .replaceable
    }
    /// A backup has only a part of it, in its manifest: a run of a pump must not begin again months later.
    package static let rules = DataFile(
        "site/rules", .whole, "the overrides, silences, active alarms, run times and energy totals"
    ) { $0.remedy = "a peer restores them automatically; without one, check covey relays and set the overrides again" }
    package static let ownership = DataFile("site/devices", .whole, "the assignment of devices to boards") {
        $0.worth = .replaceable
    }
    package static let commandClaims = DataFile("state/claims.db", .store, "the ids of recent commands") {
        $0.backup = .shared
        $0.remedy = "do not repeat a command with an earlier id, as it would run again"
    }
    package static let crashes = DataFile("crashes.json", .whole, "the count of crashes") { $0.worth = .replaceable }
    package static let lastConfiguration = DataFile("last-configuration.toml", .whole, "the last valid covey.toml") {
        $0.worth = .replaceable
        $0.isSecret = true
    }
    package static let lock = DataFile("lock", .plain, "the gateway's process id") { $0.worth = .replaceable }
    package static let restoreMarker = DataFile("restored", .plain, "the marker of a restore, until the next start") {
        $0.worth = .replaceable
    }
    package static let backupFailure = DataFile(
        "backup-failure", .plain, "the reason why the last nightly backup has failed"
    ) {
        $0.worth = .replaceable
    }
    static let inventory = DataFile("files.json", .whole, "the list of expected and lost files") {
        $0.worth = .replaceable
    }

    private static func bucket(_ name: String, _ contents: String, _ details: (inout DataFile) -> Void = { _ in })
        -> DataFile
    {
        DataFile("state/(\(name)).eventual.db", .store, contents) {
            $0.backup = .shared
            details(&$0)
        }
    }

    /// A path belongs to the first that matches it.
    package static let all: [DataFile] = [
        ring, statistics, records, clusterKey, siteVersions,
        DataFile("site/secrets/*", .plain, "the files that site files refer to") {
            $0.worth = .replaceable
            $0.isSecret = true
        },
        appliedVersion, trial, rules, ownership,
        bucket("adjusted", "the limits, schedules and alarms that were set in the web UI"),
        bucket("page", "the names, groups and favourites of the web UI"),
        bucket("web", "the sign-in tokens and the certificate of the web UI") { $0.isSecret = true },
        bucket("retired", "the list of retired or replaced devices, and the corrections to their readings"),
        bucket("acknowledged", "the alarm acknowledgements"),
        bucket("windows", "the progress of uploads with `every`") {
            $0.remedy = "check the sink for windows that are missing or sent twice"
        },
        bucket("suspects", "the list of messages that crash gateways") { $0.worth = .replaceable },
        bucket("probes", "the assignment of probes to series") {
            $0.remedy = "check with covey devices assign that each probe has its series"
        },
        commandClaims,
        DataFile("state/*.db", .store, "the values of a bucket") {
            $0.isSecret = true
            $0.backup = .shared
        },
        DataFile("announced-*.json", .whole, "the devices that have announced themselves") {
            $0.backup = .shared
            $0.remedy = "retained announcements are read again automatically; restart other devices and bridges"
        },
        crashes, lastConfiguration,
        DataFile("data-dir-*", .plain, "the path of a `data_dir` elsewhere; only in the service's own folder") {
            $0.worth = .replaceable
        },
        inventory,
        DataFile("index/*", .plain, "the index of the ring") { $0.worth = .replaceable },
        lock, restoreMarker, backupFailure,
        DataFile("ring.in-memory", .plain, "the marker of a ring that was created on an overlay file system") {
            $0.worth = .replaceable
        },
        DataFile("set-aside/*", .plain, "a message that has crashed the gateway") {
            $0.worth = .evidence
            $0.isSecret = true
        },
        DataFile("ring.set-aside-*", .plain, "a ring that could not be used") { $0.worth = .evidence },
        DataFile("site.left-*", .plain, "the folder of a former site") {
            $0.worth = .evidence
            $0.isSecret = true
        },
        DataFile("before-restore-*", .plain, "the folder with the files that a restore has replaced") {
            $0.worth = .evidence
            $0.isSecret = true
        },
    ]

    /// The folders that have them, each with its final slash. Parents come first.
    package static let folders: [String] = Set(all.map { String($0.pattern.folder) }).sorted()

    /// The kind of the file at a relative path. `nil` for a companion and for any other path, so none leads out of the
    /// directory.
    package init?(path: String) {
        guard Self.original(of: path) == path, !path.dropFirst(path.folder.count).hasPrefix("."), !path.hasSuffix("/"),
            let kind = Self.all.first(where: { $0.pattern.folder == path.folder && Glob($0.pattern).matches(path) })
        else { return nil }
        self = kind
    }

    /// The file to which a copy, a journal, an unfinished file or a damaged original belongs; otherwise the same path.
    package static func original(of path: String) -> String {
        var name = path[...]
        for suffix in ["-wal", "-journal", "-shm", ".new"] where name.hasSuffix(suffix) {
            name.removeLast(suffix.count)
        }
        if let mark = name.ranges(of: ".damaged-").last, name[mark.upperBound...].allSatisfy(\.isNumber) {
            name = name[..<mark.lowerBound]
        }
        return String(name.hasSuffix(copySuffix) ? name.dropLast(copySuffix.count) : name)
    }

    static let copySuffix = ".copy"

    /// The permissions of a file of the form ``Form/whole``.
    var mode: UInt32 { self == .clusterKey ? 0o600 : 0o640 }
}

extension String {
    /// Up to the last slash, which it includes.
    fileprivate var folder: Substring { utf8.lastIndex(of: UInt8(ascii: "/")).map { self[...$0] } ?? "" }
}
