// Pure.
package import Model

/// The bridge, with the sensors on batteries behind it. They report each change, and about once an hour. The bridge
/// sends the last state of each again when it starts, also if the sensor has long been dead.
package struct Zigbee2MQTT: Firmware {
    package static let name: String = "zigbee2mqtt"

    private struct Sensor {
        var equipment: Equipment
        var nextReport: UnixTime?
        var cache: String?
        var reports: Int = 0
    }

    private var sensors: [Sensor]
    private var hasConnected: Bool = false
    /// When it last had power.
    private var ranAt: UnixTime?

    /// - Parameter firstReport: When the sensors join.
    package init(_ equipment: [Equipment], firstReport: UnixTime) {
        sensors = equipment.map { Sensor(equipment: $0, nextReport: $0.isDead ? nil : firstReport) }
        for index in sensors.indices where equipment[index].isDead { sensors[index].cache = payload(of: index) }
    }

    package var client: ClientSettings { ClientSettings(will: Self.state("offline", qos: 1), retryPause: .seconds(1)) }
    package var farewell: [Publication] { [Self.state("offline")] }

    package mutating func boot(now: UnixTime) {
        hasConnected = false
        ranAt = now
        // Reports of the meantime are lost.
        for index in sensors.indices where sensors[index].nextReport.expires(at: now) { plan(index, after: now) }
    }

    package mutating func connected(now: UnixTime) -> [Publication] {
        let cached = exchange(&hasConnected, with: true) ? [] : sensors.indices.compactMap(cachedState)
        return [Self.state("online"), deviceList] + cached
    }

    package mutating func advance(to now: UnixTime) -> [Publication] {
        ranAt = now
        return sensors.indices.filter { sensors[$0].nextReport.expires(at: now) }.flatMap { report($0, now: now) }
    }

    package mutating func apply(_ handling: Handling, to device: String, now: UnixTime) -> [Publication] {
        guard let index = sensors.firstIndex(where: { $0.equipment.name == device }) else { return [] }
        switch handling {
        case .set(let metric, let value): sensors[index].equipment.values[metric] = value
        case .battery(let isIn):
            sensors[index].equipment.isDead = !isIn
            sensors[index].nextReport = nil
        case .rename(let name):
            sensors[index].equipment.name = name
            let withdrawal = Publication("\(Self.name)/\(device)", "", isRetained: true)
            return [withdrawal, deviceList] + [cachedState(index)].compactMap(\.self)
        case .press, .overload: return []
        }
        return sensors[index].equipment.isDead ? [] : report(index, now: now)
    }

    private mutating func report(_ index: Int, now: UnixTime) -> [Publication] {
        plan(index, after: now)
        guard ranAt.map({ now <= $0 + .seconds(1) }) == true else { return [] }
        sensors[index].reports += 1
        sensors[index].cache = payload(of: index)
        return [cachedState(index)].compactMap(\.self)
    }

    private mutating func plan(_ index: Int, after now: UnixTime) {
        sensors[index].nextReport = now + (sensors[index].equipment.interval ?? .seconds(55 * 60))
    }

    private func payload(of index: Int) -> String {
        let quality = 100 + sensors[index].reports * 7 % 40
        return jsonObject(
            [#""battery":100"#, #""linkquality":\#(quality)"#] + jsonMembers(sensors[index].equipment.present))
    }

    private func cachedState(_ index: Int) -> Publication? {
        sensors[index].cache.map { Publication("\(Self.name)/\(sensors[index].equipment.name)", $0) }
    }

    private var deviceList: Publication {
        let devices = sensors.enumerated().map {
            #"{"ieee_address":"0x00158d000000000\#($0)","type":"EndDevice","friendly_name":"\#($1.equipment.name)"}"#
        }
        return Publication(Self.name + "/bridge/devices", "[\(devices.joined(separator: ","))]", isRetained: true)
    }

    private static func state(_ word: String, qos: UInt8 = 0) -> Publication {
        Publication(name + "/bridge/state", #"{"state":"\#(word)"}"#, isRetained: true, qos: qos)
    }
}
