import Logging
import Rules
import Settings
import TOMLConfiguration

// What must happen to running equipment before a new configuration takes effect.

extension Gateway {
    /// Logs what will be lost, and releases the relays that will be removed.
    func prepareRules(for next: GatewayConfiguration) async {
        let inForce = context.live.adjustedRules.entries.filter { $0.fault == nil }.map(\.key)
        let ignored = next.monitoring.adjusted(by: context.live.adjustments).entries.filter {
            $0.fault != nil && inForce.contains($0.key)
        }
        for loss in await rules.losses(under: next) + ignored.map(\.text) {
            context.logger.warning("new configuration: \(loss)")
        }
        await releaseRelays(missingIn: next)
    }

    /// Call it before a stop. After an edit and a restart, the gateway could no longer switch a relay that was removed.
    ///
    /// - Parameter path: The path of `covey.toml`.
    package func prepareStop(path: String) async {
        let current = context.configuration
        let ofSite = current.relayElements.filter { current.siteElements.contains(ElementName("device", $0.id)) }
        guard current.relayElements.contains(where: { !$0.isOutput && !ofSite.contains($0) }),
            case .valid(var next) = loader(for: path).load(files: .fault)
        else { return }
        next.devices += ofSite
        await releaseRelays(missingIn: next)
    }

    private func releaseRelays(missingIn next: GatewayConfiguration) async {
        for device in await rules.releaseRelays(missingIn: next) {
            context.logger.error(
                "relay \(device) has not confirmed its safe state before its removal: switch it at the device")
        }
    }
}
