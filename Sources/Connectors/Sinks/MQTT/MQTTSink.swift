import ConnectorKit
package import Model
package import Uploads

/// An invalid topic template, with a message for `covey check`.
package struct TopicTemplateError: Error, Hashable, Sendable, CustomStringConvertible {
    package let message: String

    package var description: String { message }
}

/// Publishes each batch as one message. The caller provides the connection to the broker.
package struct MQTTSink: Sink {
    /// Publishes with QoS 1 and returns when the broker has acknowledged the message.
    package typealias Publish =
        @Sendable (_ topic: String, _ payload: [UInt8]) async -> SendOutcome

    private let parts: [Part]
    private let encode: @Sendable (NativeBatch) -> [UInt8]
    private let publish: Publish

    private enum Part: Hashable, Sendable {
        case text(String)
        case site, gateway, node, log
    }

    /// - Parameter topic: A topic without wildcards. `{site}`, `{gateway}`, `{node}` and `{log}` are replaced by
    ///   their values.
    package init(
        topic: String, encode: @escaping @Sendable (NativeBatch) -> [UInt8] = \.json, publish: @escaping Publish
    ) throws(TopicTemplateError) {
        parts = try Self.parse(topic)
        self.encode = encode
        self.publish = publish
    }

    package func send(_ batch: NativeBatch) async -> SendOutcome {
        await publish(topic(for: batch), encode(batch))
    }

    /// The topic of a batch. Characters of a gateway's name that would add levels or wildcards are replaced.
    package func topic(for batch: NativeBatch) -> String {
        parts.reduce(into: "") { topic, part in
            switch part {
            case .text(let text): topic += text
            case .site: topic += (batch.site?.name ?? batch.gateway).asTopicLevel
            case .gateway: topic += batch.gateway.asTopicLevel
            case .node: topic += batch.node.description
            case .log: topic += batch.log.description
            }
        }
    }

    private static func parse(_ template: String) throws(TopicTemplateError) -> [Part] {
        // MQTT allows 65,535 bytes for a topic, and the replaced names need some of them.
        guard (1...1024).contains(template.utf8.count) else {
            throw TopicTemplateError(message: "a topic has 1 to 1024 bytes")
        }
        guard !template.contains(where: { "+#\0".contains($0) }) else {
            throw TopicTemplateError(
                message: "topic \"\(template)\" contains a wildcard, which is not allowed in a topic to publish to")
        }
        var parts: [Part] = []
        var rest = template[...]
        while let open = rest.firstIndex(of: "{") {
            guard let close = rest[open...].firstIndex(of: "}") else { break }
            if open > rest.startIndex { parts.append(.text(String(rest[..<open]))) }
            switch rest[rest.index(after: open)..<close] {
            case "site": parts.append(.site)
            case "gateway": parts.append(.gateway)
            case "node": parts.append(.node)
            case "log": parts.append(.log)
            case let name:
                throw TopicTemplateError(
                    message: "topic \"\(template)\": {\(name)} is unknown; use {site}, {gateway}, {node} or {log}")
            }
            rest = rest[rest.index(after: close)...]
        }
        guard !rest.contains(where: { $0 == "{" || $0 == "}" }) else {
            throw TopicTemplateError(message: "topic \"\(template)\": unmatched brace")
        }
        return rest.isEmpty ? parts : parts + [.text(String(rest))]
    }
}
