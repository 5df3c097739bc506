import Console
import Glibc
import Posix
import SiteVersions

/// The passwords, tokens and certificates that go to a site file with their entries. A site file names them without a
/// path, so each needs a name that no other file of the site has.
package struct Attachments {
    /// The path of each file on this board, by its name in the site file.
    package private(set) var sources: [String: String] = [:]
    /// The folder of the site file; `nil` if only the gateways have that.
    private let folder: String?
    private let takenNames: [String]

    /// - Parameter takenNames: Those of the files that the gateway has of the site.
    package init(folder: String?, takenNames: [String] = []) {
        self.folder = folder
        self.takenNames = takenNames
    }

    /// Returns the name of a file in the site file.
    mutating func add(_ path: String) -> String {
        if let known = sources.first(where: { $0.value == path })?.key { return known }
        let base = String(path.split(separator: "/").last ?? "")
        var name = base
        var number = 1
        while !isFree(name, for: path) {
            number += 1
            name = "\(number)-\(base)"
        }
        sources[name] = path
        return name
    }

    private func isFree(_ name: String, for path: String) -> Bool {
        guard sources[name] == nil, !takenNames.contains(name) else { return false }
        guard let folder, access("\(folder)/\(name)", F_OK) == 0 else { return true }
        return "\(folder)/\(name)" == path || (try? Self.read("\(folder)/\(name)")) ?? [] == (try? Self.read(path))
    }

    /// The contents of the files by their names.
    package var contents: [String: [UInt8]] { get throws { try sources.mapValues(Self.read) } }

    /// Copies the files to the folder of the site file, where `covey site apply` looks for them.
    package func copyToFolder() throws {
        guard let folder else { return }
        for (name, path) in sources where access("\(folder)/\(name)", F_OK) != 0 {
            try SetupFile(path: "\(folder)/\(name)").write(secret: Self.read(path))
        }
    }

    private static func read(_ path: String) throws -> [UInt8] {
        do { return try File.read(path, limit: SiteVersion.fileBytesLimit) } catch {
            throw Failure(.usage, error.description)
        }
    }
}
