import ConnectorKit
import Drivers
import Rules
package import Settings

/// One table of a section that both `covey.toml` and a site file may have, such as a `[[device]]`.
package struct FileEntry: Sendable {
    package let name: ElementName
    /// The line of its header.
    package let line: Int
    /// The passwords, tokens and certificates that it names, as absolute paths by key.
    package fileprivate(set) var files: [String: String] = [:]
    /// The entries that a gateway must have to run it.
    package fileprivate(set) var needs: [ElementName] = []
    /// The relays that it switches.
    fileprivate(set) var relays: [ElementName] = []
    /// The notifiers of an alarm without the key `notify`, which depend on the file; `nil` for other entries.
    package fileprivate(set) var defaultNotifiers: [String]?
    /// Why the entry itself works only on its own board; `nil` if it works on any.
    fileprivate(set) var obstacle: String?

    package var broker: String? { needs.first { $0.section == "broker" }?.name }
}

/// The entries of one file, and what ties each to that file or to its board.
package struct FileEntries: Sendable {
    /// In the order of the file. Entries with errors may be missing.
    package private(set) var all: [FileEntry] = []
    package private(set) var site: SiteConfiguration?
    package private(set) var devices: [DeviceConfiguration] = []

    /// The names of its brokers, notifiers and buckets, also of those that wait for a broker.
    package private(set) var sharedNames: Set<ElementName> = []

    /// The notifiers that an alarm without `notify` uses.
    package private(set) var defaultNotifiers: [String] = []

    /// Accepts a file with errors, and reads none of the files that it names.
    ///
    /// - Parameter other: The entries of the gateway's other file.
    package init(_ file: SettingsFile, beside other: Set<ElementName> = []) {
        _ = try? file.read(files: .none) { document in
            document.otherNames = other.bySection
            let storage = document.section("storage", "", StorageConfiguration.init)
            read(Elements(document, gateway: "(gateway)", storage: storage), in: document)
        }
    }

    package var names: Set<ElementName> { Set(all.map(\.name)) }

    private mutating func read(_ elements: Elements, in document: DocumentReader) {
        site = elements.site?.value
        defaultNotifiers = elements.notifiers.map(\.value).defaultNames
        devices = elements.devices.map(\.value)
        for section in ["broker", "notify", "state"] {
            sharedNames.formUnion(document.names(of: section).names.map { ElementName(section, $0) })
        }
        let reader = EntryReader(document: document)
        all =
            elements.brokers.filter { $0.value.siteAddress == nil }.map(reader.entry)
            + elements.devices.map { reader.entry($0, among: devices) } + elements.uploads.map(reader.entry)
            + elements.buckets.map { reader.entry("state", $0.value.name, at: $0.position) }
            + elements.notifiers.map(reader.entry) + elements.alarms.map(reader.entry)
            + elements.controls.map(reader.entry)
            + elements.derived.map { reader.entry("derived", $0.value.name, at: $0.position) }
        all.sort { $0.line < $1.line }
    }
}

/// Describes the entries of a document by the declarations of their keys, so that a new connector needs no code here.
private struct EntryReader {
    /// The keys with the address of a server.
    private static let serverKeys: Set<String> = ["url", "proxy", "host", "servers"]

    let document: DocumentReader
    private let sections: [SectionDeclaration] = GatewayConfiguration.declarations

    init(document: DocumentReader) { self.document = document }

    func entry(_ broker: Located<BrokerConfiguration>) -> FileEntry {
        var entry = entry("broker", broker.value.name, at: broker.position)
        if !broker.value.shared { entry.obstacle = entry.obstacle ?? "it has shared = false" }
        return entry
    }

    func entry(_ located: Located<DeviceConfiguration>, among devices: [DeviceConfiguration]) -> FileEntry {
        let device = located.value
        var entry = entry("device", device.id, at: located.position, connector: device.source)
        if device.source.reach == .board { entry.obstacle = entry.obstacle ?? "each board would read its own" }
        let partners =
            device.protections.interlock + devices.filter { $0.protections.interlock.contains(device.id) }.map(\.id)
        entry.needs =
            Self.names("broker", [device.mqtt?.broker]) + Self.names("device", partners)
            + Self.buckets(of: device.protections.comparisons.compactMap(\.threshold.key))
        return entry
    }

    func entry(_ upload: Located<UploadConfiguration>) -> FileEntry {
        var entry = entry("upload", upload.value.name, at: upload.position, connector: upload.value.target)
        entry.needs = Self.names("broker", [upload.value.target.brokerUse?.broker])
        return entry
    }

    func entry(_ located: Located<NotifierConfiguration>) -> FileEntry {
        let notifier = located.value
        var entry = entry("notify", notifier.name, at: located.position, connector: notifier.target)
        entry.needs =
            Self.names("broker", [notifier.target.broker]) + Self.names("notify", [notifier.policy.fallback?.primary])
        return entry
    }

    func entry(_ located: Located<AlarmRule>) -> FileEntry {
        let alarm = located.value
        var entry = entry("alarm", alarm.name, at: located.position)
        let keys = alarm.limitKeys + (alarm.when + alarm.unless).compactMap(\.threshold.key)
        // The site reaches the notifier of a board for as long as that lives.
        entry.needs = Self.buckets(of: keys)
        entry.relays = Self.names("device", [alarm.command.first, alarm.clearCommand.first])
        if table("alarm", at: located.position)?["notify"] == nil { entry.defaultNotifiers = alarm.notify }
        return entry
    }

    func entry(_ control: Located<ControlRule>) -> FileEntry {
        var entry = entry("control", control.value.name, at: control.position)
        entry.relays = Self.names("device", control.value.devices)
        entry.needs = entry.relays + Self.buckets(of: control.value.stateKeys)
        return entry
    }

    func entry(_ section: String, _ name: String, at position: TextPosition, connector: (any Connector)? = nil)
        -> FileEntry
    {
        var entry = FileEntry(name: ElementName(section, name), line: position.line)
        guard let declared = sections.first(where: { $0.name == section })?.table else {
            return entry
        }
        let variant = declared.variants.first { $0.name == connector?.name }
        var obstacles: [String] = []
        if let variant, !variant.isAllowedInSite { obstacles.append("\(variant.title) belongs to one board") }
        for setting in table(section, at: position)?.entries ?? [] {
            let keys: [KeyDeclaration] = (declared.keys + (variant?.keys ?? [])).filter { $0.name == setting.key }
            if keys.contains(where: { $0.form.disclosure == .existingFile }), let path = Self.texts(setting).first {
                entry.files[setting.key] = Paths.absolute(path, in: document.folder)
            } else if !keys.contains(where: \.isAllowedInSite) || Self.isOfThisBoard(setting) {
                obstacles.append("its `\(setting.key)` belongs to one board")
            }
        }
        if connector?.sandbox.files.isEmpty == false { obstacles.append("it reads a file of its board") }
        if let (key, message) = connector?.siteFault { obstacles.append("its `\(key)` \(message)") }
        entry.obstacle = obstacles.first
        return entry
    }

    private func table(_ section: String, at position: TextPosition) -> TOMLTable? {
        document.root[section]?.item.tables.first { $0.position == position }
    }

    /// Returns `true` for a server at a loopback address, and for a listener at one address of the board.
    private static func isOfThisBoard(_ setting: TOMLTable.Entry) -> Bool {
        let hosts = texts(setting).compactMap { text in
            let authority = Address.parts(text)?.authority ?? text
            return Address.split(String(authority.split(separator: "@").last ?? ""))?.host
        }
        if setting.key == "listen" { return hosts.contains { !["0.0.0.0", "::"].contains($0) } }
        return serverKeys.contains(setting.key) && hosts.contains { HostPort(host: $0, port: 1).isLoopback }
    }

    private static func texts(_ setting: TOMLTable.Entry) -> [String] {
        let items = if case .array(let items) = setting.item.value { items } else { [setting.item] }
        return items.compactMap { if case .string(let text) = $0.value { text } else { nil } }
    }

    private static func names(_ section: String, _ names: [String?]) -> [ElementName] {
        names.compactMap { $0.map { ElementName(section, $0) } }
    }

    /// - Parameter keys: Each is `BUCKET/KEY`.
    private static func buckets(of keys: [String]) -> [ElementName] {
        keys.map { ElementName("state", String($0.prefix { $0 != "/" })) }
    }
}
