import Console
import Glibc
import Model
import Posix
package import Settings
import SiteVersions
package import TOMLConfiguration

/// A site file with the files that it names, as a command reads them from this machine.
package struct SiteBundle {
    /// `local` with the elements of the file.
    package let configuration: GatewayConfiguration
    package let path: String
    package let text: [UInt8]
    package let files: [String: [UInt8]]

    /// The names of the files that travel with it.
    package var fileNames: [String] { files.keys.sorted() }

    /// - Parameters:
    ///   - local: The configuration that the file must fit.
    ///   - known: The files of the gateway's newest version. They may be missing here.
    ///   - contents: The text in place of the one at `path`.
    ///   - places: The paths of the named files that are not in its folder yet, by their names.
    package init(
        path: String, local: GatewayConfiguration = .empty, known: [String] = [], contents: String? = nil,
        places: [String: String] = [:]
    ) throws(ConfigurationErrors) {
        let file =
            try contents == nil
            ? SettingsFile(path: path) : SettingsFile(bytes: Array((contents ?? "").utf8), path: path)
        let generated = SiteConfiguration.Login.allCases.map(\.attachment)
        var files: [String: [UInt8]] = [:]
        func read(_ path: String) -> [UInt8]? { try? File.read(path, limit: SiteVersion.fileBytesLimit + 1) }
        func place(of name: String) -> String { places[name] ?? Paths.absolute(name, in: Paths.folder(of: path)) }
        configuration = try local.merging(file, files: .fault) { name in
            guard !generated.contains(name) else { return name }
            let found = place(of: name)
            if known.contains(name), access(found, F_OK) != 0, errno == ENOENT { return Paths.keptAttachment }
            // A missing file gets its fault from the check of the key.
            if Paths.readability(of: found) == nil { files[name] = read(found) }
            return found
        } localTwin: { name in
            read(place(of: name)).flatMap { contents in
                local.files.first { read($0) == contents }
            }
        }
        self.path = path
        self.files = files
        text = file.bytes
        guard
            text.count > SiteVersion.textLimit || files.values.reduce(0, { $0 + $1.count }) > SiteVersion.fileBytesLimit
        else {
            return
        }
        let message =
            "a site file may have \(SiteVersion.textLimit >> 10) KiB, and its files \(SiteVersion.fileBytesLimit >> 10) KiB together"
        throw ConfigurationErrors(path: path, errors: [Diagnostic(line: 1, column: 1, message: message)])
    }

    /// The text of a site file with another address, and other `unicast_peers` if it has any. `nil` without a table
    /// `[site]`.
    package static func moving(_ text: String, to host: String, boards: [String]) -> String? {
        var file = ConfigurationText(text)
        guard let position = file.positions(of: "site").first else { return nil }
        file.tables[position].set("address", to: TOMLText.quoted(host))
        if file.tables[position].has("unicast_peers") {
            file.tables[position].set("unicast_peers", to: TOMLText.array(boards.map(TOMLText.quoted)))
        }
        return file.text
    }

    /// The text of a new site's file with `shared_backend`; `nil` if it has no name, or has decided that itself.
    package static func sharingBackend(_ text: String) -> String? {
        var file = ConfigurationText(text)
        guard let position = file.positions(of: "site").first, file.tables[position].has("name"),
            !file.tables[position].has("shared_backend")
        else { return nil }
        file.tables[position].set("shared_backend", to: "true")
        return file.text
    }

    /// The body of `POST /v1/site/apply`.
    package var request: String { Self.request(path: path, text: text, files: files) }

    package static func request(path: String, text: [UInt8], files: [String: [UInt8]]) -> String {
        var json = JSONWriter()
        json.object { json in
            json.key("path")
            json.string(path)
            json.key("text")
            json.string(text.hexText)
            json.key("files")
            json.object { json in
                for (name, contents) in files {
                    json.key(name)
                    json.string(contents.hexText)
                }
            }
        }
        return String(decoding: json.bytes, as: UTF8.self)
    }
}
