package import Glibc

extension passwd {
    /// All groups of the user, the primary one included.
    package var groups: [gid_t] {
        var count: CInt = 256
        var groups = [gid_t](repeating: 0, count: Int(count))
        _ = getgrouplist(pw_name, pw_gid, &groups, &count)
        return Array(groups.prefix(max(0, Int(count))))
    }
}
