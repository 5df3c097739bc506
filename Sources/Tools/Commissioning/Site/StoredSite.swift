import Console
import Gateway
import Model
import Posix
import SavedFiles
package import Settings
package import SiteVersions
package import TOMLConfiguration

/// Adds versions to the site files of a gateway that does not run.
package struct StoredSite {
    private let local: GatewayConfiguration

    package init(_ local: GatewayConfiguration) { self.local = local }

    /// Makes an earlier version the newest. It does not parse the newest, which may be what stops the gateway.
    ///
    /// - Parameter name: A number, or a number and an id; `nil` for the version before the newest.
    package func rollBack(to name: String?) throws -> (version: SiteVersion.Key, origin: SiteVersion.Key) {
        try SiteStore.open(of: local) { store in
            let machine = VersionMachine(stored: store.headers)
            let found = name.map(machine.keys) ?? [machine.previous?.key].compactMap(\.self)
            guard found.count == 1, let earlier = store.version(found[0]) else {
                let stored = machine.versions.map(\.key.description).joined(separator: ", ")
                throw Failure(
                    stored.isEmpty ? .noDaemon : .usage,
                    stored.isEmpty
                        ? "no gateway answers, and no site file was found in \(local.gateway.dataDirectory): run this with sudo"
                        : "there is no such earlier site file; this gateway has \(stored)")
            }
            return (
                try add(earlier.text, files: earlier.namedFiles, path: "site file \(found[0])", to: store), found[0]
            )
        }
    }

    /// The configuration that results from `covey.toml` and the site file together.
    package var configuration: GatewayConfiguration { SiteStore.resolution(of: local).configuration }

    /// Says why the site would stop working for a while with a new configuration; `nil` if it would not.
    package func interruption(by new: GatewayConfiguration) -> String? {
        SiteFileChange(from: configuration, to: new).interruption
    }

    /// Remembers from which paths the site has got these files. Both are by their names in the site file.
    package func record(_ files: [String: [UInt8]], from paths: [String: String]) throws {
        var shared = SharedFiles(beside: local)
        let before = shared.text
        for (name, path) in paths { if let contents = files[name] { shared.record(contents, from: path, as: name) } }
        if shared.text != before { try SetupFile(path: shared.path).write(secret: shared.text) }
    }

    package var hasVersions: Bool { !SiteStore.open(of: local, \.headers).isEmpty }

    /// Throws unless the gateway would accept the site file, and returns its configuration with that. Writes nothing.
    ///
    /// - Parameter path: The name of the file in messages.
    @discardableResult
    package func check(_ text: [UInt8], files: [String: [UInt8]], path: String, notifiersOfPeers: [String] = [])
        throws(ConfigurationErrors) -> GatewayConfiguration
    {
        let checked = SiteStore.open(of: local) { store in
            store.makeVersion(nextHeader(in: store), text: text, files: files, path: path, local: local).checked
        }
        let merged = try checked.get()
        if let faults = ConfigurationErrors(path: path, notes: merged.siteNotes) { throw faults }
        let known = SiteStore.resolution(of: local).configuration.missingSiteNames.map(\.name)
        if let faults = ConfigurationErrors(
            path: path, missing: merged.siteFaults(notifiersOfPeers: known + notifiersOfPeers))
        {
            throw faults
        }
        return merged
    }

    /// Stores a new version, for its trial at the next start.
    package func hold(_ text: [UInt8], files: [String: [UInt8]], path: String) throws -> SiteVersion.Key {
        try SiteStore.open(of: local) { try add(text, files: files, path: path, isHeld: true, to: $0) }
    }

    private func nextHeader(in store: SiteStore) -> SiteVersion.Header {
        VersionMachine(stored: store.headers).nextHeader(
            id: .random(in: .min ... .max), author: local.gateway.name, time: SystemClock(trust: .always).timestamp.wall
        )
    }

    private func add(_ text: [UInt8], files: [String: [UInt8]], path: String, isHeld: Bool = false, to store: SiteStore)
        throws -> SiteVersion.Key
    {
        let header = nextHeader(in: store)
        let (version, checked) = store.makeVersion(header, text: text, files: files, path: path, local: local)
        if case .failure(let faults) = checked {
            throw Failure(.unhealthy, "nothing was changed: " + faults.lines.joined(separator: "; "))
        }
        var trial = VersionTrial()
        trial.hold(header.key, inUse: nil)
        do { try store.add(version, trial: isHeld ? trial : nil) } catch {
            throw Failure(.unhealthy, error.description)
        }
        if let failure = store.files.flush() { throw Failure(.unhealthy, failure) }
        return header.key
    }
}
