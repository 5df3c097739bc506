package import GatewayRuntime

/// What the feed of a broker must know of the site.
package struct SiteFeed: Sendable {
    let names: SiteNames
    let holders: AddressHolders

    package init(names: SiteNames, holders: AddressHolders) {
        self.names = names
        self.holders = holders
    }

    /// `true` for the retained topics of the site's series.
    func isOwnTopic(_ topic: String) -> Bool {
        topic.hasPrefix("covey/") && names.name.map { topic.hasPrefix(LocalTopics.prefix($0)) } ?? false
    }
}
