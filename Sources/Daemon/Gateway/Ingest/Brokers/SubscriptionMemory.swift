import GatewaySetup
import KeyValue
import SavedFiles
import TOMLConfiguration

/// Saves the subscriptions at each broker. A broker keeps them with the session while the gateway is away or its
/// configuration changes, so the gateway must unsubscribe from filters that it no longer uses.
struct SubscriptionMemory: Sendable {
    private let store: SavedStore

    init(store: SavedStore) { self.store = store }

    /// Earlier filters that are saved, beside as many as there are present ones.
    private static let spare = 64

    /// The key of the broker, for the other functions; see ``BrokerKeys``.
    func key(of broker: BrokerConfiguration, among configured: [BrokerConfiguration]) -> String {
        let addresses = texts(below: "client/").mapValues { String($0.prefix { $0 != " " }) }
        let keys = BrokerKeys(addresses: addresses, renamed: texts(below: "broker-key/"))
        let key = keys.key(of: broker, among: configured)
        if key != keys.lastKey(of: broker.name) {
            store.put(text: key, for: "broker-key/" + broker.name, in: .identity)
        }
        return key
    }

    private func texts(below prefix: String) -> [String: String] {
        store.scan(.identity, prefix: prefix).reduce(into: [:]) { texts, entry in
            texts[String(entry.key.dropFirst(prefix.count))] = String(decoding: entry.value, as: UTF8.self)
        }
    }

    /// Saves the present filters, and returns those that may be subscribed to already. A filter that returns counts as
    /// new, as the broker has queued nothing for it.
    func exchange(_ broker: String, for filters: [String]) -> [String] {
        let key = "filters/" + broker
        let removedKey = "removed-filters/" + broker
        let known = lines(for: key)
        let removedBefore = lines(for: removedKey)
        // Earlier filters stay for a while, as the broker may be away whenever the gateway wants to unsubscribe.
        let all = Set(known).union(filters).sorted()
        let kept = all.count > 2 * filters.count + Self.spare ? filters : all
        if kept != known { store.put(text: Self.text(kept), for: key, in: .identity) }
        let removed = Set(kept).subtracting(filters).sorted()
        if removed != removedBefore { store.put(text: Self.text(removed), for: removedKey, in: .identity) }
        let returning = Set(removedBefore).intersection(filters)
        return known.filter { !returning.contains($0) }
    }

    private func lines(for key: String) -> [String] {
        store.text(for: key, in: .identity)?.split(separator: "\n").map(String.init) ?? []
    }

    /// An earlier client id, under which the broker may still keep messages.
    struct FormerClient {
        let id: String
        /// `false` also if that is not known.
        let isOfOtherPlace: Bool
    }

    /// - Parameter place: See ``CardPlace``.
    func formerClient(of broker: BrokerConfiguration, key: String, at place: String) -> FormerClient? {
        let known = store.text(for: "client/" + key, in: .identity)
        let knownPlace = store.text(for: "client-place/" + key, in: .identity)
        let parts = known?.split(separator: " ", maxSplits: 1).map(String.init) ?? []
        if parts.count == 2, parts[0] == "\(broker.address)", parts[1] != broker.clientID {
            return FormerClient(id: parts[1], isOfOtherPlace: knownPlace != nil && knownPlace != place)
        }
        if parts.first != "\(broker.address)" || knownPlace != place {
            storeClient(of: broker, key: key, at: place)
        }
        return nil
    }

    /// Saves the present client id.
    func storeClient(of broker: BrokerConfiguration, key: String, at place: String) {
        store.put(text: "\(broker.address) \(broker.clientID)", for: "client/" + key, in: .identity)
        store.put(text: place, for: "client-place/" + key, in: .identity)
    }

    /// One filter a line: brokers refuse filters with line feeds. Filters beyond the limit of a value are left out.
    private static func text(_ filters: [String]) -> String {
        var text = ""
        for filter in filters {
            guard text.utf8.count + filter.utf8.count < KeyValueLimits.valueBytes else { break }
            text += filter + "\n"
        }
        return text
    }
}
