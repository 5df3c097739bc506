// Pure.

/// What can be wrong with one board.
package enum BoardFault: String, Hashable, Sendable, CaseIterable {
    case powerCut = "has no power"
    case cableOut = "has no cable"
    case deaf = "can send, but not receive"
    /// As behind a wrong firewall rule.
    case filtered = "can send, but receives only ARP"
    case mute = "can receive, but not send"
    /// Its broker and keepalived go on.
    case frozen = "has a frozen gateway"
    /// The owner restarts the service.
    case stopped = "has a stopped gateway"
    /// The ring has its space, but other files cannot be saved.
    case fullCard = "has a full card"
    /// Each save takes longer than the rules wait for it.
    case slowCard = "has a slow card"
    /// It ends only while the board has no power, as the file system must be checked.
    case readOnlyCard = "has a read-only card"
    /// It begins only while the board has no power. The clock is then months behind, and not synchronized.
    case noClock = "lacks the time"

    /// A board with one of these can do nothing for the plant.
    static let disabling: [BoardFault] = [.powerCut, .cableOut, .deaf, .filtered, .mute, .frozen, .stopped]
    static let ofCard: [BoardFault] = [.readOnlyCard, .fullCard, .slowCard]
}

package enum PlantFault: Hashable, Sendable, CustomStringConvertible {
    case board(Int, BoardFault)
    case deviceOff(PlantDevice)
    /// Its relay works, but it moves no water.
    case brokenPump(PlantDevice)
    /// Its load draws too much, so that the relay trips some seconds after each start.
    case overloaded(PlantDevice)
    /// The sensor with this name sends nothing, and stays connected.
    case deadProbe(String)
    /// No board, device or sensor has power.
    case blackout
    /// No board reaches the phone or the receiver of uploads.
    case noUplink
    /// The router restarts: no board reaches another, or a device.
    case noNetwork
    /// No sensor or relay is in reach. The boards have their cables, and the uplink.
    case noWiFi
    /// The gateway of one board gets no packet from that of another. Both still reach the devices.
    case separated(from: Int, to: Int)

    package var description: String {
        switch self {
        case .board(let board, let fault): "board \(board) \(fault.rawValue)"
        case .deviceOff(let device): "the \(device.rawValue) has no power"
        case .brokenPump(let pump): "\(pump.rawValue) is broken"
        case .overloaded(let relay): "\(relay.rawValue) is overloaded"
        case .noNetwork: "the site has no network"
        case .noWiFi: "the site has no Wi-Fi"
        case .deadProbe(let name): "the probe of \(name) is dead"
        case .blackout: "the site has no power"
        case .noUplink: "the site has no uplink"
        case .separated(let from, let to): "board \(to) does not hear board \(from)"
        }
    }
}

/// What happens to a plant, besides the commands of its gateways.
package enum PlantEvent: Hashable, Sendable, CustomStringConvertible {
    case begin(PlantFault)
    case end(PlantFault)
    /// The weather or a person changes the quantity that the sensor measures.
    case set(Sensor, Double)
    case load(isOn: Bool)
    case order(Order, board: Int)
    /// A board without power loses the saved state of its rules.
    case stateLost(board: Int)

    package var description: String {
        switch self {
        case .begin(let fault): "begins: \(fault)"
        case .end(let fault): "ends: \(fault)"
        case .set(let sensor, let value): "\(sensor.name) becomes \(value)"
        case .load(let isOn): "the load goes \(isOn ? "on" : "off")"
        case .order(let order, let board): "the owner orders \(order.source) at board \(board)"
        case .stateLost(let board): "board \(board) loses its state"
        }
    }
}

extension PlantFault {
    var isOfDevice: Bool {
        switch self {
        case .deviceOff, .deadProbe: true
        default: false
        }
    }

    /// `true` if it leaves boards, sensors and connections alone.
    var isOfLoad: Bool {
        switch self {
        case .brokenPump, .overloaded: true
        default: false
        }
    }
}
