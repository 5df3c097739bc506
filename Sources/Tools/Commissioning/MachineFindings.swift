package import ConnectorKit
import Model
package import Posix
package import TOMLConfiguration

/// The state of the wall clock.
package struct ClockFacts: Sendable {
    package var rule: ClockTrust
    /// `true` if the kernel reports the clock as synchronized.
    package var isSynchronized: Bool
    /// `true` if the gateway would trust the clock by its rule.
    package var isTrusted: Bool

    package init(rule: ClockTrust, isSynchronized: Bool, isTrusted: Bool) {
        self.rule = rule
        self.isSynchronized = isSynchronized
        self.isTrusted = isTrusted
    }

    private static let synchronize = "sudo timedatectl set-ntp true"

    package var finding: Finding {
        switch (isSynchronized, isTrusted) {
        case (true, _): Finding("clock", .ok, "synchronized")
        case (false, true) where rule == .always:
            Finding("clock", .ok, "not synchronized by the kernel's report, and trusted because of clock = \"always\"")
        case (false, true):
            Finding("clock", .warning, "not synchronized: the hardware clock drifts", remedy: Self.synchronize)
        case (false, false):
            Finding(
                "clock", .problem, "not synchronized: readings wait for it, and then get the quality clock-unsynced",
                remedy: Self.synchronize)
        }
    }
}

/// The state of the data directory.
package struct StorageFacts: Sendable {
    package var path: String
    /// `nil` if the folder does not exist.
    package var ownership: Account.Ownership?
    /// `true` if its file system is mounted read-only.
    package var isReadOnly = false
    /// `true` if its files are in memory.
    package var isVolatile = false
    /// `true` if it is on an SD card or eMMC.
    package var isCard = false
    package var freeBytes = 0
    /// Bytes that the ring has allocated.
    package var ringBytes = 0

    package init(path: String, ownership: Account.Ownership?) {
        self.path = path
        self.ownership = ownership
    }

    /// The default, which systemd creates.
    private static let serviceFolder = "/var/lib/covey"
    /// Needed beside the ring, for the store of the cluster's state and for temporary files.
    private static let reserve = 16 << 20

    package func finding(for account: Account, _ storage: StorageConfiguration) -> Finding {
        let check = "storage"
        if ownership == nil, path == Self.serviceFolder {
            return Finding(check, .ok, "\(path) is created at the first start of the service")
        }
        guard let ownership else {
            return Finding(
                check, .warning, "\(path) does not exist: the gateway tries to create it",
                remedy: "mount its disk; for a new folder, run sudo install -d -o \(account.name) -m 750 \(path)")
        }
        if isReadOnly {
            return Finding(
                check, .problem, "\(path) is on a read-only file system: readings stay in memory",
                remedy: "sudo mount -o remount,rw, after dmesg shows no disk error")
        }
        if !account.has([.read, .write, .search], on: ownership) {
            return Finding(
                check, .problem, "user \(account.name) cannot write to \(path)",
                remedy: "sudo chown -R \(account.name) \(path)")
        }
        if isVolatile {
            return Finding(
                check, .problem, "\(path) is in memory: a restart of the machine loses all readings",
                remedy: "set data_dir in [gateway] to a folder on a disk")
        }
        let missing = Int(storage.ringSize(freeBytes: freeBytes, ringBytes: ringBytes).rawValue) - ringBytes
        let needed = missing > 0 ? missing + Self.reserve : Self.reserve
        if freeBytes < needed {
            return Finding(
                check, .problem, "\(path) has \(Self.size(freeBytes)) free, and the gateway needs \(Self.size(needed))",
                remedy: "free some space, or set a smaller ring_size in [storage]")
        }
        let text = "\(path) is writable, \(Self.size(freeBytes)) free"
        guard isCard, storage.cardEndurance == nil else { return Finding(check, .ok, text) }
        return Finding(check, .ok, text + ", on a card; with card_endurance, covey status shows its remaining life")
    }

    private static func size(_ bytes: Int) -> String {
        bytes >= 10 << 30 ? "\(bytes >> 30) GiB" : "\(bytes >> 20) MiB"
    }
}
