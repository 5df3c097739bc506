import Console
import Gateway
import Posix
import Settings
import SiteVersions
package import TOMLConfiguration

/// A gateway's `covey.toml` and its newest site file, as they are on its disk.
package struct StoredConfiguration {
    /// The path of `covey.toml`.
    package let path: String
    package let texts: ConfigurationTexts
    /// `nil` if `covey.toml` has errors. The site file is then unknown too, as the data directory is.
    package let local: GatewayConfiguration?
    /// ``local`` with the site file.
    package let merged: GatewayConfiguration?
    /// The version of the site file; `nil` without one.
    package private(set) var version: String?
    /// The names of the files that travel with the site file.
    package private(set) var siteFiles: [String] = []

    package init(path: String) throws {
        self.path = path
        local = try? GatewayConfiguration.load(path: path, files: .none).get()
        merged = local.map { StoredSite($0).configuration }
        var site: String?
        if let local, let newest = SiteStore.open(of: local, { $0.headers.first.map(\.key).flatMap($0.version) }) {
            site = VersionLine.removing(from: try SavedText.decode(newest.text, of: "the site file"))
            version = newest.header.key.description
            siteFiles = newest.namedFiles.keys.sorted()
        }
        texts = ConfigurationTexts(board: File.exists(path) ? try Self.text(at: path) : "", site: site)
    }

    /// Throws instead of changing a character, or of cutting the text off.
    package static func text(at path: String) throws -> String {
        let limit = 8 << 20
        do {
            let bytes = try File.read(path, limit: limit)
            if bytes.count < limit { return try SavedText.decode(bytes, of: path) }
        } catch {
            throw Failure(.usage, "\(error)")
        }
        throw Failure(.usage, "\(path) is larger than \(limit >> 20) MiB")
    }
}
