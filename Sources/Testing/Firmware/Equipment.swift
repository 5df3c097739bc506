// Pure.

/// What a sensor has for one metric.
package enum Measured: Hashable, Sendable {
    case number(Double)
    case flag(Bool)
    case text(String)
    /// The device sends its product's word for a failed probe.
    case broken
    /// The device leaves the value out.
    case absent

    var json: String {
        switch self {
        case .number(let number): "\(number)"
        case .flag(let flag): "\(flag)"
        case .text(let text): "\"\(text)\""
        case .broken, .absent: "null"
        }
    }

    var isFlag: Bool { if case .flag = self { true } else { false } }
}

/// One device, as its owner would describe it.
package struct Equipment: Sendable {
    package enum Product: String, Sendable {
        case tasmota, shelly, esphome, zigbee
    }

    package var name: String
    package let product: Product
    /// What it measures, by Covey's names of the metrics.
    package var values: [String: Measured] = [:]
    package var hasRelay: Bool = false
    /// The time between two reports; `nil` for that of the factory.
    package var interval: Duration?
    /// Only ESPHome has it.
    package var sleep: (awake: Duration, asleep: Duration)?
    /// `true` for a Zigbee device of which only the bridge's cache is left.
    package var isDead: Bool = false

    package init(_ name: String, _ product: Product) {
        self.name = name
        self.product = product
    }

    /// The values that it sends, sorted by metric.
    var present: [(metric: String, value: Measured)] {
        values.filter { $0.value != .absent }.sorted { $0.key < $1.key }.map { ($0, $1) }
    }
}

/// Returns the members of a JSON object. A metric `A.B` is the member `B` of an object `A`.
///
/// - Parameter values: Sorted by metric.
func jsonMembers(_ values: [(metric: String, value: Measured)]) -> [String] {
    var members: [String] = []
    var rest = values[...]
    while let (metric, value) = rest.first {
        guard let dot = metric.firstIndex(of: ".") else {
            members.append("\"\(metric)\":\(value.json)")
            rest.removeFirst()
            continue
        }
        let prefix = metric[...dot]
        let inner = rest.prefix { $0.metric.hasPrefix(prefix) }.map { (String($0.dropFirst(prefix.count)), $1) }
        members.append("\"\(metric[..<dot])\":\(jsonObject(jsonMembers(inner)))")
        rest.removeFirst(inner.count)
    }
    return members
}

func jsonObject(_ members: [String]) -> String { "{" + members.joined(separator: ",") + "}" }
