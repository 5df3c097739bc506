import CCovey
import Glibc

/// Gives root's commands the rights of the gateway's user while they work in a folder of that user. The user could
/// replace any file there with a link to one that only root may read or write. New files also get the right owner this
/// way.
///
/// It changes all threads of the process, so the daemon never uses it. It has no effect for other users than root, in a
/// folder of root, in one that its owner cannot reach, such as a card that is mounted below `/root`, or in a container
/// whose root may not change its user.
package enum FolderOwner {
    private struct Identity {
        let user: uid_t
        let group: gid_t
        var groups: [gid_t]

        static var present: Identity {
            var groups = [gid_t](repeating: 0, count: Int(getgroups(0, nil)))
            _ = getgroups(CInt(groups.count), &groups)
            return Identity(user: geteuid(), group: getegid(), groups: groups)
        }

        func tryToAssume(saved: uid_t = 0) -> Bool { covey_set_identity(user, saved, group, groups, groups.count) == 0 }

        /// Ends the process if that fails, as the caller would go on with the wrong rights.
        func assume(saved: uid_t = 0) {
            guard !tryToAssume(saved: saved) else { return }
            perror("covey: cannot change to user \(user)")
            exit(1)
        }
    }

    /// Runs `body` as the owner of `folder`.
    package static func act<Result, Failure>(in folder: String, _ body: () throws(Failure) -> Result) throws(Failure)
        -> Result
    {
        guard let owner = owner(of: folder) else { return try body() }
        let root = Identity.present
        owner.assume()
        defer { root.assume() }
        return try body()
    }

    /// Makes the process that of the owner of `folder` for good.
    ///
    /// - Parameter groups: Further groups that the service has.
    package static func become(in folder: String, groups: [String] = []) {
        guard var owner = owner(of: folder) else { return }
        owner.groups += groups.compactMap { getgrnam($0)?.pointee.gr_gid }
        owner.assume(saved: owner.user)
    }

    private static func owner(of folder: String) -> Identity? {
        var status = stat()
        guard geteuid() == 0, stat(folder, &status) == 0, status.st_uid != 0 else { return nil }
        var owner = Identity(user: status.st_uid, group: status.st_gid, groups: [])
        if let entry = getpwuid(status.st_uid)?.pointee {
            owner = Identity(user: entry.pw_uid, group: entry.pw_gid, groups: entry.groups)
        }
        let root = Identity.present
        // The root of a container may lack the right.
        guard owner.tryToAssume() else {
            _ = root.tryToAssume()
            return nil
        }
        defer { root.assume() }
        // Unlike a check of the folder's own mode, this does not depend on anything that its owner can change.
        return stat(folder, &status) == 0 ? owner : nil
    }
}
