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
}

extension IdentityConfiguration {
    init(_ table: TableReader) {
        name = table.value(
            "name", .topicLevel, default: Paths.hostName, shown: "the host name",
            "The name in topics, uploads and the cluster.")
        dataDirectory = table.value(
            "data_dir", .path, default: "/var/lib/covey",
            "The folder of the ring and the stores, one for each gateway. Other places need `ReadWritePaths=` in the systemd unit."
        )
        node = table.optional(
            "node", Self.nodeID, unset: "created at the first start",
            "The gateway's identity. Set it so that a new card keeps the identity.")
        clock = table.value(
            "clock", .choice, default: .auto,
            "When the time is trusted: `auto` if it is synchronized or the board has a hardware clock, `ntp` only if it is synchronized."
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
