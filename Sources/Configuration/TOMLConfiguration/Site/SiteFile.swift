import Rules
package import Settings

// An entry of either file may name the brokers, notifiers and buckets of both. It cannot replace one of the other file.

extension GatewayConfiguration {
    /// This configuration with the elements of a site file. Faults have positions in that file.
    ///
    /// An element that both files have must be the same in both. Thus a site can begin with a copy of what its gateways
    /// have.
    ///
    /// - Parameters:
    ///   - attachment: Returns the path of a file that the site file names; `nil` if it is missing.
    ///   - overrules: `true` drops the elements of this configuration that differ from those of the site file.
    ///   - localTwin: Returns the path of a file of this configuration with the same contents, if there is one.
    package func merging(
        _ file: SettingsFile, files: FileCheck = .none, overrules: Bool = false,
        attachment: @escaping (String) -> String?,
        localTwin: @escaping (String) -> String? = { _ in nil }
    ) throws(ConfigurationErrors) -> GatewayConfiguration {
        let localNames = self.file.map { FileEntries($0).sharedNames } ?? []
        let local = missingNames.isEmpty ? self : completed(by: FileEntries(file).sharedNames)
        var comparable = Elements()
        _ = try? file.read(files: .none, attachments: { localTwin($0) ?? attachment($0) }) {
            $0.otherNames = localNames.bySection
            comparable = Elements($0, gateway: gateway.name, storage: storage)
        }
        let contents = try file.read(files: files, attachments: attachment) { document in
            document.otherNames = localNames.bySection
            let shared = Elements(document, gateway: gateway.name, storage: storage)
            document.rejectSections(GatewayConfiguration.declarations.filter { !$0.isAllowedInSite })
            var merger = Merger(findings: document.findings, overrules: overrules)
            var merged = local
            merged.missingSiteNames = document.missingNames
            merged.adopt(merger.merge(local, shared, comparable: comparable), document.findings)
            merged.siteElements = merger.names
            merged.fingerprints = fingerprints.filter { !merger.names.contains($0.key) }
            merged.namedFiles += document.findings.namedFiles
            return merged
        }
        var merged = contents.value
        merged.notes.removeAll { $0.message == CrossChecks.noUpload && !merged.uploads.isEmpty }
        merged.notes.removeAll { note in
            note.message.contains("names no [[state]]") && !contents.notes.contains { $0.message == note.message }
        }
        merged.siteNotes = contents.notes.filter { $0.position != .local }
        return merged
    }

    /// Returns it with the entries of `covey.toml` as they are beside a site file that has these names.
    private func completed(by names: Set<ElementName>) -> GatewayConfiguration {
        var complete = self
        _ = try? file?.read(files: .none) { document in
            document.otherNames = names.bySection
            complete.adopt(Elements(document, gateway: gateway.name, storage: storage), .discarded)
            complete.missingNames = document.missingNames
        }
        return complete
    }

    /// The configuration of a gateway in a cluster that has nothing of its own, against which a site file is checked
    /// where no gateway runs.
    package static var empty: GatewayConfiguration {
        let text = "[gateway]\nname = '(gateway)'\n[cluster]\nkey_file = 'key'\n"
        guard case .success(let configuration) = load(text: text, path: "/covey.toml", files: .none) else {
            preconditionFailure("the empty configuration has errors")
        }
        return configuration
    }

    /// The elements of `covey.toml` that the site file does not have.
    package var withoutSiteElements: GatewayConfiguration {
        var local = self
        local.devices.removeAll { siteElements.contains(ElementName("device", $0.id)) }
        local.monitoring.alarms.removeAll { siteElements.contains(ElementName("alarm", $0.name)) }
        local.monitoring.derived.removeAll { siteElements.contains(ElementName("derived", $0.name)) }
        return local
    }
}

private struct Merger {
    let findings: Findings
    let overrules: Bool
    var names: Set<ElementName> = []

    /// - Parameter comparable: `shared` with the paths of local files that have the same contents.
    mutating func merge(_ local: GatewayConfiguration, _ shared: Elements, comparable: Elements) -> Elements {
        var merged = Elements()
        if let ours = local.site, let theirs = comparable.site, ours != theirs.value {
            reportConflict("[site]", at: theirs.position)
        }
        merged.site = shared.site ?? Located(local.site ?? SiteConfiguration(), at: TextPosition(line: 1, column: 1))
        merged.brokers = merge("broker", local.brokers, shared.brokers, comparable.brokers, by: \.name)
        merged.devices = merge("device", local.devices, shared.devices, comparable.devices, by: \.id)
        merged.uploads = merge("upload", local.uploads, shared.uploads, comparable.uploads, by: \.name)
        merged.buckets = merge("state", local.buckets, shared.buckets, comparable.buckets, by: \.name)
        merged.notifiers = merge(
            "notify", local.monitoring.notifiers, shared.notifiers, comparable.notifiers, by: \.name)
        let ofSite = shared.notifiers.map(\.value).defaultNames
        let ofBoard = local.monitoring.notifiers.defaultNames
        merged.alarms = merge(
            "alarm", local.monitoring.alarms.map { $0.falling(backTo: ofSite).resolved },
            shared.alarms.map { Located($0.value.falling(backTo: ofBoard), at: $0.position) },
            comparable.alarms.map { Located($0.value.falling(backTo: ofBoard).resolved, at: $0.position) }, by: \.name)
        merged.controls = merge("control", local.monitoring.controls, shared.controls, comparable.controls, by: \.name)
        merged.derived = merge("derived", local.monitoring.derived, shared.derived, comparable.derived, by: \.name)
        return merged
    }

    private mutating func merge<Element: Equatable>(
        _ section: String, _ local: [Element], _ shared: [Located<Element>], _ comparable: [Located<Element>],
        by name: (Element) -> String
    ) -> [Located<Element>] {
        let ours = Dictionary(grouping: local, by: name)
        let theirs = Dictionary(grouping: comparable) { name($0.value) }
        for (key, elements) in theirs {
            names.insert(ElementName(section, key))
            guard let own = ours[key], own != elements.map(\.value) else { continue }
            reportConflict("[[\(section)]] \(quoted(key))", at: elements[0].position)
        }
        return local.filter { theirs[name($0)] == nil }.map { Located($0, at: .local) } + shared
    }

    private func reportConflict(_ element: String, at position: TextPosition) {
        guard !overrules, !findings.hasError(at: position) else { return }
        findings.addError(
            at: position, "\(element) is also in covey.toml, with other settings",
            suggestion: "remove or rename one of them with sudo covey edit")
    }
}

extension AlarmRule {
    /// Gives an alarm that finds no notifier in its own file those of the other. One of the site file still counts as
    /// lacking them, as it gets those of the other boards too.
    fileprivate func falling(backTo notifiers: [String]) -> AlarmRule {
        var alarm = self
        if lacksNotifier { alarm.notify = notifiers.filter { !escalation.contains($0) } }
        return alarm
    }

    fileprivate var resolved: AlarmRule {
        var alarm = self
        alarm.lacksNotifier = lacksNotifier && notify.isEmpty
        return alarm
    }
}
