import Console
import Settings
package import TOMLConfiguration

/// Moves the entries of `covey.toml` that any board can run to the text of a site file. It writes nothing.
///
/// Each entry goes on doing the same. Where a default depends on the rest of a file, it is written out.
package struct EntryMove {
    /// `covey.toml` without the entries that have left it.
    package private(set) var localText: String = ""
    package private(set) var siteText: String = ""
    package private(set) var attachments: Attachments
    /// The entries that the site file has got, in the order of `covey.toml`.
    package private(set) var moved: [ElementName] = []
    /// The entries that leave `covey.toml` because the site file has them already.
    package private(set) var removed: [ElementName] = []
    package private(set) var staying: [(name: ElementName, reason: String)] = []
    /// The `[[broker]]` that the site's broker replaces.
    package let replacedBroker: String?
    /// The entries that both files have had, and that must be equal.
    package private(set) var duplicates: Set<ElementName> = []

    private let original: ConfigurationText
    private let site: FileEntries

    /// - Parameters:
    ///   - local: `covey.toml`. It may also name the brokers, notifiers and buckets of the site file.
    ///   - path: The path of `covey.toml`.
    package init(local: String, at path: String, site siteText: String, attachments: Attachments) throws {
        self.attachments = attachments
        original = ConfigurationText(local)
        let file = SettingsFile(bytes: Array(original.text.utf8), path: path)
        site = FileEntries(Self.settingsFile(siteText), beside: FileEntries(file).sharedNames)
        let configuration: GatewayConfiguration
        do { configuration = try GatewayConfiguration.load(file, beside: site.sharedNames) } catch {
            throw Failure(.usage, error.lines.joined(separator: "; "))
        }
        if let faults = ConfigurationErrors(path: path, missing: configuration.missingNames) {
            throw Failure(.usage, faults.lines.joined(separator: "; "))
        }
        let entries = FileEntries(file, beside: site.sharedNames).all
        let handover = BrokerHandover(
            local: configuration, text: original, port: site.site?.address?.port, siteDevices: site.devices)
        replacedBroker = handover?.broker
        if let id = handover?.conflicts.first {
            throw Failure(
                .usage,
                "nothing was changed: the site file reads the topics of device \(id) in \(path), but with another id or "
                    + "other settings; keep one of the two")
        }
        let placement = EntryPlacement(
            entries, hasSiteBroker: site.site?.address != nil, replacedBroker: replacedBroker,
            obstacles: obstaclesOfLayout(among: entries))
        let devices = entries.filter { $0.name.section == "device" }
        let leaving = sort(
            entries, by: placement, providedLines: handover?.provided.map { devices[$0].line } ?? [])
        self.siteText =
            leaving.isEmpty && replacedBroker == nil ? siteText : adding(leaving, to: ConfigurationText(siteText))
        keepNotifiers(of: site.all + entries, ofBoard: configuration.monitoring.notifiers.defaultNames)
    }

    package var changesFiles: Bool { !moved.isEmpty || !removed.isEmpty || replacedBroker != nil }

    /// Returns the title of the entry on this line of ``siteText``, such as `[[alarm]] "frost"`.
    package func title(ofLine line: Int) -> String { ConfigurationText(siteText).table(atLine: line)?.title ?? "" }

    // MARK: covey.toml

    /// Finds the entries that are no separate piece of text, such as inline tables.
    private func obstaclesOfLayout(among entries: [FileEntry]) -> [ElementName: String] {
        let root = TOMLTable(Array(original.text.utf8))
        var obstacles: [ElementName: String] = [:]
        for entry in entries {
            let section = entry.name.section
            let whole = root?[section]?.item.tables.first { $0.position.line == entry.line }
            let piece = original.position(ofHeaderAt: entry.line).flatMap {
                TOMLTable(Array(original.copy(at: $0).text.utf8))?[section]?.item.tables.first
            }
            if piece.map(Self.settings) ?? [] != whole.map(Self.settings) {
                obstacles[entry.name] = "it is not written as one [[\(section)]] table"
            }
        }
        return obstacles
    }

    private static func settings(of table: TOMLTable) -> [String] {
        table.entries.map { "\($0.key) = \(TOMLText.text(of: $0.item))" }.sorted()
    }

    /// Removes entries from `covey.toml`, and returns those that the site file must get.
    ///
    /// - Parameter providedLines: The lines of the devices whose topics the site file reads already.
    private mutating func sort(_ entries: [FileEntry], by placement: EntryPlacement, providedLines: [Int])
        -> [FileEntry]
    {
        var local = original
        var leaving: [FileEntry] = []
        let namesAtSite = site.names
        let leavesBroker = entries.contains { $0.name.section == "broker" && placement.reasons[$0.name] == nil }
        for entry in entries {
            // Several entries may read different topics of one device.
            let isAtOwnBroker = entry.name.section == "device" && entry.broker == replacedBroker ?? ""
            let isDuplicate = !isAtOwnBroker && namesAtSite.contains(entry.name)
            let isReplaced = entry.name == replacedBroker.map { ElementName("broker", $0) }
            if isDuplicate, !isReplaced { duplicates.insert(entry.name) }
            if let reason = placement.reasons[entry.name] {
                if !isDuplicate, staying.allSatisfy({ $0.name != entry.name }) { staying.append((entry.name, reason)) }
                if let broker = entry.broker, broker == replacedBroker || leavesBroker,
                    let position = original.position(ofHeaderAt: entry.line)
                {
                    local.tables[position].set("broker", to: nameInSite(of: broker))
                }
                continue
            }
            let isDropped = isReplaced || isDuplicate || providedLines.contains(entry.line)
            if !isDropped {
                leaving.append(entry)
                Self.note(entry.name, in: &moved)
            } else if !isReplaced {
                Self.note(entry.name, in: &removed)
            }
            if let position = original.position(ofHeaderAt: entry.line) {
                local.remove(at: position, keepsComments: isDropped)
            }
        }
        localText = local.text
        return leaving
    }

    private static func note(_ name: ElementName, in names: inout [ElementName]) {
        if !names.contains(name) { names.append(name) }
    }

    // MARK: The site file

    private mutating func adding(_ entries: [FileEntry], to siteFile: ConfigurationText) -> String {
        var file = siteFile
        // `broker` may be left out only while a file has one broker. The set-up's relays name the board's own.
        let getsBroker = entries.contains { $0.name.section == "broker" }
        for entry in site.all {
            guard let broker = entry.broker, getsBroker || broker == replacedBroker,
                let position = siteFile.position(ofHeaderAt: entry.line)
            else { continue }
            file.tables[position].set("broker", to: nameInSite(of: broker))
        }
        // The order matters among the entries of one device, and those of `covey.toml` have come first until now. But
        // the first entry of an id has the settings of the whole device.
        let namesAtSite = site.names
        let firstDevice = file.positions(of: "device").first
        var first: [ConfigurationText.Table] = []
        var last: [ConfigurationText.Table] = []
        for entry in entries {
            guard let table = table(of: entry) else { continue }
            let goesFirst =
                firstDevice != nil && entry.name.section == "device" && !namesAtSite.contains(entry.name)
            if goesFirst { first.append(table) } else { last.append(table) }
        }
        file.insert(first, before: firstDevice)
        file.insert(last, before: nil)
        return file.text
    }

    /// Returns an entry of `covey.toml` in the form that it needs in the site file.
    private mutating func table(of entry: FileEntry) -> ConfigurationText.Table? {
        guard var table = original.position(ofHeaderAt: entry.line).map(original.copy) else {
            return nil
        }
        if let broker = entry.broker {
            table.set("broker", to: nameInSite(of: broker))
        }
        for (key, path) in entry.files.sorted(by: <) { table.set(key, to: TOMLText.quoted(attachments.add(path))) }
        return table
    }

    /// Returns it as a value of TOML.
    private func nameInSite(of broker: String) -> String {
        TOMLText.quoted(broker == replacedBroker ? SiteConfiguration.brokerName : broker)
    }

    private static func settingsFile(_ text: String) -> SettingsFile {
        SettingsFile(bytes: Array(text.utf8), path: "/site.toml")
    }

    /// The notifiers of an alarm without `notify` depend on the files. It keeps those that it has had, if any.
    private mutating func keepNotifiers(of before: [FileEntry], ofBoard: [String]) {
        let ofSite = site.defaultNotifiers
        func entries(_ text: String, beside other: String) -> FileEntries {
            FileEntries(Self.settingsFile(text), beside: FileEntries(Self.settingsFile(other)).sharedNames)
        }
        let after = (site: entries(siteText, beside: localText), local: entries(localText, beside: siteText))
        func keep(in text: String, _ own: FileEntries, beside other: FileEntries) -> String {
            let unchanged = ConfigurationText(text)
            var file = unchanged
            for entry in own.all {
                guard let present = entry.defaultNotifiers,
                    let had = before.first(where: { $0.name == entry.name })?.defaultNotifiers,
                    let position = unchanged.position(ofHeaderAt: entry.line)
                else { continue }
                let earlier = had.isEmpty ? site.names.contains(entry.name) ? ofBoard : ofSite : had
                guard !earlier.isEmpty, earlier != (present.isEmpty ? other.defaultNotifiers : present) else {
                    continue
                }
                file.tables[position].set("notify", to: TOMLText.array(earlier.map(TOMLText.quoted)))
            }
            return file.text
        }
        guard changesFiles else { return }
        siteText = keep(in: siteText, after.site, beside: after.local)
        localText = keep(in: localText, after.local, beside: after.site)
    }
}
