import APIDocuments
import GatewayCore
import Model
import Rules
import Settings
import TOMLConfiguration

// What the set-up shows. Nothing here may have a secret, except the topic of ntfy.
extension SetupRoutes {
    /// The entries of both files that the checklist lists.
    var entryNames: [ElementName] {
        let configuration = context.configuration
        let monitoring = configuration.monitoring
        let lists: [(String, [String])] = [
            ("notify", monitoring.notifiers.map(\.name)), ("alarm", monitoring.alarms.map(\.name)),
            ("device", configuration.relayElements.map(\.id)), ("control", monitoring.controls.map(\.name)),
            ("upload", configuration.uploads.map(\.name)),
        ]
        return lists.flatMap { section, names in names.map { ElementName(section, $0) } }
    }

    func relaysOfPeers() async -> Set<String> {
        let all = await rules.runner.engine.relayStates.map(\.state.device)
        return Set(all).subtracting(context.configuration.relayElements.map(\.id))
    }

    func heardRelays() async -> [HeardRelay] {
        let configuration = context.configuration
        let taken = await relaysOfPeers()
        await context.peerValues.refresh()
        let booleans = context.newestValues(of: await context.core.read { $0 }).map(\.reading).compactMap {
            if case .flag = $0.value { $0.series } else { nil }
        }
        let relays = booleans.compactMap { HeardRelay($0, in: configuration) }
        return Dictionary(relays.map { ($0.id, $0) }) { first, _ in first }.values
            .filter { !taken.contains($0.id) }.sorted { $0.id < $1.id }
    }

    func document(of base: Base) async -> SetupDocument {
        var document = SetupDocument()
        document.version = base.version
        document.canUndo = link.undo?.version == base.version
        document.forms = SetupForm.all.map(Self.document)
        document.entries = entries(of: base.text)
        document.brokers = context.configuration.brokers.filter { !$0.isOfPeer }.map(\.name)
        document.heardRelays = await heardRelays().map { relay in
            SetupDocument.Relay {
                $0.id = relay.id
                $0.dialect = relay.dialect
            }
        }
        return document
    }

    private func entries(of text: SetupText) -> [SetupDocument.Entry] {
        let configuration = context.configuration
        let editable = text.editableEntries
        let guarded = configuration.guardedEntries
        let adjusted = context.live.adjustedRules.entries.filter { $0.fault == nil }
        return entryNames.map { name in
            var entry = SetupDocument.Entry()
            entry.section = name.section
            entry.name = name.name
            if guarded.contains(name) {
                entry.obstacle = Self.guarded
            } else if let (form, values) = editable[name] {
                let adjustment = adjusted.first { $0.key == Self.key(of: name) }?.adjustment
                entry.form = form.id
                entry.values = values.merging(adjustment?.values.limits.mapValues(SetupText.text) ?? [:]) { $1 }
            } else {
                entry.obstacle =
                    configuration.siteElements.contains(name) ? "it has further settings" : "it is in covey.toml"
            }
            return entry
        }
    }

    private static func document(of form: SetupForm) -> SetupDocument.Form {
        var document = SetupDocument.Form()
        document.id = form.id
        document.section = form.section
        document.title = form.title
        document.fields = form.fields.map { key, field, need in
            SetupDocument.Field {
                $0.key = key.name
                $0.label = field.label
                $0.input = field.input.rawValue
                $0.need = need.rawValue
                $0.help = key.help
                $0.initial = form.initial[key.name]
                // Whoever knows a topic of ntfy can read it.
                if form.id == "ntfy", field.input == .url { $0.initial = "https://ntfy.sh/covey-" + generatePassword() }
                $0.suggestions = if case .words(let words) = key.form.shape { words } else { field.suggestions }
                switch key.presence {
                case .required: break
                case .defaulted(let text), .optional(let text): $0.unset = text.filter { $0 != "\"" }
                }
            }
        }
        return document
    }
}
