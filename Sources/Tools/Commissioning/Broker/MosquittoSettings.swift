package import ConnectorKit
import Posix

/// The settings of a local mosquitto that admit clients, and that limit what it keeps for an absent gateway. A client
/// cannot ask for them.
package struct MosquittoSettings: Sendable {
    /// TCP ports; without a listener, mosquitto uses 1883.
    package private(set) var ports: [Int] = []
    private var isPersistent = false
    /// mosquitto's default. 0 is no limit.
    private var maxQueued = 1000
    private var queuesQoS0 = false
    private var upgradesQoS = false
    private var values: [String: String] = [:]
    /// The first line with which somebody has decided who may connect; `nil` for the settings of Debian's package.
    package private(set) var accessLine: String?

    private static let accessKeys: Set<Substring> = [
        "listener", "port", "bind_address", "bind_interface", "allow_anonymous", "per_listener_settings",
        "password_file", "acl_file", "psk_file", "plugin", "auth_plugin", "global_plugin", "cafile", "capath",
        "certfile",
    ]

    /// The files of Debian's package; `nil` if there are none, or for a user who may not read them.
    package static var installed: MosquittoSettings? {
        MosquittoSettings(file: BrokerFiles.mosquittoFolder + "/mosquitto.conf")
    }

    /// Also reads the files of each `include_dir`.
    ///
    /// - Parameter planned: Texts that count in place of included files, by path.
    package init?(file: String, planned: [String: String] = [:]) {
        guard let first = try? File.readText(file, limit: 1 << 20) else { return nil }
        let lines = first.split(whereSeparator: \.isNewline).flatMap { line -> [String] in
            let words = line.split(whereSeparator: \.isWhitespace).map(String.init)
            guard words.count > 1, words[0] == "include_dir" else { return [String(line)] }
            let folder = words[1].hasSuffix("/") ? words[1] : words[1] + "/"
            let paths = File.names(in: folder).map { folder + $0 } + planned.keys.filter { $0.hasPrefix(folder) }
            return Set(paths).sorted().filter { $0.hasSuffix(".conf") }.compactMap {
                planned[$0] ?? (try? File.readText($0, limit: 1 << 20))
            }
        }
        self.init(lines.joined(separator: "\n"))
    }

    /// The last value of a key.
    subscript(key: String) -> String? { values[key] }

    var databaseFile: String {
        let name = values["persistence_file"] ?? "mosquitto.db"
        return values["persistence_location"].map { $0.hasSuffix("/") ? $0 + name : $0 + "/" + name } ?? name
    }

    /// The lines that keep messages for an absent gateway, except for keys that have a value already.
    package var missingQueueLines: [String] {
        ["persistence true", "queue_qos0_messages true", "max_inflight_messages 4096"].filter {
            values[String($0.prefix { $0 != " " })] == nil
        }
    }

    /// The lines with which a gateway watches its broker, except for a limit that has a value already.
    var missingWatchLines: [String] {
        BrokerFiles.watchLines.filter { $0.hasPrefix("log_dest") || values[String($0.prefix { $0 != " " })] == nil }
    }

    /// The file that fixes all findings.
    private static let file = "/etc/mosquitto/conf.d/covey.conf"

    /// - Parameter text: The configuration file, followed by those of its `include_dir`. Later settings win.
    package init(_ text: String) {
        for line in text.split(whereSeparator: \.isNewline) {
            let words = line.split(whereSeparator: \.isWhitespace)
            guard words.count > 1 else { continue }
            values[String(words[0])] = words.dropFirst().joined(separator: " ")
            if accessLine == nil, Self.accessKeys.contains(words[0]), words[1] != StampPlugin.file {
                accessLine = words.joined(separator: " ")
            }
            switch words[0] {
            case "listener", "port": if let port = Int(words[1]) { ports.append(port) }
            case "persistence": isPersistent = words[1] == "true"
            case "max_queued_messages": maxQueued = Int(words[1]) ?? maxQueued
            case "queue_qos0_messages": queuesQoS0 = words[1] == "true"
            case "upgrade_outgoing_qos": upgradesQoS = words[1] == "true"
            default: break
            }
        }
        if ports.isEmpty { ports = [1883] }
    }

    /// For a broker that carries commands; `nil` if it delivers each of them at most once.
    package func commandFinding(broker: String) -> Finding? {
        guard upgradesQoS else { return nil }
        return Finding(
            "broker \(broker)", .warning,
            "mosquitto has upgrade_outgoing_qos true, so a relay with a persistent session can get a command twice",
            remedy: "remove that line from the files in /etc/mosquitto, and restart mosquitto")
    }

    /// `nil` without the setting with which some versions queue nothing.
    package func listenerFinding(broker: String) -> Finding? {
        guard values["per_listener_settings"] == "true" else { return nil }
        return Finding(
            "broker \(broker)", .warning,
            "mosquitto has per_listener_settings true, with which its versions 2.0.12 to 2.0.22 keep no message while the gateway is away",
            remedy:
                "if mosquitto -h shows such a version, remove that line from the files in /etc/mosquitto, and restart mosquitto"
        )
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
        if maxQueued != 0, maxQueued < QueueLimit.smallest.messages {
            limits.append("at most \(maxQueued) messages")
            settings.append("max_queued_messages \(QueueLimit.usual.messages)")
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
