import Glibc
import Model
import TOMLConfiguration

/// Keeps copies of the passwords that Covey has generated for a board without a site. Sensors have them, so they cannot
/// be made again.
///
/// A copy has the checksum of the rest in its first line, the original's time of change in its second, and then the
/// contents. A person's edit changes that time, and a failing card does not.
struct BoardPasswords {
    let system: BoardSystem
    /// That of `covey.toml`.
    let folder: String

    private var files: [(original: String, copy: String)] {
        SiteConfiguration.Login.allCases.map {
            ($0.boardPasswordFile(in: folder), $0.boardPasswordFile(in: BoardServices.stateFolder))
        }
    }

    /// Writes damaged originals again, and returns their paths.
    func repair() throws -> [String] {
        try files.compactMap { original, copy in
            guard let (time, contents) = read(copy) else { return nil }
            if let present = system.read(original), present == contents || timeOfChange(of: original) != time {
                return nil
            }
            _ = system.setAside(original)
            try system.write(contents, to: original, access: .gatewaySecret)
            try keep(original, as: copy)
            return original
        }
    }

    /// Copies the passwords that are in use. Call it after ``repair()``.
    func keep() throws {
        for (original, copy) in files { try keep(original, as: copy) }
    }

    private func keep(_ original: String, as copy: String) throws {
        guard let contents = system.read(original) else { return }
        let rest = "\(timeOfChange(of: original))\n\(contents)"
        let text = "\(rest.stableHash)\n\(rest)"
        if system.read(copy) != text { try system.write(text, to: copy, access: .root) }
    }

    /// `nil` if the copy is missing or damaged.
    private func read(_ copy: String) -> (time: String, contents: String)? {
        let lines = (system.read(copy) ?? "").utf8.split(
            separator: UInt8(ascii: "\n"), maxSplits: 2, omittingEmptySubsequences: false
        ).map { String(decoding: $0, as: UTF8.self) }
        guard lines.count == 3, UInt64(lines[0]) == "\(lines[1])\n\(lines[2])".stableHash else { return nil }
        return (lines[1], lines[2])
    }

    private func timeOfChange(of path: String) -> String {
        var status = stat()
        return stat(system.place(of: path), &status) == 0 ? "\(status.st_mtim.tv_sec).\(status.st_mtim.tv_nsec)" : ""
    }
}
