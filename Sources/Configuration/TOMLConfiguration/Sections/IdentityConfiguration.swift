package import Model
package import Posix
import Settings

/// `[gateway]`.
package struct IdentityConfiguration: Hashable, Sendable {
    /// One topic level. The default is the machine's host name.
    package var name: String
    /// Absolute.
    package var dataDirectory: String
    /// Set this to keep a gateway's identity on a re-flashed board. With `nil`, the gateway uses the id in the data
    /// directory, or creates one.
    package var node: NodeID?
    package var clock: ClockTrust
    /// Only the command of the nightly backups reads it, so an edit needs no restart.
    @Incidental package var backupDirectory: String = Self.defaultBackupDirectory

    package static let defaultBackupDirectory: String = "/var/backups/covey"
}

extension IdentityConfiguration {
    init(_ table: TableReader) {
        name = table.value(
            "name", .topicLevel, default: Paths.hostName, shown: "the host name",
            "The gateway's name in MQTT topics, uploads and the cluster. It cannot contain spaces, `/`, `+` or `#`.")
        dataDirectory = table.value(
            "data_dir", .path, default: "/var/lib/covey",
            "The folder for readings and other data. Each gateway needs its own, on persistent storage. Another location needs `ReadWritePaths=-PATH` in the systemd unit. The dash lets alarms run while that disk is missing."
        )
        node = table.optional(
            "node", Self.nodeID, unset: "created at the first start",
            "The gateway's unique id, which is otherwise stored in `data_dir`. Set it to keep the same identity on a new SD card."
        )
        clock = table.value(
            "clock", .choice, default: .auto,
            "When the system clock is trusted. `auto` requires synchronization or a hardware clock, and `ntp` requires synchronization."
        )
        backupDirectory = table.value(
            "backup_dir", .path, default: Self.defaultBackupDirectory,
            "The folder for the nightly backups, which must exist. On another disk than `data_dir`, they include the readings."
        )
    }

    private static var nodeID: ValueType<NodeID> {
        ValueType(ValueForm("32 hexadecimal digits", disclosure: .harmless)) { item in
            let text = try Read.text(item)
            guard let node = NodeID(hex: text) else {
                throw InvalidValue(
                    "must be 32 hexadecimal digits, not \(quoted(text))",
                    suggestion: text.utf8.count == 32 ? nil : "it has \(text.utf8.count)")
            }
            return node
        }
    }
}
