import Console
import Glibc
import Posix
import Settings

/// The files and programs of a board, as root uses them to set up other services.
package struct BoardSystem {
    /// Who may use a file.
    struct Access {
        static let everybody = Access(mode: 0o644)
        static let root = Access(mode: 0o600)
        static let mosquitto = Access(mode: 0o600, owner: "mosquitto", group: "mosquitto")
        static let gatewaySecret = Access(mode: 0o640, group: "covey")
        static let gatewayProgram = Access(mode: 0o750, group: "covey")

        let mode: mode_t
        var owner = "root"
        var group = "root"
    }

    /// Empty on a board. Tests put a folder before all paths, and their files keep their owner.
    private let root: String
    private let execute: (String) -> Bool
    let queueLimit: QueueLimit
    /// `true` if another machine in one of the board's networks may have this address. Tests replace it.
    package var isInNetwork: (String) -> Bool = { host in FoundInterface.all.contains { $0.isNeighbour(host) } }

    /// - Parameters:
    ///   - memory: In bytes; `nil` for that of this machine.
    ///   - execute: Runs a line of the shell, and returns `true` for success.
    package init(root: String = "", memory: Int? = nil, execute: @escaping (String) -> Bool = { system($0) == 0 }) {
        self.root = root
        self.execute = execute
        queueLimit = QueueLimit(memory: memory ?? sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE)))
    }

    func place(of path: String) -> String { root + path }

    func has(_ path: String) -> Bool { access(place(of: path), F_OK) == 0 }

    /// `nil` if the file is missing, or is empty or has zeros, as after a power cut. Also `nil` if it begins with 0xFF,
    /// as erased flash does.
    func read(_ path: String) -> String? {
        let bytes = (try? File.read(place(of: path), limit: 1 << 20)) ?? []
        return bytes.isEmpty || bytes.contains(0) || bytes[0] == 0xFF ? nil : String(decoding: bytes, as: UTF8.self)
    }

    /// mosquitto's settings if `files` are the only ones of Covey, and have this text.
    func mosquittoSettings(with text: String, in files: BrokerFiles) -> MosquittoSettings {
        var planned = [place(of: BrokerFiles.board.settingsFile): "", place(of: BrokerFiles.site.settingsFile): ""]
        planned[place(of: files.settingsFile)] = text
        return MosquittoSettings(file: place(of: BrokerFiles.mosquittoFolder + "/mosquitto.conf"), planned: planned)
            ?? MosquittoSettings(text)
    }

    /// Returns when it is durable. The file never has more readers than it will have in the end.
    func write(_ text: String, to path: String, access: Access) throws {
        let path = place(of: path)
        let folder = Paths.folder(of: path)
        let mask = umask(0o022)
        defer { umask(mask) }
        mkdir(folder, 0o755)
        umask(0o077)
        let new = path + ".covey"
        for leftover in [new, new + ".new"] { unlink(leftover) }
        do throws(SystemError) {
            try File.replace(new, with: Array(text.utf8))
            if root.isEmpty {
                guard let user = getpwnam(access.owner)?.pointee.pw_uid,
                    let group = getgrnam(access.group)?.pointee.gr_gid,
                    lchown(new, user, group) == 0
                else { throw SystemError("chown \(access.owner):\(access.group)", path) }
            }
            guard chmod(new, access.mode) == 0, rename(new, path) == 0 else { throw SystemError("rename", new) }
            try File.sync(folder)
        } catch {
            unlink(new)
            throw Failure(.unhealthy, error.description)
        }
    }

    /// Keeps a file under a second name, in place of the one that was kept before. Returns that name; `nil` if the
    /// file is missing or empty.
    func setAside(_ path: String) -> String? {
        let copy = path + ".damaged"
        var status = stat()
        guard stat(place(of: path), &status) == 0, status.st_size > 0 else { return nil }
        remove(copy)
        // With a rename, a power cut could leave no file, and the board would not know of its set-up.
        return link(place(of: path), place(of: copy)) == 0 ? copy : nil
    }

    func remove(_ path: String) { unlink(place(of: path)) }

    @discardableResult
    func move(_ path: String, to new: String) -> Bool { rename(place(of: path), place(of: new)) == 0 }

    func succeeds(_ command: String) -> Bool { execute(command) }

    func run(_ command: String, advice: String = "its message is above") throws {
        guard execute(command) else { throw Failure(.unhealthy, "`\(command)` has failed: \(advice)") }
    }
}
