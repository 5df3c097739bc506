package import Environment
import Glibc
import Model
package import Posix
import Synchronization
import Threads

/// Loads and saves the small files of a gateway's data directory. For any thread.
///
/// Memory is authoritative. A file is read once, and verified by its copy. A change takes effect at once, and stays in
/// the ``SaveQueue`` until both files are synced. Paths are relative, and must be those of a ``DataFile``.
///
/// A gateway notices a deleted file within a minute. Up to eight damaged originals of a small file are kept, two of
/// `statistics.db`, and three of the ring.
package final class DataDirectory: Sendable {
    package enum Level: Sendable {
        case notice, warning, error
    }

    package typealias Log = @Sendable (Level, _ file: String, _ text: String) -> Void

    enum Role {
        /// It has the lock, repairs files, and saves in the background.
        case gateway(ThreadExecutor)
        /// It writes only what it is told to, at ``flush()``.
        case command
    }

    /// A file that is no store.
    struct WholeFile {
        enum Contents: Equatable {
            case bytes([UInt8])
            case absent
            /// The files must be deleted.
            case removed
        }

        var contents: Contents
        /// The paths to set aside before the next write.
        var damaged: [String] = []
    }

    struct State {
        var queue = SaveQueue()
        var files: [String: WholeFile] = [:]
        var stores: [String: SavedStore] = [:]
        var inventory = Inventory()
        /// A folder whose files a person may delete.
        var releasedFolder: String?
        /// The files that permissions kept this run from reading. It never writes them, as they may have more than
        /// memory has.
        var forbidden: Set<String> = []
        var findings = Findings()
        var isCheckingPresence = false
        var worker = Worker.idle
        var waiters: [Int: AsyncStream<Void>.Continuation] = [:]
        var lastWaiter = 0
    }

    enum Worker {
        case idle
        case writing
        case pausing(Task<Void, any Error>)
        case closed
    }

    package let path: String
    /// That of the file system at the start.
    let device: UInt64?
    let role: Role
    let clock: any Environment.Clock
    let log: Log
    let state: Mutex<State>
    /// Admits one write at a time.
    let disk = Mutex(())

    var now: Duration { .nanoseconds(clock.now.nanoseconds) }
    var isGateway: Bool { if case .gateway = role { true } else { false } }
    /// A task that prefers it may block on the disk.
    package var thread: (any TaskExecutor)? { if case .gateway(let thread) = role { thread } else { nil } }

    /// For the gateway, which must have the directory's ``InstanceLock``. It blocks.
    package convenience init(owning path: String, clock: any Environment.Clock, log: @escaping Log) throws {
        let migration = Migration(path: path)
        do { if migration.isDue { try migration.run() } } catch {
            log(.error, "lock", "the files of an earlier release cannot be brought up to date: \(error)")
        }
        self.init(path, .gateway(try ThreadExecutor(name: "covey-files")), clock: clock, log: log)
        for name in state.withLock({ $0.inventory.expected }).sorted() where !isOnDisk(name) {
            report(.lost(name, as: .missing), of: name)
        }
    }

    /// For a command. The gateway may run, unless the command writes.
    package convenience init(visiting path: String) {
        let migration = Migration(path: path)
        // Without the lock or the right to write, this is left to the gateway.
        if migration.isDue, let lock = try? InstanceLock(directory: path) {
            withExtendedLifetime(lock) { try? migration.run() }
        }
        self.init(path, .command, clock: SystemClock(trust: .always)) { _, _, _ in }
    }

    private init(_ path: String, _ role: Role, clock: any Environment.Clock, log: @escaping Log) {
        self.path = path
        device = Self.device(of: path)
        self.role = role
        self.clock = clock
        self.log = log
        state = Mutex(State())
        loadInventory()
    }

    deinit { if case .gateway(let thread) = role { thread.retire() } }

    static func device(of path: String) -> UInt64? {
        var status = stat()
        return stat(path, &status) == 0 ? UInt64(status.st_dev) : nil
    }

    private func loadInventory() {
        let name = DataFile.inventory.pattern
        checkPermissions(of: name)
        let file = MirroredFile(directory: path, name: name)
        // It cannot list itself, but one of its two files shows that the other should exist.
        let loaded = file.load(isExpected: isOnDisk(name)) { Inventory(encoded: $0) != nil }
        state.withLock { [now] state in
            state.inventory = loaded.contents.flatMap(Inventory.init(encoded:)) ?? Inventory()
            state.findings.openedAt = now
        }
        adopt(loaded, as: name)
    }

    // MARK: Loading

    /// The verified contents; `nil` if there are none. The first call for a file blocks, and reports any damage.
    ///
    /// - Parameter isValid: `false` for contents that the caller cannot use. It is the only check of a file that an
    ///   earlier release has written.
    package func read(_ name: String, isValid: ([UInt8]) -> Bool) -> [UInt8]? {
        let (isKnown, isExpected) = state.withLock { ($0.files[name] != nil, $0.inventory.expected.contains(name)) }
        if !isKnown {
            checkPermissions(of: name)
            let file = MirroredFile(directory: path, name: name)
            adopt(file.load(isExpected: isExpected, isValid: isValid), as: name)
        }
        guard case .bytes(let bytes) = state.withLock({ $0.files[name]?.contents }) else { return nil }
        return bytes
    }

    private func adopt(_ loaded: MirroredFile.Loaded, as name: String) {
        let isFirst = state.withLock { state in
            guard state.files[name] == nil else { return false }
            state.files[name] = WholeFile(
                contents: loaded.contents.map { .bytes($0) } ?? .absent, damaged: loaded.damaged)
            return true
        }
        guard isFirst, isGateway, !isForbidden(name) else { return }
        report(loaded.verdict, of: name)
        if loaded.isMirrored {
            expect(name)
        } else if loaded.contents != nil || !loaded.damaged.isEmpty {
            markChanged(name)
        }
    }

    /// The store of this name. The first call blocks, and reports any damage. Calls for one name must not overlap.
    package func store(_ name: String) -> SavedStore {
        let (known, isExpected) = state.withLock { ($0.stores[name], $0.inventory.expected.contains(name)) }
        if let known { return known }
        checkPermissions(of: name)
        var verdict = FileVerdict.sound
        let store = SavedStore(name, in: self, isExpected: isExpected, verdict: &verdict)
        state.withLock { $0.stores[name] = store }
        guard !isForbidden(name) else { return store }
        report(verdict, of: name)
        if store.isMirrored {
            expect(name)
        } else if verdict != .sound || !store.isEmpty {
            markChanged(name)
        }
        return store
    }

    /// Call it before a file is first read. It blocks.
    private func checkPermissions(of name: String) {
        let endings = ["", DataFile.copySuffix].flatMap { [$0, $0 + "-wal"] }
        guard isGateway, endings.contains(where: { File.isForbidden("\(path)/\(name)\($0)") }) else { return }
        state.withLock { _ = $0.forbidden.insert(name) }
        log(.error, name, "\(name) is \(FileDefect.forbidden.rawValue), and stays as it is; \(ownerRemedy)")
    }

    func isForbidden(_ name: String) -> Bool { state.withLock { $0.forbidden.contains(name) } }

    var ownerRemedy: String { Self.ownerRemedy(for: path) }

    /// Says how to give the gateway's user the files of a folder back.
    package static func ownerRemedy(for folder: String) -> String {
        let user = getpwuid(geteuid()).map { String(cString: $0.pointee.pw_name) } ?? "\(geteuid())"
        return "run sudo chown -R \(user) \(folder), and restart the gateway"
    }

    /// The paths of the files in a folder such as `site/versions/`, without their companions. It blocks.
    package func names(in folder: String) -> [String] {
        let files = state.withLock { $0.files }
        var names = Set(File.names(in: path + "/" + folder).map { folder + $0 })
        names.formUnion(names.filter { $0.hasSuffix(DataFile.copySuffix) }.map(DataFile.original))
        for (name, file) in files where name.hasPrefix(folder) && !name.dropFirst(folder.count).contains("/") {
            if case .bytes = file.contents { names.insert(name) } else { names.remove(name) }
        }
        return names.filter { DataFile(path: $0) != nil }.sorted()
    }

    /// `true` if the file or its copy exists. It blocks.
    package func isOnDisk(_ name: String) -> Bool {
        File.exists("\(path)/\(name)") || File.exists("\(path)/\(name)\(DataFile.copySuffix)")
    }

    // MARK: Changes

    /// The change takes effect at once, and is saved as soon as the disk allows.
    package func save(_ bytes: [UInt8], as name: String) { change(name, to: .bytes(bytes)) }

    package func remove(_ name: String) { change(name, to: .removed) }

    private func change(_ name: String, to contents: WholeFile.Contents) {
        let hasChanged = state.withLock { state in
            guard state.files[name]?.contents != contents else { return false }
            state.files[name, default: WholeFile(contents: contents)].contents = contents
            return true
        }
        if hasChanged { markChanged(name) }
    }

    /// For contents that must be durable before they take effect. It blocks.
    package func commit(_ bytes: [UInt8], as name: String) throws(SystemError) {
        try writing(name) { () throws(SystemError) in
            try write(.bytes(bytes), as: name)
            state.withLock {
                $0.files[name] = DataFile(path: name)?.form == .plain ? nil : WholeFile(contents: .bytes(bytes))
            }
        }
    }

    // MARK: Inventory

    /// `true` if the file was written before, so that it should exist and not be empty.
    package func isExpected(_ name: String) -> Bool { state.withLock { $0.inventory.expected.contains(name) } }

    /// Records that a file is durable, for one that its owner writes itself.
    package func expect(_ name: String) {
        let isReleased = state.withLock { $0.releasedFolder.map(name.hasPrefix) ?? false }
        guard isGateway, !isReleased, !isExpected(name), name != DataFile.inventory.pattern else { return }
        changeInventory { $0.expected.insert(name) }
    }

    /// Lets a person or a command take a folder such as `site/` away, without that being a loss.
    package func release(_ folder: String) {
        state.withLock { $0.releasedFolder = folder }
        changeInventory { inventory in
            inventory.expected = inventory.expected.filter { !$0.hasPrefix(folder) }
            inventory.losses.removeAll { $0.file.hasPrefix(folder) }
        }
    }

    func changeInventory(_ change: (inout Inventory) -> Void) {
        let name = DataFile.inventory.pattern
        let hasChanged = state.withLock { state in
            let before = state.inventory
            change(&state.inventory)
            guard state.inventory != before else { return false }
            state.files[name, default: WholeFile(contents: .absent)].contents = .bytes(state.inventory.encoded)
            return true
        }
        if hasChanged { markChanged(name) }
    }
}
