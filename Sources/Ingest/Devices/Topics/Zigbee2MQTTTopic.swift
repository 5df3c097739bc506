import Model

/// The meaning of a Zigbee2MQTT topic. A friendly name may contain `/`, so only the payload distinguishes the device
/// `kitchen/lamp` from an attribute `lamp` of the device `kitchen`: states are JSON objects, attributes are not.
///
/// | topic below the base topic | payload | result |
/// |---|---|---|
/// | `NAME` | a JSON object | the device's values, named by their paths |
/// | `NAME/ATTRIBUTE` | one plain value | that value (`output: attribute`) |
/// | `NAME/availability`, `bridge/state` | `online`, `{"state":"online"}` | the flag `availability`, `state` |
/// | `bridge/…`, `NAME/set…`, `NAME/get…` | anything | nothing: bridge messages and commands are not readings |
package enum Zigbee2MQTTTopic: Equatable {
    case state(device: Substring)
    case attribute(device: Substring, name: Substring)
    case availability(device: Substring, metric: String)
    case other

    /// The series in which zigbee2mqtt says whether it is online.
    package static let bridgeState: (device: String, metric: String) = ("bridge", "state")

    /// The topic of that series.
    package static func stateTopic(ofBridge base: String) -> String {
        "\(base)/\(bridgeState.device)/\(bridgeState.metric)"
    }

    package init(_ message: Message, base: String) throws(Rejection) {
        guard message.topic.hasPrefix(base + "/") else {
            throw Rejection(.unknownTopic, "\(excerpt(message.topic.utf8)) is not below \(excerpt(base.utf8))")
        }
        let name = message.topic.dropFirst(base.count + 1)
        guard let slash = name.lastIndex(of: "/") else {
            self = .state(device: name)
            return
        }
        let device = name[..<slash]
        let last = name[name.index(after: slash)...]
        if name == "bridge/state" {
            self = .availability(device: device, metric: Self.bridgeState.metric)
        } else if name.hasPrefix("bridge/") || Self.isCommand(name) {
            self = .other
        } else if last == "availability" {
            self = .availability(device: device, metric: "availability")
        } else if message.payload.first(where: { $0 > 0x20 }) == UInt8(ascii: "{") {
            self = .state(device: name)
        } else {
            self = .attribute(device: device, name: last)
        }
    }

    /// `lamp/set`, `lamp/get`, `lamp/set/state`.
    private static func isCommand(_ name: Substring) -> Bool {
        name.split(separator: "/", omittingEmptySubsequences: false).dropFirst().suffix(2).contains {
            $0 == "set" || $0 == "get"
        }
    }

    /// `nil` if the topic belongs to no device.
    var device: Substring? {
        switch self {
        case .state(let device), .attribute(let device, _), .availability(let device, _): device
        case .other: nil
        }
    }
}
