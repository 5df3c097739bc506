/// The supported message formats. Raw values are the words of the configuration.
package enum DecoderKind: String, Hashable, Sendable, CaseIterable {
    case chirpstack
    case esphome
    case json
    case line
    case number
    case rtl433 = "rtl_433"
    case senml
    case shelly
    case sparkplug
    case tasmota
    case text
    case ttn
    case victron
    case zigbee2mqtt

    /// All names, sorted, to suggest the nearest one for a typo.
    package static var names: [String] { allCases.map(\.rawValue).sorted() }

    /// `true` if a payload is a single value without a name.
    package var isPlain: Bool { self == .number || self == .text }

    /// `true` if payloads mean nothing without their MQTT topic.
    package var needsTopic: Bool { [.esphome, .shelly, .sparkplug, .victron, .zigbee2mqtt].contains(self) }

    /// `true` if its times may lack a zone.
    package var hasZone: Bool { [.json, .rtl433, .tasmota, .zigbee2mqtt].contains(self) }

    /// `true` if the format says which device has sent a message.
    package var namesDevices: Bool { [.chirpstack, .rtl433, .sparkplug, .ttn, .victron].contains(self) }

    /// The topics of all devices with factory settings; empty if the format has no such topics.
    package func defaultTopics(_ settings: DecoderSettings = DecoderSettings()) -> [String] {
        switch self {
        case .chirpstack: ["application/+/device/+/event/up"]
        case .esphome: ["sensor", "binary_sensor", "switch", "number", "select"].map { "{device}/\($0)/+/state" }
        case .rtl433: ["rtl_433/+/events"]
        case .shelly: ["{device}/events/rpc", "shellies/{device}/+/#"]
        case .sparkplug: ["spBv1.0/#"]
        case .tasmota: ["tele/{device}/SENSOR"]
        case .ttn: ["v3/+/devices/+/up"]
        case .victron: ["N/#"]
        case .zigbee2mqtt: [settings.baseTopic + "/{device}/#"]
        case .json, .line, .number, .senml, .text: []
        }
    }

    /// `nil` if the message belongs to no device.
    func deviceName(in message: Message) throws(Rejection) -> String? {
        switch self {
        case .chirpstack: try LoRaWANDecoder.Layout.chirpStack.deviceName(in: message)
        case .ttn: try LoRaWANDecoder.Layout.thingsStack.deviceName(in: message)
        case .rtl433: try RTL433Decoder.deviceName(in: message)
        case .sparkplug: SparkplugTopic(message.topic)?.name
        case .victron: VictronDecoder.Topic(message.topic)?.device
        default: nil
        }
    }

    /// Creates the decoder of this format. It cannot fail: each setting is either valid or not used.
    package func makeDecoder(_ settings: DecoderSettings) -> any Decoder {
        let decoder: any Decoder =
            switch self {
            case .chirpstack: LoRaWANDecoder(layout: .chirpStack)
            case .esphome: ESPHomeDecoder()
            case .json: DocumentDecoder(settings)
            case .line: LineProtocolDecoder()
            case .number: NumberDecoder(settings)
            case .rtl433: RTL433Decoder(zone: settings.zone)
            case .senml: SenMLDecoder()
            case .shelly: ShellyDecoder()
            case .sparkplug: SparkplugDecoder()
            case .tasmota: TasmotaDecoder(settings)
            case .text: TextDecoder(settings)
            case .ttn: LoRaWANDecoder(layout: .thingsStack)
            case .victron: VictronDecoder()
            case .zigbee2mqtt: Zigbee2MQTTDecoder(settings)
            }
        // These formats take their metrics from the topic themselves.
        guard let naming = settings.topicMetric, !needsTopic || self == .zigbee2mqtt else { return decoder }
        return TopicMetricDecoder(decoder, naming, units: settings.units)
    }
}

/// The decoder with this name in the configuration; `nil` if there is none.
package func makeDecoder(named name: String, settings: DecoderSettings = DecoderSettings()) -> (any Decoder)? {
    DecoderKind(rawValue: name)?.makeDecoder(settings)
}
