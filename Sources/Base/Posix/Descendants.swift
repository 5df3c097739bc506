import CCovey
import Glibc

/// The processes that this one has started, and those that they have started.
package enum Descendants {
    /// Keeps them descendants when their parents end. Call it before the first is started.
    package static func adoptOrphans() throws(SystemError) {
        guard covey_adopt_orphans() == 0 else { throw SystemError("adopt", "orphaned processes") }
    }

    /// Those that run. A daemon, which has begun a session of its own, is left out with its children.
    package static var running: [Int32] {
        var children: [pid_t: [(process: pid_t, isZombie: Bool)]] = [:]
        let session = getsid(0)
        for process in allProcesses {
            // `PID (NAME) STATE PARENT GROUP SESSION …`, where the name may contain anything.
            guard let line = try? File.read("/proc/\(process)/stat", limit: 512),
                let end = line.lastIndex(of: UInt8(ascii: ")"))
            else { continue }
            let fields = String(decoding: line[end...], as: UTF8.self).split(separator: " ")
            guard fields.count > 4, let parent = pid_t(fields[2]), pid_t(fields[4]) == session else { continue }
            children[parent, default: []].append((process, fields[1] == "Z"))
        }
        var found = children.removeValue(forKey: getpid()) ?? []
        var next = 0
        while next < found.count {
            found += children.removeValue(forKey: found[next].process) ?? []
            next += 1
        }
        return found.filter { !$0.isZombie }.map(\.process)
    }

    private static var allProcesses: [pid_t] {
        var found = glob_t()
        defer { globfree(&found) }
        guard glob("/proc/[0-9]*", GLOB_NOSORT, nil, &found) == 0 else { return [] }
        return (0..<Int(found.gl_pathc)).compactMap {
            found.gl_pathv[$0].flatMap { pid_t(String(cString: $0 + "/proc/".utf8.count)) }
        }
    }
}
