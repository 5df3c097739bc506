// Pure.
package import Model
import Synchronization
package import TOMLConfiguration

/// Decides which series carry the name of the site. For any thread.
package final class SiteNames: Sendable {
    /// The ids of some elements, for a quick test of a device.
    private struct Elements {
        let ids: Set<String>
        let patterns: [DevicePattern]

        init(_ ids: Set<String>) {
            self.ids = ids
            patterns = ids.compactMap(DevicePattern.init)
        }

        func include(_ device: String) -> Bool {
            ids.contains(device) || patterns.contains { $0.matches(device) }
        }
    }

    private struct Gateway {
        let ownership: DeviceOwnership
        let shared: Elements
        let local: Elements
        let former: Elements

        init(_ ownership: DeviceOwnership) {
            self.ownership = ownership
            shared = Elements(ownership.shared)
            local = Elements(ownership.local)
            former = Elements(ownership.formerSite)
        }

        func isOfSite(_ device: String) -> Bool {
            guard device != DeviceID.health.rawValue, !ownership.board.contains(device),
                !ownership.formerBoard.contains(device)
            else { return false }
            return device == DeviceID.alarms.rawValue || device == DeviceID.derived.rawValue || shared.include(device)
                || local.include(device) || former.include(device)
        }
    }

    private struct State {
        var name: String?
        var gateways: [String: Gateway] = [:]
        var revision = 0
    }

    private static let nameLimit: Int = 16

    package let gateway: String
    let directory: any DeviceElements
    private let state = Mutex(State())

    package init(gateway: String, directory: any DeviceElements) {
        self.gateway = gateway
        self.directory = directory
    }

    /// `nil` without `[site] name`.
    package var name: String? { state.withLock { $0.name } }

    /// Increases with each change.
    package var revision: Int { state.withLock { $0.revision } }

    /// What is known of this gateway and of others, by their names.
    package var ownerships: [String: DeviceOwnership] { state.withLock { $0.gateways.mapValues(\.ownership) } }

    /// The notifiers in the other boards' `covey.toml`, ascending.
    package var notifiersOfPeers: (all: [String], defaults: [String]) {
        let peers = ownerships.filter { $0.key != gateway }.map(\.value)
        return (Set(peers.flatMap(\.notifiers)).sorted(), Set(peers.flatMap(\.defaultNotifiers)).sorted())
    }

    /// `nil` forgets the gateway.
    package func set(_ ownership: DeviceOwnership?, of name: String) {
        state.withLock { state in
            guard state.gateways[name]?.ownership != ownership else { return }
            state.gateways[name] = ownership.map(Gateway.init)
            state.revision += 1
        }
    }

    /// Brings this gateway's own entry up to date.
    package func update(_ configuration: GatewayConfiguration) {
        let earlier = state.withLock { state in
            state.name = configuration.site?.name
            return state.gateways[gateway]?.ownership
        }
        guard configuration.site != nil else { return set(nil, of: gateway) }
        var ownership = DeviceOwnership()
        ownership.siteNames = Set((earlier?.siteNames ?? []).sorted().prefix(Self.nameLimit))
        if let name = configuration.site?.name { ownership.siteNames.insert(name) }
        let notifiers = configuration.monitoring.notifiers.filter {
            !configuration.siteElements.contains(ElementName("notify", $0.name))
        }
        ownership.limits = configuration.limitsForPeers
        ownership.notifiers = Set(notifiers.map(\.name))
        ownership.defaultNotifiers = Set(notifiers.defaultNames)
        for device in configuration.devices where configuration.isOfSite(device) {
            if configuration.siteElements.contains(ElementName("device", device.id)) {
                ownership.shared.insert(device.id)
            } else {
                ownership.local.insert(device.id)
            }
        }
        let removed = (earlier.map { $0.shared.union($0.local).union($0.formerSite) } ?? [])
            .subtracting(configuration.devices.map(\.id))
        ownership.formerSite = Set(removed.sorted().prefix(Limits.devices))
        // During a reload, the directory still has the devices of a removed element.
        let ids = ownership.shared.union(ownership.local).union(ownership.formerSite)
        let devices = directory.elements
        ownership.board = Set(devices.filter { !ids.contains($0.pattern) }.map(\.id.rawValue))
        let former = (earlier?.board ?? []).union(earlier?.formerBoard ?? []).subtracting(devices.map(\.id.rawValue))
        ownership.formerBoard = Set(former.subtracting(ids).sorted().prefix(Limits.devices))
        set(ownership, of: gateway)
    }

    /// - Parameter owner: The gateway that has stored the readings; `nil` for this one. The devices of one that takes
    ///   no part in the site are all its own. For one whose name is forgotten, this gateway's configuration decides.
    package func isOfSite(_ device: DeviceID, storedBy owner: String? = nil) -> Bool {
        let isOwn = owner == nil || owner == gateway
        let element = isOwn ? directory.element(of: device) : nil
        return state.withLock { state in
            guard let known = state.gateways[owner?.isEmpty == false ? owner ?? gateway : gateway] else { return false }
            guard let element else { return known.isOfSite(device.rawValue) }
            return known.shared.ids.contains(element) || known.local.ids.contains(element)
                || known.former.ids.contains(element)
        }
    }

    /// Like ``isOfSite(_:storedBy:)``, but a device of the site's file is the site's also at a gateway that has not
    /// said so.
    package func isCommon(_ device: DeviceID, storedBy owner: String) -> Bool {
        isOfSite(device, storedBy: state.withLock { $0.gateways[owner] == nil } ? "" : owner)
    }

    /// `true` if some gateway is configured for the device.
    ///
    /// - Parameter board: The gateway whose hardware it is; `nil` for a device of the site.
    package func exists(_ device: DeviceID, on board: String?) -> Bool {
        if board == gateway { return directory.element(of: device) != nil && !isOfSite(device) }
        return state.withLock { state in
            if let board { return state.gateways[board]?.ownership.board.contains(device.rawValue) ?? false }
            // A gateway that is away may have an older site file.
            return device == .derived || state.gateways[gateway]?.shared.include(device.rawValue) ?? false
                || state.gateways.values.contains { $0.local.include(device.rawValue) }
        }
    }

    /// Returns the gateways whose own hardware has this name, ascending.
    package func boards(with device: String) -> [String] {
        state.withLock { $0.gateways.filter { $0.value.ownership.board.contains(device) }.keys.sorted() }
    }

    /// Returns `true` for the hardware of the board that has the site's name.
    package func isOfNamesake(_ device: DeviceID) -> Bool {
        state.withLock { state in
            guard let board = state.name.flatMap({ state.gateways[$0] })?.ownership else { return false }
            return device == .health || board.board.contains(device.rawValue)
        }
    }

    /// The name that the site had when the log began; `nil` if it had none, or if 0.4.0 has written the log.
    package func site(of log: LogID) -> String? {
        state.withLock { state in
            if let name = state.name, log.isOfSite(name) { return name }
            return state.gateways.values.flatMap(\.ownership.siteNames).first(where: log.isOfSite)
        }
    }

    /// Gives the site's name to the batch's series that carry it.
    package func label(_ batch: inout NativeBatch) {
        guard let name else { return }
        let owner = batch.gateway
        batch.site = (name, Set(batch.items.map(\.series.device)).filter { isOfSite($0, storedBy: owner) })
    }
}
