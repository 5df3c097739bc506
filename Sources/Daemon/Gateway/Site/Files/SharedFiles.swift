import Glibc
import Model
import Posix
import Settings
import SiteVersions
import SwiftOverlayShims
import TLS
package import TOMLConfiguration

/// Which files of this board the site has copies of, so that a new password in one of them is noticed.
///
/// It is kept beside `covey.toml`, with a line for each file: the SHA-256 of its contents, its name in the site file,
/// and its path, with tabs between them.
package struct SharedFiles {
    private static let sizeLimit: Int = 4 << 20

    package let path: String
    private let local: GatewayConfiguration
    /// By their names in the site file.
    private var sources: [String: (hash: String, path: String)] = [:]

    package init(beside local: GatewayConfiguration) {
        self.local = local
        path = local.folder + "/shared-files"
        for line in ((try? File.readText(path, limit: Self.sizeLimit)) ?? "").split(separator: "\n") {
            let fields = line.split(separator: "\t").map(String.init)
            if fields.count == 3 { sources[fields[1]] = (fields[0], fields[2]) }
        }
    }

    package var text: String {
        sources.sorted { $0.key < $1.key }.map { "\($1.hash)\t\($0)\t\($1.path)\n" }.joined()
    }

    package mutating func record(_ contents: [UInt8], from path: String, as name: String) {
        sources[name] = (sha256(contents).hexText, path)
    }

    /// Returns the paths of the newest version's files that have got new contents on this board, by their names.
    ///
    /// A file that another board or `covey site apply` has given may be renewed beside `covey.toml` too. It is new if
    /// it was written after the site got its copy, and is neither one of the board's own files nor a leftover.
    ///
    /// - Parameter versions: The newest first.
    func renewed(in versions: [SiteVersion]) -> [String: String] {
        let taken = local.namedFiles.map(\.path) + sources.values.map(\.path) + [local.file?.path, path]
        var renewed: [String: String] = [:]
        for (name, copy) in versions.first?.namedFiles ?? [:] {
            let file = sources[name]?.path ?? Paths.absolute(name, in: local.folder)
            var status = stat()
            guard sources[name] != nil || !taken.contains(file), stat(file, &status) == 0 else { continue }
            let contents = try? File.read(file, limit: Self.sizeLimit)
            if let contents, let given = sources[name]?.hash {
                if contents != copy, sha256(contents).hexText != given { renewed[name] = file }
            } else if let first = versions.prefix(while: { $0.files[name] == copy }).last {
                let written = UnixTime(
                    Int64(status.st_mtim.tv_sec) &* 1000 &+ Int64(status.st_mtim.tv_nsec) / 1_000_000)
                let isKnown = versions.contains { $0.files.values.contains { $0 == contents } }
                if written > first.header.time, !isKnown { renewed[name] = file }
            }
        }
        return renewed
    }
}
