import Devices

/// The purpose of a topic that devices and programs use for something other than readings. `init` does not read these
/// topics, and names them with their purpose.
///
/// | topic | purpose |
/// |---|---|
/// | `covey/…` | readings of a gateway: reading them again would store them twice |
/// | `homeassistant/…/config`, `tasmota/discovery/…` | descriptions of devices |
/// | a level `cmnd`, `set`, `get` or `command` | commands to devices |
/// | `BASE/bridge/…` of Zigbee2MQTT | state of the bridge |
/// | a level `stat`; `tele/…/STATE` and others beside `SENSOR` | state of a Tasmota device itself |
/// | `…/status/switch:0` and the like | state of a Shelly, which its notifications have too |
/// | the last level `status`, `availability`, `LWT` or `online` | availability of a device |
enum TopicPurpose: String {
    case gateway = "published by a gateway"
    case description = "descriptions of devices, not readings"
    case command = "commands to devices, not readings"
    case bridge = "state of Zigbee2MQTT itself"
    case tasmota = "state of Tasmota devices, whose readings come every five minutes"
    case shellyStatus = "state of a Shelly, which its notifications have too"
    case availability = "availability of devices"

    private static let commands: Set<Substring> = ["cmnd", "set", "get", "command"]
    private static let availabilities: Set<Substring> = ["status", "availability", "LWT", "online"]

    /// `nil` for a topic that may hold readings.
    init?(_ levels: [Substring], bridges: [String]) {
        let last = levels.last ?? ""
        if levels[0] == "covey" {
            self = .gateway
        } else if levels[0] == "homeassistant" && last == "config" || levels.starts(with: ["tasmota", "discovery"]) {
            self = .description
        } else if levels.contains(where: Self.commands.contains) {
            self = .command
        } else if bridges.contains(where: { levels.joined(separator: "/").hasPrefix($0 + "/bridge/") }) {
            self = .bridge
        } else if levels.contains("stat") || levels.contains("tele") && last != "SENSOR" {
            self = .tasmota
        } else if levels.count > 2, levels[levels.count - 2] == "status", Self.isShellyComponent(last) {
            self = .shellyStatus
        } else if levels.count > 1, Self.availabilities.contains(last) {
            self = .availability
        } else {
            return nil
        }
    }

    private static func isShellyComponent(_ level: Substring) -> Bool {
        let parts = level.split(separator: ":")
        return parts.count == 2 && Int(parts[1]) != nil
    }
}

/// The levels of a topic. Never empty.
package func levels(of topic: String) -> [Substring] { topic.split(separator: "/", omittingEmptySubsequences: false) }
