// Pure.
package import Catalogue
import Devices
package import GatewayCore
package import Model
import Rules
package import TOMLConfiguration

/// The devices that exist on a gateway, each with the id of the `[[device]]` that has made it.
package protocol DeviceElements: Sendable {
    /// Sorted by name.
    var elements: [(id: DeviceID, pattern: String)] { get }
    /// Returns `nil` if the device does not exist.
    func element(of device: DeviceID) -> String?
}

/// What a gateway knows besides its readings. The daemon and the simulator draw their conclusions from it with the same
/// code.
package protocol GatewayKnowledge {
    /// The configuration in effect.
    var configuration: GatewayConfiguration { get }
    var names: SiteNames { get }
    /// The brokers that a peer has ever read too.
    var sharedBrokers: Set<String> { get }
    /// Without what the configuration says.
    var storedCatalogue: Catalogue { get }
}

extension GatewayKnowledge {
    /// With what the present configuration says.
    package var catalogue: Catalogue {
        var catalogue = storedCatalogue
        catalogue.configured = { [configuration, directory = names.directory] series in
            guard series.device != .derived || directory.element(of: .derived) != nil else {
                return configuration.traits(ofDerived: series)
            }
            return configuration.elements(of: series.device, in: directory).reduce(SeriesTraits()) {
                $0.over($1.policy.traits).over($1.rules.traits(ofStored: series.metric))
            }
        }
        return catalogue
    }

    /// The gateway whose hardware a device is; `nil` if it is the same device whichever gateway has stored its
    /// readings.
    package func board(of device: DeviceID, storedBy owner: LogOwners.Owner) -> String? {
        let isCommon =
            configuration.site != nil ? names.isCommon(device, storedBy: owner.name) : isOfSharedBroker(device)
        if isCommon { return nil }
        return owner.name.isEmpty ? owner.node.description : owner.name
    }

    package func isOfSharedBroker(_ device: DeviceID) -> Bool {
        let brokers = sharedBrokers
        return !brokers.isEmpty
            && configuration.elements(of: device, in: names.directory).contains { $0.isRead(from: brokers) }
    }

    /// The owners of the ring's logs, also those that the cluster has forgotten.
    package func owners(of core: GatewayCore, node: NodeID) -> LogOwners {
        core.owners(node: node, name: names.gateway).naming(storedCatalogue.declarations.gateways)
    }
}

extension GatewayConfiguration {
    /// The element of a device, or all that fit if this gateway has not met it.
    package func elements(of device: DeviceID, in directory: any DeviceElements) -> [DeviceConfiguration] {
        elements(of: directory.element(of: device) ?? device.rawValue)
    }

    /// A difference of meters may fall, and so may the energy of a power that can be negative.
    fileprivate func traits(ofDerived series: Series) -> SeriesTraits {
        switch monitoring.derived.first(where: { $0.name == series.metric })?.function {
        case .energy: SeriesTraits(kind: .netCounter)
        case .sum, nil: SeriesTraits()
        case .difference, .mean, .min, .max:
            SeriesTraits(kind: SeriesMeaning(of: series).kind.isCounter ? .netCounter : nil)
        }
    }
}
