import GatewaySetup
import Rules
package import TOMLConfiguration

/// What a person should know of the difference between two site files.
package struct SiteFileChange {
    private static let listed = 12

    let from: GatewayConfiguration
    let to: GatewayConfiguration

    package init(from: GatewayConfiguration, to: GatewayConfiguration) {
        self.from = from
        self.to = to
    }

    /// Why the site would stop working for a while; `nil` if it would not.
    package var interruption: String? {
        if to.siteElements.isEmpty, !from.siteElements.isEmpty {
            return "this removes all devices, alarms and uploads of the site"
        }
        guard let old = from.site?.address, let new = to.site?.address else {
            return from.site?.address == nil
                ? nil : "this removes the site's virtual IP, and gateways no longer read its brokers"
        }
        guard old.host != new.host || old.port != new.port else { return nil }
        return
            "sensors have no broker until you have given them \(new.host):\(new.port) in place of \(old.host):\(old.port)"
    }

    private var removed: Set<ElementName> { from.siteElements.subtracting(to.siteElements) }

    /// Lists the removed elements that are not among these; `nil` if there are none.
    func removals(unseenBy seen: Set<ElementName>) -> String? { Self.list(removed.subtracting(seen)) }

    /// The elements that it adds, changes and removes.
    var notes: [String] {
        guard !from.siteElements.isEmpty else { return [] }
        let lists = [
            ("adds", to.siteElements.subtracting(from.siteElements)), ("changes", changed), ("removes", removed),
        ]
        return lists.compactMap { verb, elements in Self.list(elements).map { "this \(verb) \($0)" } }
    }

    private var changed: Set<ElementName> {
        func differing<Element: Equatable>(
            _ section: String, _ elements: KeyPath<GatewayConfiguration, [Element]>, by name: (Element) -> String
        ) -> [ElementName] {
            let old = Dictionary(grouping: from[keyPath: elements], by: name)
            let new = Dictionary(grouping: to[keyPath: elements], by: name)
            return new.keys.filter { old[$0] != new[$0] }.map { ElementName(section, $0) }
        }
        let all: [[ElementName]] = [
            differing("broker", \.brokers, by: \.name), differing("device", \.devices, by: \.id),
            differing("upload", \.uploads, by: \.name), differing("state", \.buckets, by: \.name),
            differing("notify", \.monitoring.notifiers, by: \.name),
            differing("alarm", \.monitoring.alarms, by: \.name),
            differing("control", \.monitoring.controls, by: \.name),
            differing("derived", \.monitoring.derived, by: \.name),
        ]
        return from.siteElements.intersection(to.siteElements).intersection(all.joined())
    }

    private static func list(_ elements: Set<ElementName>) -> String? {
        let names = elements.map(\.description).sorted()
        let more = names.count > listed ? " and \(names.count - listed) more" : ""
        return names.isEmpty ? nil : names.prefix(listed).joined(separator: ", ") + more
    }
}
