// Pure.
import Model
package import TOMLConfiguration

/// Which devices of one gateway are the site's. A reading does not say so itself, and any gateway may have to upload
/// it.
///
/// The encoding is the byte 1 and ten lists of texts: `shared`, `local`, `board`, `formerBoard`, `formerSite`,
/// `siteNames`, `notifiers`, `defaultNotifiers`, and the commands and topics of `limits`. The last six may be missing.
package struct DeviceOwnership: Hashable, Sendable {
    /// The ids of the site file's elements whose devices are the site's, perhaps with `{device}`.
    package var shared: Set<String> = []
    /// The same for the elements of `covey.toml`.
    package var local: Set<String> = []
    /// The devices of its board. They may fit one of those ids, too.
    package var board: Set<String> = []
    /// The board's former devices, whose readings may still wait for an upload.
    package var formerBoard: Set<String> = []
    /// The ids of the site's elements that were renamed or removed. Their readings stay the site's.
    package var formerSite: Set<String> = []
    /// The names that its site has had. Each of its logs records one of them.
    package var siteNames: Set<String> = []
    /// The notifiers of its `covey.toml`, which the site's alarms may name, and those for an alarm that names none.
    package var notifiers: Set<String> = []
    package var defaultNotifiers: Set<String> = []
    /// What the brokers of its peers must refuse to sensors.
    package var limits = SensorLimits()

    package init() {}

    /// Its readings keep their names, but its devices no longer exist.
    package var afterLeaving: DeviceOwnership {
        var rest = DeviceOwnership()
        rest.shared = shared.union(local)
        rest.formerBoard = formerBoard.union(board)
        rest.formerSite = formerSite
        rest.siteNames = siteNames
        return rest
    }

    package var encoded: [UInt8] {
        var bytes: [UInt8] = [1]
        let lists: [Set<String>] = [
            shared, local, board, formerBoard, formerSite, siteNames, notifiers, defaultNotifiers,
        ]
        for names in lists + (limits == SensorLimits() ? [] : [limits.commands, limits.topicsOfPeers]) {
            bytes.append(list: names.sorted()) { $0.append(text: $1) }
        }
        return bytes
    }

    package init(encoded: [UInt8]) throws {
        var reader = ByteReader(encoded)
        guard try reader.byte() == 1 else { throw FormatError.invalid("format") }
        func names() throws -> Set<String> {
            Set(try reader.list(limit: 2 * Limits.devices, "devices") { try $0.text(limit: 1024, "device") })
        }
        shared = try names()
        local = try names()
        board = try names()
        formerBoard = try names()
        if !reader.isAtEnd { formerSite = try names() }
        if !reader.isAtEnd { siteNames = try names() }
        if !reader.isAtEnd { (notifiers, defaultNotifiers) = try (names(), names()) }
        if !reader.isAtEnd { (limits.commands, limits.topicsOfPeers) = try (names(), names()) }
    }
}
