import Devices
import GatewayCore
import GatewaySetup
import Model
import RingLog

extension GatewayContext {
    /// Returns a condition for each zigbee2mqtt that is offline.
    func offlineBridges(_ core: GatewayCore) async -> [Condition] {
        var conditions: [Condition?] = []
        for bridge in bridges {
            let health = await directory[bridge]?.device.health
            conditions.append(
                condition(ofBridge: bridge, health, owners: owners(of: core, node: node), clock: core.ring.clock) {
                    entries(of: core, matching: $0)
                })
        }
        return conditions.compactMap(\.self)
    }
}
