import Environment
import GossipState
import Membership
package import Model

/// The entries by which a gateway tells the others of its conditions, one for each.
///
/// | field | form |
/// |---|---|
/// | code, severity, subject, text, remedy | text each, cut to its limit |
/// | since | signed varint, milliseconds of Unix time by the writer's clock; 0 if it is not known |
/// | more | ignored: fields of later versions |
struct PublishedConditions: Sendable {
    /// The last entry counts those that have no place.
    static let limit = 16
    /// Bytes of the texts. With their lengths and the time, they fit ``GossipLimits/valueBytes``.
    private static let textLimits = [48, 16, 150, 440, 220]

    private(set) var values: [[UInt8]] = []

    /// - Parameter conditions: The most severe come first.
    init(_ conditions: [Condition] = []) {
        var listed = conditions
        if conditions.count > Self.limit {
            listed.removeLast(conditions.count - Self.limit + 1)
            let next = conditions[listed.count]
            listed.append(
                Condition(
                    code: next.code, severity: next.severity, subject: "(others)",
                    text: "\(conditions.count - listed.count) more conditions", remedy: "run covey doctor",
                    since: next.since))
        }
        values = listed.map(Self.encode)
    }

    static func name(of place: Int) -> StateName { StateName(ClusterSpace.conditions, [UInt8(place)]) }

    private static func encode(_ condition: Condition) -> [UInt8] {
        var bytes: [UInt8] = []
        let texts = [condition.code, condition.severity.rawValue, condition.subject, condition.text, condition.remedy]
        for (text, limit) in zip(texts, textLimits) { bytes.append(text: cut(text, toBytes: limit)) }
        bytes.append(signed: condition.since?.rawValue ?? 0)
        return bytes
    }

    /// `nil` for other bytes. A severity of a later version counts as a warning.
    static func decode(_ bytes: [UInt8]) -> Condition? {
        var reader = ByteReader(bytes, 0..<bytes.count)
        guard let texts = try? textLimits.map({ _ in try reader.text(limit: GossipLimits.valueBytes, "condition") }),
            let since = try? reader.signed()
        else { return nil }
        return Condition(
            code: texts[0], severity: Condition.Severity(rawValue: texts[1]) ?? .warning, subject: texts[2],
            text: texts[3], remedy: texts[4], since: since > 0 ? UnixTime(since) : nil)
    }

    private static func cut(_ text: String, toBytes limit: Int) -> String {
        guard text.utf8.count > limit else { return text }
        var room = limit - "…".utf8.count
        let start = text.unicodeScalars.prefix { scalar in
            room -= scalar.utf8.count
            return room >= 0
        }
        return String(start) + "…"
    }
}

extension GatewayCore {
    /// The conditions that the present gateways have published, ascending by their names. Those of a dead gateway are
    /// left out, as nobody would end them.
    package var conditionsOfPeers: [Condition] {
        guard let cluster else { return [] }
        let peers = cluster.membership.presentNodes.filter { $0 != cluster.node }.map { ($0, name(of: $0)) }
        return peers.sorted { ($0.1, $0.0) < ($1.1, $1.0) }.flatMap { node, name in
            (0..<PublishedConditions.limit).compactMap { place in
                var condition = cluster.gossip.own(node, PublishedConditions.name(of: place))
                    .flatMap(PublishedConditions.decode)
                condition?.peer = name
                return condition
            }
        }
    }

    /// The name of a gateway of the cluster, or its node id if it has none.
    package func name(of node: NodeID) -> String {
        cluster?.membership.member(node).map(\.identity.name).flatMap { $0.isEmpty ? nil : $0 } ?? node.description
    }

    /// Entries that have not changed cause no message. The caller repeats this, so the entries also return when the
    /// gossiped state has begun anew.
    mutating func publishConditions(_ conditions: [Condition], now: MonotonicInstant) {
        guard let node = cluster?.node, cluster?.stage.hasStarted ?? false else { return }
        let values = PublishedConditions(conditions).values
        for place in 0..<PublishedConditions.limit {
            let name = PublishedConditions.name(of: place)
            if place < values.count {
                publish(values[place], as: name, now: now)
            } else if cluster?.gossip.own(node, name) != nil {
                withdraw(name, now: now)
            }
        }
    }
}
