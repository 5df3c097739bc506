package import Model
package import Settings

// A name that neither file has is refused when its own file is edited. At any other time it is a warning, or a change
// of one file would make a board refuse the other.
extension GatewayConfiguration {
    /// - Parameter ofPeers: The names of the other boards' notifiers, which an alarm of the site file may use.
    package func siteFaults(notifiersOfPeers ofPeers: [String] = []) -> [MissingName] {
        missingSiteNames.filter { $0.section != "notify" || !ofPeers.contains($0.name) }
    }

    package func missingNameWarnings(notifiersOfPeers: [String]) -> [Condition] {
        (missingNames + siteFaults(notifiersOfPeers: notifiersOfPeers)).conditions(
            .nameMissing, others: { "\($0) more entries name something that this gateway lacks" }
        ) {
            let what = $0.name.isEmpty ? "a [[\($0.section)]]" : "the [[\($0.section)]] \(quoted($0.name))"
            return Condition(.nameMissing, $0.user, "\($0.user) lacks \(what)")
        }
    }
}

extension ConfigurationErrors {
    /// `nil` if no name is missing.
    package init?(path: String, missing: [MissingName]) {
        guard !missing.isEmpty else { return nil }
        self.init(path: path, errors: missing.map(\.fault))
    }
}

extension Set<ElementName> {
    var bySection: [String: [String]] {
        Dictionary(grouping: self, by: \.section).mapValues { $0.map(\.name).sorted() }
    }
}
