package import ConnectorKit

/// The settings of a local mosquitto that limit what it keeps for an absent gateway. A client cannot ask for them.
package struct MosquittoSettings: Sendable {
    /// TCP ports; without a listener, mosquitto uses 1883.
    package private(set) var ports: [Int] = []
    private var isPersistent = false
    /// mosquitto's default. 0 is no limit.
    private var maxQueued = 1000
    private var queuesQoS0 = false

    /// The file that fixes all findings.
    private static let file = "/etc/mosquitto/conf.d/covey.conf"

    /// - Parameter text: The configuration file, followed by those of its `include_dir`. Later settings win.
    package init(_ text: String) {
        for line in text.split(whereSeparator: \.isNewline) {
            let words = line.split(whereSeparator: \.isWhitespace)
            guard words.count > 1 else { continue }
            switch words[0] {
            case "listener", "port": if let port = Int(words[1]) { ports.append(port) }
            case "persistence": isPersistent = words[1] == "true"
            case "max_queued_messages": maxQueued = Int(words[1]) ?? maxQueued
            case "queue_qos0_messages": queuesQoS0 = words[1] == "true"
            default: break
            }
        }
        if ports.isEmpty { ports = [1883] }
    }

    /// `nil` if nothing is lost while the gateway is away.
    ///
    /// - Parameter readsQoS0: `true` if devices send with QoS 0, as Tasmota does.
    package func finding(broker: String, readsQoS0: Bool) -> Finding? {
        var limits: [String] = []
        var settings: [String] = []
        if !isPersistent {
            limits.append("nothing over its own restart")
            settings.append("persistence true")
        }
        if maxQueued != 0 {
            limits.append("at most \(maxQueued) messages")
            settings.append("max_queued_messages 0")
        }
        if readsQoS0, !queuesQoS0 {
            limits.append("none of Tasmota, which sends with QoS 0")
            settings.append("queue_qos0_messages true")
        }
        guard !limits.isEmpty else { return nil }
        return Finding(
            "broker \(broker)", .warning,
            "while the gateway is away, mosquitto keeps \(limits.joined(separator: ", "))",
            remedy: "write \(settings.joined(separator: ", ")) to \(Self.file), a line each, and restart mosquitto")
    }
}
