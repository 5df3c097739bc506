import FoundationEssentials
package import Glibc
import Synchronization

/// A control group that limits the processor time of its processes. Needs root, and the controller `cpu` of cgroup v1
/// or v2. It is removed with its last reference; processes that are still in it then run without a limit.
package final class ControlGroup: Sendable {
    private static let root = "/sys/fs/cgroup"
    private static let prefix = "covey-lab-"
    private static let groups = Atomic(0)
    /// The kernel's usual period, in microseconds.
    private static let period = 100_000

    private let parent: String
    private let folder: String
    private let isUnified: Bool

    /// Throws if the controller is missing, or not writable for this process.
    package init() throws {
        let first = "\(Self.root)/cpu"
        isUnified = access("\(first)/cpu.cfs_quota_us", F_OK) != 0
        parent = isUnified ? Self.root : first
        if isUnified { try Self.write("+cpu", to: "\(parent)/cgroup.subtree_control") }
        Self.removeLeftovers(in: parent)
        let number = Self.groups.wrappingAdd(1, ordering: .relaxed).oldValue
        folder = "\(parent)/\(Self.prefix)\(getpid())-\(number)"
        guard mkdir(folder, 0o755) == 0 else { throw ChildFailure(folder, errno) }
    }

    deinit {
        release()
        _ = rmdir(folder)
    }

    /// Limits the processor time of all its processes together, in percent of one processor; at least 1.
    package func limit(toPercent percent: Int) throws {
        precondition(percent > 0, "\(percent) %")
        let quota = Self.period * percent / 100
        if isUnified {
            try Self.write("\(quota) \(Self.period)", to: "\(folder)/cpu.max")
        } else {
            try Self.write("\(Self.period)", to: "\(folder)/cpu.cfs_period_us")
            try Self.write("\(quota)", to: "\(folder)/cpu.cfs_quota_us")
        }
    }

    /// Moves the process with all its threads into the group.
    package func add(_ process: pid_t) throws {
        try Self.write("\(process)", to: "\(folder)/cgroup.procs")
    }

    /// Moves all processes out of the group.
    package func release() {
        let text = (try? String(contentsOfFile: "\(folder)/cgroup.procs", encoding: .utf8)) ?? ""
        for process in text.split(separator: "\n") { try? Self.write(String(process), to: "\(parent)/cgroup.procs") }
    }

    /// Removes the groups of test processes that were killed.
    private static func removeLeftovers(in parent: String) {
        for name in (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? [] where name.hasPrefix(prefix) {
            let process = pid_t(name.dropFirst(prefix.count).prefix { $0 != "-" })
            if let process, kill(process, 0) != 0, errno == ESRCH { _ = rmdir("\(parent)/\(name)") }
        }
    }

    /// Writes to a control file of the kernel, which must exist.
    private static func write(_ text: String, to path: String) throws {
        let file = open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { throw ChildFailure(path, errno) }
        defer { _ = close(file) }
        let bytes = Array(text.utf8)
        guard Glibc.write(file, bytes, bytes.count) == bytes.count else {
            throw ChildFailure("\(path): \(text)", errno)
        }
    }
}
