// Pure.
import Settings
package import TOMLConfiguration

/// Finds the key under which the stamps, marks and subscriptions of a broker are saved. The key is the broker's first
/// name, and stays when `name` or `url` is edited.
package struct BrokerKeys: Sendable {
    private let addresses: [String: String]
    private let renamed: [String: String]

    /// - Parameters:
    ///   - addresses: The last `HOST:PORT` of each key.
    ///   - renamed: The last key of each name, unless that was the name itself.
    package init(addresses: [String: String], renamed: [String: String]) {
        self.addresses = addresses
        self.renamed = renamed
    }

    package func lastKey(of name: String) -> String { renamed[name] ?? name }

    /// No two of the configured brokers get the same key.
    package func key(of broker: BrokerConfiguration, among configured: [BrokerConfiguration]) -> String {
        var free = addresses.keys.sorted()
        var assigned: [String: String] = [:]
        for evidence in Evidence.allCases {
            for candidate in configured where assigned[candidate.name] == nil {
                guard let index = free.firstIndex(where: { matches(candidate, $0, by: evidence) }) else { continue }
                assigned[candidate.name] = free.remove(at: index)
            }
        }
        var unused = broker.name
        while addresses[unused] != nil { unused += "+" }
        return assigned[broker.name] ?? unused
    }

    /// The strongest first. A wrong match loses nothing, as two brokers never make the same stamp.
    private enum Evidence: CaseIterable {
        case unchanged, address, name, port
    }

    private func matches(_ broker: BrokerConfiguration, _ key: String, by evidence: Evidence) -> Bool {
        let hasName = lastKey(of: broker.name) == key
        let hasAddress = addresses[key] == "\(broker.address)"
        let isKeyOfPeer = BrokerConfiguration.feed(of: key) != key
        guard broker.isOfPeer == isKeyOfPeer else { return false }
        return switch evidence {
        // Boards keep their names when a router exchanges their addresses.
        case .unchanged: hasName && (hasAddress || broker.isOfPeer)
        case .address: hasAddress
        case .name: hasName
        case .port: !broker.isOfPeer && addresses[key]?.hasSuffix(":\(broker.address.port)") == true
        }
    }
}
