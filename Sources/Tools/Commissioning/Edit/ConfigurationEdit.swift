import Gateway
import Rules
package import Settings
package import TOMLConfiguration

/// An edit of a gateway's configuration that is sorted into its files and checked. It writes nothing.
package struct ConfigurationEdit {
    /// The order in which the files are installed, so that the gateway has all of its entries at each step.
    package enum Order: Sendable {
        case boardFirst
        case siteFirst
        case bothAtRestart
    }

    package let stored: StoredConfiguration
    package let board: String
    /// `nil` if the site file and its files stay as they are.
    package private(set) var site: SiteBundle?
    /// The paths of the files of ``site``, by their names.
    package private(set) var sources: [String: String] = [:]
    /// The configuration of ``board``.
    package let local: GatewayConfiguration
    /// ``local`` with the site file.
    package private(set) var merged: GatewayConfiguration
    package private(set) var order: Order = .boardFirst
    /// What a person should know of the result, one sentence each.
    package private(set) var notes: [String]

    /// - Parameters:
    ///   - text: An edited ``ConfigurationTexts/joined``. The faults have positions in it.
    ///   - name: The name of that text in messages.
    ///   - notifiersOfPeers: The names of the other boards' own notifiers.
    package init(_ text: String, named name: String, of stored: StoredConfiguration, notifiersOfPeers: [String] = [])
        throws(ConfigurationErrors)
    {
        func withLinesOfDraft<Value>(in part: String, _ body: () throws(ConfigurationErrors) -> Value)
            throws(ConfigurationErrors) -> Value
        {
            do { return try body() } catch {
                throw ConfigurationErrors(path: name, errors: Self.locate(error.errors, of: part, in: text))
            }
        }
        let sorting = EntrySorting(
            try stored.texts.splitting(text, path: name), from: stored.texts, path: stored.path,
            siteFiles: stored.siteFiles, notifiersOfPeers: notifiersOfPeers)
        try withLinesOfDraft(in: sorting.conflicts.text) { () throws(ConfigurationErrors) in
            let faults = sorting.conflicts.faults
            if !faults.isEmpty { throw ConfigurationErrors(path: name, errors: faults) }
        }
        self.stored = stored
        board = sorting.texts.board
        notes = sorting.notes
        let local = try withLinesOfDraft(in: board) { () throws(ConfigurationErrors) in
            try Self.load(sorting.texts.board, at: stored.path)
        }
        self.local = local
        merged = local
        if let edited = sorting.texts.site, let version = stored.version {
            let marked = VersionLine.marking(edited, as: version)
            let renewed = SiteStore.open(of: local) { $0.renewedFiles(beside: local) }
            var places = sorting.attachments.sources
            for known in stored.siteFiles { places[known] = renewed[known] ?? Paths.keptAttachment }
            let (bundle, checked) = try withLinesOfDraft(in: marked) { () throws(ConfigurationErrors) in
                let bundle = try SiteBundle(
                    path: stored.path, known: stored.siteFiles, contents: marked, places: places)
                return (bundle, try Self.check(bundle, beside: local, notifiersOfPeers: notifiersOfPeers))
            }
            merged = checked
            if edited != stored.texts.site || !bundle.files.isEmpty {
                site = bundle
                for file in bundle.fileNames { sources[file] = places[file] ?? Paths.absolute(file, in: local.folder) }
                order = order(for: bundle, hasLeft: sorting.hasLeft, notifiersOfPeers: notifiersOfPeers)
            }
        } else {
            merged = SiteStore.resolution(of: local).configuration
        }
        try withLinesOfDraft(in: board) { [merged] () throws(ConfigurationErrors) in
            if let faults = ConfigurationErrors(path: stored.path, missing: merged.missingNames) { throw faults }
        }
        notes += unusedNotifiers.map {
            "notify \($0) gets no alarm, as each names its notifiers: add it to their `notify`"
        }
        let known = stored.merged.map { ($0.notes + $0.siteNotes).map(\.message) } ?? []
        let siteText = site.map { String(decoding: $0.text, as: UTF8.self) } ?? ""
        for note in Self.locate(merged.notes, of: board, in: text)
            + Self.locate(merged.siteNotes, of: siteText, in: text)
        where !known.contains(note.message) {
            notes.append("line \(note.line): \(note.message)" + (note.suggestion.map { " (\($0))" } ?? ""))
        }
    }

    /// The new notifiers that every alarm without `notify` would use, and that none uses.
    private var unusedNotifiers: [String] {
        let alarms = merged.monitoring.alarms
        let old = stored.merged?.monitoring.notifiers.map(\.name) ?? []
        return merged.monitoring.notifiers.defaultNames.filter { name in
            !alarms.isEmpty && !old.contains(name) && !alarms.contains { ($0.notify + $0.escalation).contains(name) }
        }
    }

    private static func load(_ text: String, at path: String) throws(ConfigurationErrors) -> GatewayConfiguration {
        guard !text.isEmpty else {
            throw ConfigurationErrors(
                path: path, errors: [Diagnostic(line: 1, column: 1, message: "the file is empty")])
        }
        let local = try GatewayConfiguration.load(
            bytes: Array(text.utf8), path: path, inspect: { ClusterFiles.inspect($0) }
        ).get()
        if let faults = ConfigurationErrors(path: path, notes: local.notes) { throw faults }
        if let fault = local.api.listenerFault {
            throw ConfigurationErrors(path: path, errors: [Diagnostic(line: 1, column: 1, message: fault)])
        }
        return local
    }

    private static func check(_ site: SiteBundle, beside local: GatewayConfiguration, notifiersOfPeers: [String])
        throws(ConfigurationErrors) -> GatewayConfiguration
    {
        try StoredSite(local).check(site.text, files: site.files, path: site.path, notifiersOfPeers: notifiersOfPeers)
    }

    /// An entry that changes its file must be in the new one before it leaves the old one. Else its alarms would end,
    /// and its relays stop.
    private func order(for site: SiteBundle, hasLeft: (board: Bool, site: Bool), notifiersOfPeers: [String]) -> Order {
        let changesBoard = board != stored.texts.board
        let beside = SiteStore.resolution(of: local)
        let fitsOldSite = beside.refused.isEmpty && beside.configuration.missingNames.isEmpty
        if !changesBoard || !hasLeft.board && fitsOldSite { return .boardFirst }
        let withOldBoard = stored.local.flatMap {
            try? Self.check(site, beside: $0, notifiersOfPeers: notifiersOfPeers)
        }
        return !hasLeft.site && withOldBoard != nil ? .siteFirst : .bothAtRestart
    }

    /// Finds the lines of a sorted file's faults in the text that a person has typed.
    private static func locate(_ faults: [Diagnostic], of part: String, in text: String) -> [Diagnostic] {
        let (sorted, typed) = (ConfigurationText(part), ConfigurationText(text))
        return faults.map {
            Diagnostic(
                line: typed.line(like: $0.line, of: sorted) ?? $0.line, column: $0.column, message: $0.message,
                suggestion: $0.suggestion)
        }.sorted { $0.position < $1.position }
    }
}
