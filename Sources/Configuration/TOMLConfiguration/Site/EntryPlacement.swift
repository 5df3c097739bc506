import Rules

/// Decides which entries of `covey.toml` can be in the site file, and so outlast their board.
///
/// | an entry | is |
/// |---|---|
/// | uses hardware, files, programs or a loopback address of its board | local |
/// | needs a local entry, or switches a local relay | local |
/// | is the relay of a local control | local |
/// | any other | in the site file |
package struct EntryPlacement: Sendable {
    /// The reason why each entry must stay on its board.
    package private(set) var reasons: [ElementName: String] = [:]

    /// - Parameters:
    ///   - hasSiteBroker: `true` if the site file has an `address`.
    ///   - replacedBroker: The `[[broker]]` that the site's broker replaces.
    ///   - obstacles: Further reasons for entries to stay.
    package init(
        _ entries: [FileEntry], hasSiteBroker: Bool, replacedBroker: String? = nil,
        obstacles: [ElementName: String] = [:]
    ) {
        let replaced = replacedBroker.map { ElementName("broker", $0) }
        let entries = entries.filter { $0.name != replaced }
        let siteBroker = ElementName("broker", SiteConfiguration.brokerName)
        let lacksSiteBroker = !hasSiteBroker && !entries.contains { $0.name == siteBroker }
        reasons = obstacles
        for entry in entries where reasons[entry.name] == nil {
            let needsAddress = lacksSiteBroker && entry.needs.contains(siteBroker)
            reasons[entry.name] = entry.obstacle ?? (needsAddress ? "the site file has no `address`" : nil)
        }
        var count: Int
        repeat {
            count = reasons.count
            for entry in entries where reasons[entry.name] == nil { reasons[entry.name] = reason(for: entry) }
            for entry in entries where entry.name.section == "control" && reasons[entry.name] != nil {
                for relay in entry.relays where reasons[relay] == nil { reasons[relay] = "\(entry.name) switches it" }
            }
        } while reasons.count > count
    }

    private func reason(for entry: FileEntry) -> String? {
        if let relay = entry.relays.first(where: { reasons[$0] != nil }) {
            return "it switches \(relay.name)"
        }
        return entry.needs.first { reasons[$0] != nil }.map { "it needs \($0)" }
    }
}

extension GatewayConfiguration {
    /// The entries of `covey.toml` that the site file lacks, in the order of the file.
    ///
    /// - Returns: `reason` says why the entry cannot move to the site file; it is `nil` if it can.
    package var localEntries: [(name: ElementName, reason: String?)] {
        guard let entries = file.map({ FileEntries($0, beside: siteElements).all }) else { return [] }
        let hasSiteBroker = siteElements.contains(ElementName("broker", SiteConfiguration.brokerName))
        let placement = EntryPlacement(entries, hasSiteBroker: hasSiteBroker)
        var seen = siteElements
        return entries.filter { seen.insert($0.name).inserted }.map { ($0.name, placement.reasons[$0.name]) }
    }

    /// Returns this configuration with only these entries.
    package func keeping(only names: Set<ElementName>) -> GatewayConfiguration {
        var kept = self
        kept.brokers.removeAll { !names.contains(ElementName("broker", $0.name)) }
        kept.devices.removeAll { !names.contains(ElementName("device", $0.id)) }
        kept.uploads.removeAll { !names.contains(ElementName("upload", $0.name)) }
        kept.buckets.removeAll { !names.contains(ElementName("state", $0.name)) }
        kept.monitoring.notifiers.removeAll { !names.contains(ElementName("notify", $0.name)) }
        kept.monitoring.alarms.removeAll { !names.contains(ElementName("alarm", $0.name)) }
        kept.monitoring.controls.removeAll { !names.contains(ElementName("control", $0.name)) }
        kept.monitoring.derived.removeAll { !names.contains(ElementName("derived", $0.name)) }
        return kept
    }
}
