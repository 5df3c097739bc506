import Glibc
import Model
import Posix
import SavedFiles
import TestKit
import Testing

/// A temporary data directory, removed with this object.
final class Directory: Sendable {
    enum Damage: CaseIterable {
        case removed, emptied, truncated, zeroed, flipped
    }

    let path: String
    let clock = ManualClock()

    init() throws {
        var template = Array("/tmp/covey-files-XXXXXX".utf8CString)
        try #require(mkdtemp(&template) != nil)
        path = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    deinit { Self.remove(path) }

    private static func remove(_ path: String) {
        for name in File.names(in: path) { remove(path + "/" + name) }
        _ = Glibc.remove(path)
    }

    /// Runs `body` like a gateway from its start to its stop.
    @discardableResult
    func run<Result>(_ body: (DataDirectory) async throws -> Result) async throws -> Result {
        let lock = try InstanceLock(directory: path)
        let files = try DataDirectory(owning: path, clock: clock) { _, _, _ in }
        let result = try await body(files)
        await files.close()
        withExtendedLifetime(lock) {}
        return result
    }

    func read(_ name: String) throws -> [UInt8] { try File.read("\(path)/\(name)", limit: 1 << 20) }

    func write(_ bytes: some Sequence<UInt8>, to name: String) throws {
        try File.replace("\(path)/\(name)", with: Array(bytes))
    }

    func exists(_ name: String) -> Bool { File.exists("\(path)/\(name)") }

    /// - Parameter text: A part of the contents, in which a bit is flipped.
    func damage(_ name: String, _ damage: Damage, at text: String) throws {
        var bytes = try read(name)
        switch damage {
        case .removed: return try File.remove("\(path)/\(name)")
        case .emptied: bytes = []
        case .truncated: bytes.removeLast(bytes.count / 2)
        case .zeroed: bytes.replaceSubrange(..<min(bytes.count, 4096), with: bytes.prefix(4096).map { _ in 0 })
        case .flipped: bytes[try #require(bytes.firstRange(of: text.utf8)).lowerBound] ^= 1
        }
        try write(bytes, to: name)
    }

    /// Lets every replacement of a file fail, also for root.
    func block(_ name: String) throws { try File.makeDirectory("\(path)/\(name).new") }

    func unblock(_ name: String) { rmdir("\(path)/\(name).new") }
}

extension DataDirectory {
    /// The code and the subject of each condition.
    var reports: [String] { conditions().map { "\($0.code) \($0.subject)" } }

    func text(_ name: String) -> String? { read(name) { !$0.isEmpty }.map { String(decoding: $0, as: UTF8.self) } }

    func save(_ text: String, as name: String) { save(Array(text.utf8), as: name) }
}
