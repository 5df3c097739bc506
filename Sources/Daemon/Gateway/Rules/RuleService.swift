import Devices
import Environment
import GatewaySetup
import GatewayStatus
import Model
import Rules
import Supervision
import Synchronization
import TOMLConfiguration

/// The rules and the notifiers of a gateway.
final class RuleService: Sendable {
    private struct State {
        var notifiers: [Notifier] = []
        /// Notifications that were lost with a notifier that a reload has removed.
        var lostEarlier: UInt64 = 0
    }

    static let noRules = "this gateway has no alarms, notifiers or relays"

    let site: SiteService
    let runner: RuleRunner
    private let inbox: RuleInbox
    private let state = Mutex(State())

    var context: GatewayContext { site.surroundings.context }

    init(
        inbox: RuleInbox, site: SiteService, links: IngestLinks, commandHub: CommandHub, history: HistoryStore,
        isInCrashLoop: Bool
    ) {
        self.inbox = inbox
        self.site = site
        runner = RuleRunner(
            inbox: inbox, site: site, commandHub: commandHub, ring: RingReader(site, links: links),
            stored: StoredReadings(history: history), isInCrashLoop: isInCrashLoop)
        _ = reconfigure()
        context.valueTable.connect { [weak runner] in await runner?.shownValues }
        context.relayStates.connect { [weak runner] in await runner?.engine.relayStates.map(\.state) ?? [] }
        site.files.setLossFinder { [weak self] in await self?.losses(under: $0) ?? [] }
        commandHub.orderHandler = { [weak runner, context] order in
            guard context.configuration.needsRules, let runner else { return .invalid(Self.noRules) }
            return await runner.perform(order)
        }
    }

    var notifiers: [Notifier] { state.withLock { $0.notifiers } }

    /// Increases with each change of the alarms and relays.
    var revision: Int { get async { Int(truncatingIfNeeded: await runner.revision) } }

    var snapshot: MonitoringSnapshot {
        get async {
            var snapshot = await runner.snapshot
            snapshot.notifiersOfPeers = context.names.notifiersOfPeers
            snapshot.notifierConditions = notifiers.compactMap(\.problem)
            snapshot.lostNotifications += notifiers.reduce(state.withLock { $0.lostEarlier }) { $0 + $1.lost }
            return snapshot
        }
    }

    /// `true` if the site has a fault of the kinds that are notified, which this gateway's status may lack.
    var hasFaultInSite: Bool { get async { await runner.hasFaultInSite } }

    /// Lets the rules record this gateway's faults, so that people are notified. Call it at each
    /// `RuleTiming.faultCheckInterval`.
    func checkFaults(_ status: StatusSnapshot) async {
        guard context.configuration.needsRules else { return }
        await runner.handle(.faultCheck(status.conditionsBesideRules, hasLeftCluster: status.hasLeftCluster))
    }

    /// Continues from the saved state. Call it before ``run(_:)``.
    func restore() async { await runner.restore() }

    func run(_ child: ChildContext) async throws {
        await runner.run { child.heartbeat() }
        try Task.checkCancellation()
    }

    /// What would end with this configuration, each in a sentence.
    func losses(under next: GatewayConfiguration) async -> [String] {
        var adjusted = next
        adjusted.monitoring.alarms = next.monitoring.adjusted(by: context.live.adjustments).alarms
        return await runner.engine.losses(under: adjusted.ruleSet)
    }

    /// Gives the safe state to the running relays that the next configuration lacks. Returns those that have not
    /// confirmed it in time.
    func releaseRelays(missingIn next: GatewayConfiguration) async -> [String] {
        let relays = next.relays
        guard context.configuration.needsRules, relays != context.configuration.relays else { return [] }
        await runner.handle(.nextRelays(relays))
        let end = context.clock.now.advanced(by: RuleEngine.releaseTime)
        while await !runner.engine.unreleasedRelays.isEmpty, context.clock.now < end {
            do { try await context.clock.sleep(for: .milliseconds(50)) } catch { break }
        }
        return await runner.engine.unreleasedRelays
    }

    /// Applies the present configuration. Returns the notifiers whose tasks must stop, and those whose tasks must then
    /// start.
    func reconfigure() -> (stopped: [String], started: [Notifier]) {
        let configuration = context.configuration
        inbox.isOpen.store(configuration.needsRuleInputs, ordering: .relaxed)
        let old = notifiers
        var changed: [Notifier] = []
        let new = configuration.monitoring.notifiers.map { settings in
            let known = old.first { $0.configuration.name == settings.name }
            if let known, known.configuration == settings { return known }
            known?.configuration = settings
            changed.append(known ?? Notifier(settings, site.surroundings, outbox: runner))
            return changed[changed.count - 1]
        }
        let removed = old.filter { notifier in !new.contains { $0 === notifier } }
        state.withLock { state in
            state.notifiers = new
            state.lostEarlier += removed.reduce(0) { $0 + $1.lost }
        }
        let restarted = changed.filter { notifier in old.contains { $0 === notifier } }
        return ((removed + restarted).map(\.configuration.name), changed)
    }
}
