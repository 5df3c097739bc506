import ConnectorKit
import Drivers
package import OutputService
import Outputs
package import Rules

extension GatewayConfiguration {
    /// The GPIO outputs, with the protections that the output service applies.
    package var outputs: [OutputSettings] {
        let ids = devices.filter(\.isOutput).map(\.id)
        return devices.compactMap { device in
            guard let gpio = device.gpio, let safeLevel = gpio.safeLevel else { return nil }
            var rules = OutputRules()
            rules.safeLevel = safeLevel
            rules.minimumOn = device.protections.minimumOn
            rules.minimumOff = device.protections.minimumOff
            rules.interlock = device.protections.interlock.filter(ids.contains)
            rules.interlockPause = device.protections.interlockPause
            return OutputSettings(name: device.id, line: gpio.line, rules: rules)
        }
    }

    /// The devices with the verbs on and off, with the protections that the rules apply.
    package var relays: [Relay] {
        let elements = relayElements
        return elements.map { device in
            var relay = Relay(
                device.id, isShared: isShared(device), safeLevel: device.source.safeRelayLevel == true,
                timeout: device.source.commandTerms?.timeout ?? .seconds(5))
            relay.protections = device.protections
            relay.address = device.relayAddress
            relay.canBeAsked = device.mqtt?.commands?.question != nil
            if !monitoring.controls.contains(where: { $0.safeLevel == true && $0.devices.contains(device.id) }) {
                relay.defaultTimer = device.mqtt?.commands?.defaultTimer
            }
            relay.mayKeepOldTimer = relay.defaultTimer == nil && device.mqtt?.commands?.hasTimedPower == true
            // An interlock holds in both directions, whichever of the two names it.
            relay.protections.interlock = elements.filter { other in
                (device.protections.interlock.contains(other.id) || other.protections.interlock.contains(device.id))
                    && !(device.isOutput && other.isOutput)
            }.map(\.id)
            // A new GPIO output waits for a restart. Its partner must not start meanwhile.
            relay.protections.interlock += device.protections.interlock.filter { id in
                !elements.contains { $0.id == id }
            }
            if relay.protections.interlock.isEmpty { relay.protections.interlockPause = .zero }
            if device.isOutput {
                relay.protections.minimumOn = .zero
                relay.protections.minimumOff = .zero
            }
            return relay
        }
    }

    package var relayElements: [DeviceConfiguration] { devices.filter { $0.source.safeRelayLevel != nil } }

    /// The shared relays that have protections or take turns. One gateway must switch all of a group. Each is sorted by
    /// name.
    package var protectedGroups: [[String]] {
        let shared = relays.filter(\.isShared)
        let names = Set(shared.map(\.device))
        let links =
            shared.filter { !$0.protections.isEmpty }.map { [$0.device] + $0.protections.interlock }
            + monitoring.controls.map(\.devices).filter { $0.count > 1 }
        var groups: [Set<String>] = []
        for link in links.map(names.intersection) where !link.isEmpty {
            let joined = groups.filter { !$0.isDisjoint(with: link) }.reduce(link) { $0.union($1) }
            groups = groups.filter { $0.isDisjoint(with: link) } + [joined]
        }
        return groups.map { $0.sorted() }
    }
}

extension DeviceConfiguration {
    fileprivate var relayAddress: RelayAddress? {
        if let gpio { return .line(gpio.lineIdentity) }
        return (mqtt?.commands?.relayIdentity ?? (source as? ModbusSettings)?.relayIdentity).map(RelayAddress.network)
    }
}
