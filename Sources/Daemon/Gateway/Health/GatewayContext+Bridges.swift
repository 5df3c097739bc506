import Catalogue
import Devices
import GatewayCore
import GatewaySetup
import Model
import RingLog
import TOMLConfiguration

extension GatewayContext {
    /// Returns a condition for each zigbee2mqtt whose newest `bridge/state` is offline. Any gateway of the site may
    /// have stored that, and the broker's retained message may be newer than all of these.
    func offlineBridges(_ core: GatewayCore) async -> [Condition] {
        var conditions: [Condition] = []
        for bridge in Set(configuration.devices.compactMap(\.bridge)).sorted()
        where !sharedCatalogue.retirements.contains(bridge) {
            let globs = [Glob("\(bridge)/\(Zigbee2MQTTTopic.bridgeState.metric)")]
            let owners = owners(of: core, node: node)
            var states: [(isOnline: Bool, time: UnixTime)] = entries(of: core, matching: globs).filter {
                $0.owner == nil || board(of: bridge, storedBy: owners[$0]) == nil
            }.map(\.stored.reading).map { ($0.value != .flag(false), core.ring.clock.time(of: $0.timestamp).time) }
            if let retained = await directory[bridge]?.device.health.retainedState { states.append(retained) }
            guard states.max(by: { $0.time < $1.time })?.isOnline == false else { continue }
            conditions.append(Condition(.bridgeOffline, bridge.rawValue, "zigbee2mqtt (device \(bridge)) is offline"))
        }
        return conditions
    }
}
