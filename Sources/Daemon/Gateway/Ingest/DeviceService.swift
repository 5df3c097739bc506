import Environment
import Drivers
import GatewaySetup
import ConnectorKit
import Devices
import GatewayCore
import Model
import Supervision
import SupervisionCore
import TOMLConfiguration

/// Creates the devices, and runs their drivers.
struct DeviceService: Sendable {
    let context: GatewayContext
    let supervisor: Supervisor
    let roster: DeviceRegistry
    let mailboxes: DriverMailboxes
    let meters: PulseMeters
    let signsOfLife: SignsOfLife
    let discovery: Discovery
    let commandHub: CommandHub
    let duties: DutyService
    /// Drivers that replace the configured ones, by device.
    let drivers: [DeviceID: any Driver]
    let patience: Gateway.DriverTimeouts

    func children() -> [ChildSpec] {
        context.directory.all.compactMap { id, _ in deviceChild(id) }
            + context.configuration.devices.filter(\.isPattern).compactMap(localChild)
    }

    /// `nil` if the element has no local driver.
    func localChild(_ device: DeviceConfiguration) -> ChildSpec? {
        guard case .local(let driver) = device.source.input else { return nil }
        return ChildSpec(
            device.id, placement: .ownThread, heartbeat: Heartbeat(deadline: patience.heartbeat),
            backoff: Backoff(initial: patience.firstPause, maximum: .seconds(60)),
            exceeded: .quarantine(coolDown: patience.quarantine),
            intensity: ChildSpec.usualIntensity
        ) {
            let refused = context.configuration.portConflict(of: device).map(RefusedDriver.init)
            try await LocalFeed(pattern: device.id, devices: self, child: $0).run(refused ?? driver)
        }
    }

    /// The child of one device: its driver, or a passive child if a broker's link provides its messages.
    func deviceChild(_ id: DeviceID) -> ChildSpec? {
        guard context.directory[id] != nil else { return nil }
        // A sensor that calls itself "{device}" must not start its driver a second time.
        if let element = context.configuration.device(configuredAs: id.rawValue), element.isPattern,
            case .local = element.source.input
        {
            return nil
        }
        guard let driver = drivers[id] ?? commandHub.drivers[id.rawValue] ?? context.configuration.driver(of: id) else {
            return context.configuration.device(configuredAs: id.rawValue).flatMap(localChild) ?? .passive(id.rawValue)
        }
        let isMeter = context.configuration.device(configuredAs: id.rawValue)?.pulseMeter != nil
        return ChildSpec(
            id.rawValue, placement: driver.blocksThread ? .ownThread : .pool,
            heartbeat: Heartbeat(deadline: patience.heartbeat),
            backoff: Backoff(initial: patience.firstPause, maximum: .seconds(60)),
            exceeded: .quarantine(coolDown: patience.quarantine),
            intensity: ChildSpec.usualIntensity
        ) { child in
            var port = mailboxes.port(for: id) { child.heartbeat() }
            port.lastSignOfLife = signsOfLife.beforeStart
            try await driver.run(isMeter ? meters.port(for: id, before: port) : port)
        }
    }

    /// Gives each device that appears its child, and removes that of an evicted one.
    func superviseDiscovered(_ child: ChildContext) async throws {
        try await discovery.run(child, directory: context.directory) { device in
            guard context.directory[device] != nil else {
                // A device may be evicted before it has got its child.
                try? await supervisor.remove(device.rawValue, under: ["devices"])
                return
            }
            guard let spec = deviceChild(device) else { return }
            do throws(ChildRefusal) { try await supervisor.add(spec, under: ["devices"]) } catch {
                // It may also return before it has lost it.
                guard case .duplicate = error else { throw error }
            }
        }
    }

    /// Finds or creates the device of an element.
    func device(named name: String?, identity: String? = nil, of configured: DeviceConfiguration)
        throws(Rejection)
        -> DeviceDirectory.Entry
    {
        guard let named = configured.deviceID(named: name) else {
            throw Rejection(.badName, "\(excerpt((name ?? "").utf8)) does not give a valid device name")
        }
        let id = roster.senders.device(for: named, identity: configured.isPattern ? identity : nil)
        guard roster.admit(id) else { throw roster.rejection(of: id) }
        let (entry, isNew) = context.directory.findOrMake(id, configured, now: context.clock.now)
        if isNew { discovery.finds.offer(Discovery.Find(device: id, pattern: configured.id)) }
        guard entry.driver == configured.source.name else {
            throw Rejection(.badName, "\(excerpt(id.rawValue.utf8)) is a device of driver = \"\(entry.driver)\"")
        }
        return entry
    }

    /// Counts input that belongs to no device.
    func countUnrouted(_ rejected: Tally<Rejection.Reason>) async {
        guard rejected.total > 0 else { return }
        var counts = DeviceCounts()
        counts.rejected = rejected
        await context.core.submit(
            Submission(
                entries: [], counts: [(Ledger.unrouted, StreamCounts(lostIn: counts))],
                window: context.configuration.storage.commitWindow))
    }
}

extension GatewayConfiguration {
    /// The driver of a configured input; `nil` for outputs, and if a broker's link provides the messages.
    func driver(of id: DeviceID) -> (any Driver)? {
        if case .sampled(let driver) = device(configuredAs: id.rawValue)?.source.input { driver } else { nil }
    }
}

/// Fails in place of a driver that must not start, so that the status of its device gives the reason.
private struct RefusedDriver: LocalDriver {
    let reason: String

    func run(_ port: any LocalPort) async throws { throw DriverFailure(reason) }
}
