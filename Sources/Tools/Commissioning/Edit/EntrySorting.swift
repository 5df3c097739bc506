import Settings
import TOMLConfiguration

/// Puts the new entries of an edit into the files that they belong in, wherever they were typed. An entry that the
/// gateway has had stays in the part that has it. It reads and writes nothing.
struct EntrySorting {
    /// One of the two files, with its entries.
    private struct Part {
        var text: ConfigurationText
        let entries: FileEntries

        /// The entries that are separate pieces of text, with their positions.
        var tables: [(entry: FileEntry, position: Int)] {
            entries.all.compactMap { entry in text.position(ofHeaderAt: entry.line).map { (entry, $0) } }
        }

        /// `false` if it has that section as an inline value, which no table can extend.
        func admits(_ section: String) -> Bool { !text.tables[0].has(section) }
    }

    private(set) var texts: ConfigurationTexts
    /// The files of the site's entries that are not in the folder of `covey.toml` under their names.
    private(set) var attachments: Attachments
    /// What a person should know of the result, one sentence each.
    private(set) var notes: [String] = []
    /// `true` if an entry has left this file for the other.
    private(set) var hasLeft: (board: Bool, site: Bool) = (false, false)
    /// The entries that fit neither file, with lines of `text`.
    private(set) var conflicts: (faults: [Diagnostic], text: String) = ([], "")

    private let path: String
    private let before: (board: Part, site: Part)

    /// - Parameters:
    ///   - path: The path of `covey.toml`. Both parts name files relative to it.
    ///   - siteFiles: The names of the files that the site has.
    init(
        _ edited: ConfigurationTexts, from stored: ConfigurationTexts, path: String, siteFiles: [String],
        notifiersOfPeers: [String]
    ) {
        self.path = path
        texts = edited
        attachments = Attachments(folder: nil, takenNames: siteFiles)
        before = Self.parts(of: stored, path: path)
        guard edited.site != nil else { return }
        rewriteParts { sorting, board, site in sorting.keepBrokers(&board, &site) }
        rewriteParts { sorting, board, site in sorting.place(&board, &site, siteFiles: siteFiles) }
        rewriteParts { sorting, board, site in sorting.completeNotifiers(&board, &site, ofPeers: notifiersOfPeers) }
        rewriteParts { sorting, board, site in
            sorting.nameFiles(in: &site)
            sorting.hasLeft = (
                !sorting.before.board.entries.names.subtracting(board.entries.names).isDisjoint(
                    with: site.entries.names),
                !sorting.before.site.entries.names.subtracting(site.entries.names).isDisjoint(with: board.entries.names)
            )
        }
    }

    private static func parts(of texts: ConfigurationTexts, path: String) -> (board: Part, site: Part) {
        let boardFile = SettingsFile(bytes: Array(texts.board.utf8), path: path)
        let siteFile = SettingsFile(bytes: Array((texts.site ?? "").utf8), path: path)
        let site = FileEntries(siteFile, beside: FileEntries(boardFile).sharedNames)
        return (
            Part(text: ConfigurationText(texts.board), entries: FileEntries(boardFile, beside: site.sharedNames)),
            Part(text: ConfigurationText(texts.site ?? ""), entries: site)
        )
    }

    /// Each step reads the texts anew, as the one before has shifted their lines.
    private mutating func rewriteParts(_ step: (inout EntrySorting, inout Part, inout Part) -> Void) {
        var (board, site) = Self.parts(of: texts, path: path)
        step(&self, &board, &site)
        texts = ConfigurationTexts(board: board.text.text, site: site.text.text)
    }

    /// A new broker would become the default of its file, or leave that without one.
    private func keepBrokers(_ board: inout Part, _ site: inout Part) {
        func count(_ parts: Part...) -> Int { parts.reduce(0) { $0 + $1.text.positions(of: "broker").count } }
        func keep(in part: inout Part, from old: Part) {
            let brokers = Dictionary(
                old.tables.compactMap { entry, position in
                    entry.broker.map { (old.text.copy(at: position).settings, $0) }
                }
            ) { first, _ in first }
            for position in part.text.tables.indices.dropFirst() where !part.text.tables[position].has("broker") {
                guard let broker = brokers[part.text.tables[position].settings] else { continue }
                part.text.tables[position].set("broker", to: TOMLText.quoted(broker))
            }
        }
        guard count(board, site) > count(before.board, before.site) else { return }
        keep(in: &board, from: before.board)
        keep(in: &site, from: before.site)
    }

    private mutating func place(_ board: inout Part, _ site: inout Part, siteFiles: [String]) {
        let settled = before.site.entries.names.intersection(site.entries.names)
        let known = before.board.entries.names.union(before.site.entries.names.subtracting(settled))
        let staying = board.entries.names.intersection(known).subtracting(settled)
        let reasons = EntryPlacement(
            board.entries.all + site.entries.all.filter { !settled.contains($0.name) },
            hasSiteBroker: site.entries.site?.address != nil,
            obstacles: Dictionary(uniqueKeysWithValues: staying.map { ($0, "this board has had it") })
        ).reasons
        findConflicts(in: site, among: settled, reasons: reasons)
        let toSite = board.tables.filter { entry, _ in
            !known.contains(entry.name) && reasons[entry.name] == nil && site.admits(entry.name.section)
        }
        let toBoard = site.tables.filter { entry, _ in
            !settled.contains(entry.name) && reasons[entry.name] != nil && board.admits(entry.name.section)
        }
        let ownSections = GatewayConfiguration.declarations.filter { !$0.isAllowedInSite }.map(\.name)
        let sections = ownSections.flatMap(site.text.positions).sorted()

        let forSite = toSite.map { entry, position in
            var table = Self.copy(entry, at: position, of: board)
            // The site's file of that name may be another secret than the board's.
            for (key, file) in entry.files.sorted(by: <)
            where name(of: file).map(siteFiles.contains) == true
                && before.board.entries.all.contains(where: { $0.files.values.contains(file) })
            {
                table.set(key, to: TOMLText.quoted(attachments.add(file)))
            }
            return table
        }
        let forBoard =
            sections.map(site.text.copy) + toBoard.map { Self.copy($0, at: $1, of: site) }
        for (_, position) in toSite { board.text.remove(at: position, keepsComments: false) }
        for position in (sections + toBoard.map(\.position)).sorted() {
            site.text.remove(at: position, keepsComments: false)
        }
        var seen = before.board.entries.names.union(settled)
        for entry in (board.tables + toBoard).map(\.entry) where seen.insert(entry.name).inserted {
            guard let reason = reasons[entry.name] else { continue }
            notes.append(
                "\(entry.name) runs only on this board" + (staying.contains(entry.name) ? "" : ", as \(reason)"))
        }
        board.text.insert(forBoard, before: nil)
        site.text.insert(forSite, before: nil)
    }

    /// The entries of one device cannot be in both files.
    private mutating func findConflicts(in site: Part, among settled: Set<ElementName>, reasons: [ElementName: String])
    {
        let old = Dictionary(grouping: before.site.entries.all, by: \.name)
        let new = Dictionary(grouping: site.entries.all, by: \.name)
        conflicts.text = site.text.text
        conflicts.faults = site.entries.all.compactMap { entry in
            let earlier = old[entry.name] ?? []
            guard settled.contains(entry.name), new[entry.name]?.count ?? 0 > earlier.count,
                let need = entry.needs.first(where: { reasons[$0] != nil }),
                !earlier.contains(where: { $0.needs.contains(need) })
            else { return nil }
            return Diagnostic(
                line: entry.line, column: 1, message: "all boards have \(entry.name), but only this one has \(need)",
                suggestion: "give the new entry another id")
        }
    }

    private static func copy(_ entry: FileEntry, at position: Int, of part: Part) -> ConfigurationText.Table {
        var table = part.text.copy(at: position)
        if let broker = entry.broker { table.set("broker", to: TOMLText.quoted(broker)) }
        return table
    }

    /// An alarm without `notify` uses the other file's notifiers only while its own file has none. The one text hides
    /// that, so a new alarm and a new notifier are connected as they would be on a single board.
    private mutating func completeNotifiers(_ board: inout Part, _ site: inout Part, ofPeers: [String]) {
        let known = before.board.entries.names.union(before.site.entries.names)
        func complete(_ part: inout Part, from old: Part, beside others: [String]) {
            let hadNoNotifier = old.entries.defaultNotifiers.isEmpty
            for (entry, position) in part.tables {
                guard let own = entry.defaultNotifiers, !own.isEmpty else { continue }
                let added = others.filter {
                    !own.contains($0)
                        && (hadNoNotifier || !known.contains(entry.name) || !known.contains(ElementName("notify", $0)))
                }
                guard !added.isEmpty else { continue }
                part.text.tables[position].set("notify", to: TOMLText.array((own + added).map(TOMLText.quoted)))
                notes.append("\(entry.name) now names its notifiers: " + (own + added).joined(separator: ", "))
            }
        }
        complete(&board, from: before.board, beside: site.entries.defaultNotifiers)
        complete(&site, from: before.site, beside: board.entries.defaultNotifiers)
        // Only their own boards know which of them are fallbacks.
        if before.site.entries.defaultNotifiers.isEmpty, !site.entries.defaultNotifiers.isEmpty, !ofPeers.isEmpty {
            notes.append(
                "the notifiers of other boards now get only the shared alarms that name them in `notify`: "
                    + ofPeers.joined(separator: ", "))
        }
    }

    /// A site file names its files relative to its folder.
    private mutating func nameFiles(in site: inout Part) {
        for (entry, position) in site.tables {
            for (key, file) in entry.files.sorted(by: <) {
                let known = name(of: file)
                guard known == nil || site.text.tables[position].text.contains(file) else { continue }
                site.text.tables[position].set(key, to: TOMLText.quoted(known ?? attachments.add(file)))
            }
        }
    }

    /// `nil` for a file outside the folder of `covey.toml`.
    private func name(of file: String) -> String? {
        let folder = Paths.folder(of: path) + "/"
        return file.hasPrefix(folder) ? String(file.dropFirst(folder.count)) : nil
    }
}
