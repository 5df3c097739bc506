import Glibc
import Model
import Posix
import SavedFiles
package import Settings
package import TOMLConfiguration

/// Reads `covey.toml` for a start, a reload, a stop and a backup. Its calls block.
///
/// A power cut or a full card during an edit may damage the file, and the board may be out of reach for weeks. So the
/// data directory has a copy of the last configuration that was used. The file is damaged only if it is gone, is
/// empty, has zeros, or is that copy cut off within a line. Anything else is taken as a person has written it.
package struct ConfigurationLoader: Sendable {
    /// The last configuration that was used. Messages about it name the original file.
    package struct Copy: Sendable {
        package let configuration: GatewayConfiguration
        package let path: String
    }

    package enum Damage: Sendable {
        case blank
        case cutOff
    }

    package enum Outcome: Sendable {
        case valid(GatewayConfiguration)
        case invalid(ConfigurationErrors)
        case damaged(Damage, Copy)
    }

    package static let sizeLimit: Int = 4 << 20
    /// For a damaged file whose copy was not found.
    package static let advice: String =
        "if a power cut has damaged the file, its last valid copy is \(copyName) in its data_dir"
    static let copyName: String = DataFile.lastConfiguration.pattern

    /// The path of the configuration file.
    package let path: String
    private let inUse: Copy?

    /// - Parameter inUse: The configuration of a running gateway, whose disk may lack the copy.
    package init(path: String, inUse: Copy? = nil) {
        self.path = path
        self.inUse = inUse
    }

    package func load(files: FileCheck) -> Outcome {
        let bytes = try? File.read(path, limit: Self.sizeLimit + 1)
        let mayBeDamaged = bytes?.last != UInt8(ascii: "\n") || Self.hasZeros(bytes ?? [])
        if mayBeDamaged, let copy,
            let damage = damage(of: bytes, comparedWith: copy.configuration.file?.bytes ?? [])
        {
            return .damaged(damage, copy)
        }
        // The second call words the error of a file that cannot be read.
        let loaded =
            bytes.map { GatewayConfiguration.load(bytes: $0, path: path, files: files) }
            ?? GatewayConfiguration.load(path: path, files: files)
        switch loaded {
        case .success(let configuration): return .valid(configuration)
        case .failure(let faults): return .invalid(faults)
        }
    }

    /// - Parameter bytes: `nil` if the file cannot be read.
    private func damage(of bytes: [UInt8]?, comparedWith copy: [UInt8]) -> Damage? {
        // A wrong owner or mode is a person's mistake.
        guard let bytes else { return File.isForbidden(path) ? nil : .blank }
        guard bytes != copy else { return nil }
        if bytes.isEmpty || Self.hasZeros(bytes) { return .blank }
        guard copy.starts(with: bytes) else { return nil }
        // Some editors write no line break after the last line.
        let endsWithItsLine = [UInt8(ascii: "\n"), UInt8(ascii: "\r")].contains(copy[bytes.count])
        return endsWithItsLine ? nil : .cutOff
    }

    package var hasZeros: Bool { Self.hasZeros((try? File.read(path, limit: Self.sizeLimit)) ?? []) }

    /// UTF-16 has zeros too, and begins with a byte order mark.
    private static func hasZeros(_ bytes: [UInt8]) -> Bool { bytes.contains(0) && bytes[0] < 0xFE }

    // MARK: The copy

    /// `nil` if no valid copy is found.
    package var copy: Copy? {
        if let inUse { return inUse }
        for folder in copyFolders {
            guard let text = DataDirectory(visiting: folder).read(Self.copyName, isValid: { !$0.isEmpty }),
                case .success(let configuration) = GatewayConfiguration.load(bytes: text, path: path, files: .note)
            else { continue }
            return Copy(configuration: configuration, path: folder + "/" + Self.copyName)
        }
        return nil
    }

    /// The folders that may have the copy. The rest of the file may still name the data directory, or its new place.
    private var copyFolders: [String] {
        let text = (try? File.readText(path, limit: Self.sizeLimit)) ?? ""
        let named = text.split(separator: "\n").first { $0.drop { $0 == " " }.hasPrefix("data_dir") }?
            .split(separator: "\"").dropFirst().first.map(String.init)
        let recorded = (try? File.readText(recordPath, limit: 4096)) ?? ""
        let folders =
            recorded.isEmpty ? [named, Self.serviceFolder ?? Self.defaultFolder] : [recorded, named]
        return folders.compactMap(\.self)
    }

    private static let defaultFolder: String = "/var/lib/covey"
    /// Set by systemd.
    private static var serviceFolder: String? { getenv("STATE_DIRECTORY").map { String(cString: $0) } }

    /// The file that says which data directory has the copy. Several services may share its folder.
    private var recordPath: String {
        "\(Self.serviceFolder ?? Self.defaultFolder)/data-dir-\(String(File.resolved(path).stableHash, radix: 16))"
    }

    /// Records the data directory in the service's own folder, since a damaged file no longer names it. Otherwise the
    /// copy in a former data directory would be taken for the last one.
    package func record(dataDirectory: String) throws {
        guard let serviceFolder = Self.serviceFolder else { return }
        guard File.resolved(dataDirectory) != File.resolved(serviceFolder) else { return try File.remove(recordPath) }
        guard (try? File.readText(recordPath, limit: 4096)) != dataDirectory else { return }
        try File.replace(recordPath, with: Array(dataDirectory.utf8))
    }
}
