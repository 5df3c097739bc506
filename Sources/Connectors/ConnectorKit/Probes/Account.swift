import Glibc

/// A user of this machine, and the files that it can use. `doctor` often runs as another user than the gateway, and the
/// system checks rights only for the caller.
package struct Account: Hashable, Sendable {
    package let name: String
    package let user: UInt32
    /// All groups of the user.
    package let groups: Set<UInt32>

    package init(name: String, user: UInt32, groups: Set<UInt32>) {
        self.name = name
        self.user = user
        self.groups = groups
    }

    /// Rights as in the mode of a file.
    package struct Rights: OptionSet, Sendable {
        package let rawValue: UInt32

        package init(rawValue: UInt32) { self.rawValue = rawValue }

        package static let search = Rights(rawValue: 1)
        package static let write = Rights(rawValue: 2)
        package static let read = Rights(rawValue: 4)
    }

    /// Owner, group and mode of a file or folder.
    package struct Ownership: Hashable, Sendable {
        package let user: UInt32
        package let group: UInt32
        package let mode: UInt32

        package init(user: UInt32, group: UInt32, mode: UInt32) {
            self.user = user
            self.group = group
            self.mode = mode
        }
    }

    /// `true` if the account has these rights. Only the first matching class counts, as in the kernel. Access control
    /// lists are not considered.
    package func has(_ rights: Rights, on file: Ownership) -> Bool {
        if user == 0 { return true }
        let shift: UInt32 = file.user == user ? 6 : groups.contains(file.group) ? 3 : 0
        return Rights(rawValue: file.mode >> shift & 7).isSuperset(of: rights)
    }
}

extension Account.Ownership {
    /// `nil` if there is no such file.
    package init?(of path: String) {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        self.init(user: status.st_uid, group: status.st_gid, mode: status.st_mode)
    }
}
