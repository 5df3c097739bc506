import Batches
import Catalogue
import Devices
import Environment
import GatewayCore
import GatewaySetup
import Model
import Rules
import Synchronization
import TOMLConfiguration

/// Stands for the daemon's directory of devices.
final class DeviceTable: DeviceElements {
    let patterns: Mutex<[DeviceID: String]> = Mutex([:])
    /// The devices whose wills say that they are online.
    let online: Mutex<Set<DeviceID>> = Mutex([])

    var elements: [(id: DeviceID, pattern: String)] {
        patterns.withLock(\.self).sorted { $0.key < $1.key }.map { ($0, $1) }
    }

    func element(of device: DeviceID) -> String? { patterns.withLock { $0[device] } }
}

extension Gateway {
    /// Makes the configured devices and those of earlier runs, or gives them their new settings.
    func placeDevices() {
        let configured = configuration.devices.filter { !$0.isPattern }.map { (DeviceID($0.id), $0.id) }
        for (id, pattern) in board.card.devices.sorted(by: { $0.key < $1.key }).map({ ($0, $1) }) + configured {
            guard let element = configuration.device(configuredAs: pattern) else { continue }
            _ = roster.register(id)
            devices[id]?.adopt(element.policy, now: now)
            place(id, element)
        }
    }

    private func place(_ id: DeviceID, _ element: DeviceConfiguration) {
        if devices[id] == nil { devices[id] = DeviceState(id: id, policy: element.policy, createdAt: now) }
        directory.patterns.withLock { $0[id] = element.id }
    }

    func perform(_ directives: [BatchPlan.Directive]) {
        for directive in directives {
            switch directive {
            case .presence(let device, true): directory.online.withLock { _ = $0.insert(device) }
            case .presence(let device, false): directory.online.withLock { _ = $0.remove(device) }
            case .report(let reports): report(reports)
            case .activeOnPeer(let device): _ = devices[device]?.activeOnPeer(now: now)
            case .rejected(_, let rejection), .unrouted(_, let rejection): trace("rejects: \(rejection.detail)")
            case .request: break
            }
        }
    }

    /// Gives each device its messages, and the plan their readings.
    func decode(_ plan: inout BatchPlan, with planner: inout BatchPlanner) {
        planner.assign(&plan, series: plan.hasOverlaps ? seriesInUse : nil)
        perform(plan.takeDirectives())
        for share in plan.shares where devices[share.device] == nil {
            place(share.device, share.route.device)
            board.save { $0.devices[share.device] = share.route.device.id }
        }
        for message in plan.peerMessages {
            devices[message.device]?.leaveToPeer(topic: message.topic, at: message.uptime)
        }
        for var share in plan.takeShares() {
            guard var device = devices.removeValue(forKey: share.device) else { continue }
            if site.bug == .replayUnnoticed {
                for index in share.messages.indices { share.messages[index].mayBeReplay = false }
            }
            let newest =
                device.needsStoredReadings(for: share.messages)
                ? device.prepare(for: share.messages, with: StoredDevice(share.device, in: core, includingCopies: true))
                : nil
            let outcome = device.process(
                share.messages, now: now, stored: newest, memory: board.card.retainedValues, probeMemory: site.probes)
            devices[share.device] = device
            if let rejection = outcome.rejection { trace("rejects for \(share.device): \(rejection.detail)") }
            report(outcome.sourceReports)
            plan.complete(share, outcome)
            declare(device)
        }
    }

    private var seriesInUse: SeriesInUse {
        SeriesInUse(in: core, users: ConfiguredUsers(configuration, catalogue: catalogue))
    }

    private func report(_ all: [SourceReport]) {
        let reports = site.bug == .willIgnored ? all.filter { $0.end == nil || $0.end?.metric != nil } : all
        offer(reports.map(RuleInput.init))
        let ends = reports.compactMap(\.end)
        if !ends.isEmpty { schedule { [self] in record(ends) } }
    }

    private func record(_ ends: [ValueEnd]) {
        step(.valuesEnded(ends))
        board.save { $0.ends = core.lastingEnds(including: $0.ends) }
    }

    func followDevices() {
        let due = ends.takeSaved(at: timestamp)
        if !due.isEmpty { step(.valuesEnded(due)) }
        guard configuration.cluster != nil else { return }
        let new = ends.news(among: core.endsOfPeers.map(\.end))
        for end in new { devices[end.device]?.endedOnPeer(end) }
        let ofSite = new.filter { names.isOfSite($0.device) }
        if !ofSite.isEmpty { record(ofSite) }
    }

    // MARK: The catalogue

    /// The daemon looks for new series about a second after they appear.
    private func declare(_ device: DeviceState) {
        let (id, traits) = (device.id, device.traits)
        guard declared.updateValue(traits, forKey: id) != traits else { return }
        schedule(.milliseconds(500)) { [self] in
            let key = Declarations.Key(id, board: board(of: id, storedBy: owners(of: core, node: node).own))
            changeDeclarations { $0.declare(traits, of: key, at: timestamp.wall) }
        }
    }

    func changeDeclarations(_ change: (inout Declarations) -> Void) {
        var declarations = storedCatalogue.declarations
        change(&declarations)
        guard exchange(&storedCatalogue.declarations, with: declarations) != declarations else { return }
        board.save { $0.declarations = declarations }
        rules.definedRevision = nil
        wakeRules(by: uptime)
    }
}
