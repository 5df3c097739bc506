import Catalogue
import Model

/// One series as Home Assistant sees it.
struct HomeAssistantEntity {

    typealias Kind = HomeAssistantClasses.Kind

    private let series: Series
    private let kind: Kind
    private let device: String
    private let deviceName: String
    /// Readable, and by its hash unique for any names.
    let id: String

    static let unknown = Array("None".utf8)
    /// The longest state that Home Assistant accepts, in code points.
    private static let stateLimit = 255

    /// - Parameter gateway: For a device that any gateway may read, `nil` or the name of the site.
    init(_ series: Series, kind: Kind, gateway: String?, deviceName: String? = nil) {
        self.series = series
        self.kind = kind
        device = Self.name(of: series.device, gateway: gateway)
        self.deviceName = deviceName ?? device
        let name = device + "\n" + series.metric
        id = name.asIdentifier + "_" + String((name + "\n" + (series.unit ?? "")).stableHash & 0xFFFF_FFFF, radix: 16)
    }

    private static func name(of device: DeviceID, gateway: String?) -> String {
        (gateway.map { $0 + " " } ?? "") + device.rawValue
    }

    static func availabilityTopic(of device: DeviceID, gateway: String?) -> String {
        let name = name(of: device, gateway: gateway)
        return "covey-values/\(name.asIdentifier)_\(String(name.stableHash & 0xFFFF_FFFF, radix: 16))/available"
    }

    var component: String { kind == .flag ? "binary_sensor" : "sensor" }
    /// That of an entity which the series may have had with another type.
    var otherComponent: String { kind == .flag ? "sensor" : "binary_sensor" }
    var stateTopic: String { "covey-values/\(id)" }
    /// It says whether the value of this series still holds.
    var valueAvailabilityTopic: String { stateTopic + "/current" }

    func state(of item: NativeBatch.Item, _ conversion: UnitConversion) -> [UInt8] {
        guard item.quality != .bad else { return Self.unknown }
        switch (kind, item.value) {
        case (.flag, .flag(let flag)): return Array((flag ? "ON" : "OFF").utf8)
        case (.text, .text(let text)): return Array(String(text.unicodeScalars.prefix(Self.stateLimit)).utf8)
        case (.number, .number(let number)): return Value.number(conversion(number)).plainText
        case (.text, _): return item.value.plainText
        default: return Self.unknown
        }
    }

    /// - Parameter availability: The topics that must all be `online`.
    func configuration(availability: [String], classes found: HomeAssistantClasses.Choice, meaning: SeriesMeaning)
        -> [UInt8]
    {
        var texts = ["name": meaning.name ?? series.metric]
        texts["device_class"] = found.device
        if meaning.role == .diagnostic { texts["entity_category"] = "diagnostic" }
        if kind == .number { (texts["unit_of_measurement"], texts["state_class"]) = (found.unit, found.state) }
        return configuration(texts, availability: availability) { _ in }
    }

    /// - Parameter writeOthers: Writes the members that are not strings.
    func configuration(_ own: [String: String], availability: [String], _ writeOthers: (inout JSONWriter) -> Void)
        -> [UInt8]
    {
        let common: [String: String] = [
            "unique_id": "covey_" + id, "state_topic": stateTopic, "availability_mode": "all",
        ]
        func write(_ texts: [String: String], _ json: inout JSONWriter) {
            for (key, text) in texts.sorted(by: <) {
                json.key(key)
                json.string(text)
            }
        }
        var json = JSONWriter()
        json.object { json in
            write(own.merging(common) { $1 }, &json)
            writeOthers(&json)
            json.key("availability")
            json.array { json in
                for topic in availability { json.object { write(["topic": topic], &$0) } }
            }
            json.key("device")
            json.object { write(["name": deviceName, "identifiers": "covey " + device], &$0) }
            json.key("origin")
            json.object { write(["name": "Covey"], &$0) }
        }
        return json.bytes
    }
}
