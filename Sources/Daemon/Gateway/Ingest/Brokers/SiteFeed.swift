import GatewaySetup
/// What the feed of a broker must know of the site.
struct SiteFeed: Sendable {
    let names: SiteNames
    let holders: AddressHolders

    /// `true` for the retained topics of the site's series, and for all that it publishes under its name at a shared
    /// broker.
    func isOwnTopic(_ topic: String) -> Bool {
        guard Self.mayBeOwn(topic), let name = names.name else { return false }
        return topic.hasPrefix(LocalTopics.prefix(name)) || topic.hasPrefix("\(name)/covey/")
    }

    /// It runs for each message, so it takes no lock.
    private static func mayBeOwn(_ topic: String) -> Bool {
        var topic = topic
        return topic.withUTF8 { bytes in
            let second = bytes.drop { $0 != UInt8(ascii: "/") }.dropFirst()
            return bytes.starts(with: "covey/".utf8) || second.starts(with: "covey/".utf8)
        }
    }
}
