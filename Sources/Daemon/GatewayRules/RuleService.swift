package import BrokerIngest
import Drivers
import Environment
package import GatewayControl
import GatewayCore
package import GatewayLog
package import GatewayRuntime
import GatewaySetup
package import GatewayStatus
import LogFormat
import Logging
package import Model
import RingLog
import Rules
import SharedFeeds
package import Supervision
import TOMLConfiguration

/// The shell of ``AlarmMachine`` and ``DerivationMachine``. It gets readings after their commit, from a mailbox that
/// drops the oldest, so it cannot delay ingest.
package actor RuleService {
    /// Readings of one step, and the changes that wait until they are stored.
    private struct Record: Sendable {
        let readings: [Reading]
        let changes: [AlarmChange]
        let deadline: MonotonicInstant
        let stored = Mailbox<Void>(capacity: 1, overflow: .dropNewest)
    }

    package static let inboxCapacity = 8192
    /// A disk that hangs must not keep an alarm from people.
    private static let diskWait = Duration.seconds(5)

    package nonisolated let notifiers: [Notifier]
    /// `nil` without rules.
    package nonisolated let inbox: Mailbox<Reading>?
    private let toStore = Mailbox<Record>(capacity: 256, overflow: .dropOldest)
    private let toAnnounce = Mailbox<Record>(capacity: 256, overflow: .dropOldest)
    private let context: GatewayContext
    private let live: LiveConfiguration
    private let links: IngestLinks
    private let control: ControlService
    private let log: LimitedLog
    private var alarms = AlarmMachine([], now: .zero)
    private var derivation = DerivationMachine([], now: .zero)
    private var seenCopies: Set<ReadingPosition> = []
    private var peerAlarms: Set<String> = []
    /// Brokers that a peer has read too since the start.
    private var sharedBrokers: Set<String> = []

    package init(
        inbox: Mailbox<Reading>?, _ context: GatewayContext, live: LiveConfiguration, links: IngestLinks,
        control: ControlService,
        log: LimitedLog
    ) {
        self.inbox = inbox
        self.context = context
        self.live = live
        self.links = links
        self.control = control
        self.log = log
        notifiers = context.configuration.monitoring.notifiers.map { Notifier($0, context) }
    }

    package var document: MonitoringDocument {
        let overLimit =
            alarms.isOverLimit
            ? [Condition(.alarmLimit, "", "alarms match more than \(AlarmMachine.limit) series, and ignore the others")]
            : []
        return MonitoringDocument(
            conditions: notifiers.compactMap(\.problem) + overLimit, skippedReadings: inbox?.counts.dropped ?? 0,
            lostNotifications: notifiers.reduce(toAnnounce.counts.dropped) { $0 + $1.lost })
    }

    /// Continues from the last readings, and ends alarms whose rules are gone. Call it before ``run(_:)``.
    package func restore() async {
        let (latest, clock) = await context.gateway.read { ($0.latest.all.map(\.reading), $0.ring.clock) }
        let active = latest.filter { $0.series.device == .alarms && $0.value == .flag(true) }.map(\.series.metric)
        let (rules, now) = (context.configuration.monitoring, context.clock.stamp)
        alarms = AlarmMachine(rules.alarms, active: Set(active), now: now.sinceBoot)
        derivation = DerivationMachine(rules.derived, now: now.sinceBoot)
        for reading in latest
        where inbox != nil && (reading.series.device == .derived || context.directory[reading.series.device] != nil) {
            observe(reading, .recalled, at: now.sinceBoot(at: clock.time(of: reading.stamp).time), now)
        }
        let ended = alarms.unclaimed.map {
            Entry([Reading(series: Series(device: .alarms, metric: $0), stamp: now, value: .flag(false))])
        }
        guard !ended.isEmpty else { return }
        Task { await context.gateway.submit(Submission(entries: ended, counts: [], window: .zero)) }
    }

    package func run(_ child: ChildContext) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.evaluate() }
            group.addTask { try await self.store() }
            group.addTask { try await self.announce() }
            while true {
                child.heartbeat()
                await observePeers()
                let now = context.clock.stamp
                alarms.tick(now: now.sinceBoot)
                record(
                    derivation.tick(now: now.sinceBoot).map {
                        Reading(series: $0.series, stamp: now, value: .number($0.value))
                    })
                try await context.clock.sleep(for: .seconds(1))
            }
        }
    }

    private func evaluate() async throws {
        while let readings = try await inbox?.next(upTo: 256) {
            let now = context.clock.stamp
            for reading in readings where reading.quality != .bad && !reading.series.isDownsampled {
                observe(reading, .own, at: reading.stamp.sinceBoot, now)
            }
            record([])
            await Task.yield()
        }
    }

    private func observe(_ reading: Reading, _ origin: Observation.Origin, at time: Duration, _ now: Stamp) {
        let observation = Observation(reading.series, reading.value, at: time, origin: origin)
        // Each gateway may have its own derived series of one name.
        if origin != .peer || reading.series.device != .derived {
            alarms.observe(observation, now: now.sinceBoot) { [peerAlarms] in
                peerAlarms.contains($0) && isShared(reading.series.device)
            }
        }
        derivation.observe(observation)
    }

    /// `false` if this gateway has a `door` of its own, which is not a peer's `door`.
    private func isShared(_ device: DeviceID) -> Bool {
        guard let entry = context.directory[device] else { return true }
        guard let source = live.current.device(configuredAs: entry.pattern)?.mqtt else { return false }
        return sharedBrokers.contains(source.broker)
    }

    private func observePeers() async {
        for (name, reader) in links.readers where await !reader.status.readingPeers.isEmpty {
            sharedBrokers.insert(name)
        }
        let (own, copies, clock, active) = await context.gateway.read {
            ($0.latest, $0.copiedLatest, $0.ring.clock, $0.peerAlarms)
        }
        peerAlarms = Set(active.map(\.reading.series.metric))
        let (all, now) = (copies.all, context.clock.stamp)
        let seen = exchange(&seenCopies, with: Set(all.map(ReadingPosition.init)))
        for stored in all where !seen.contains(ReadingPosition(stored)) {
            let (series, time) = (stored.reading.series, clock.time(of: stored.reading.stamp).time)
            guard isShared(series.device),
                own.reading(of: series).map({ clock.time(of: $0.reading.stamp).time < time }) ?? true
            else { continue }
            observe(stored.reading, .peer, at: now.sinceBoot(at: time), now)
        }
    }

    private func record(_ derived: [Reading]) {
        let (changes, stamp) = (exchange(&alarms.changes, with: []), context.clock.stamp)
        guard !changes.isEmpty || !derived.isEmpty else { return }
        let states = changes.filter { $0.cause != .restart }.map {
            Reading(series: Series(device: .alarms, metric: $0.metric), stamp: stamp, value: .flag($0.isActive))
        }
        let record = Record(
            readings: states + derived, changes: changes, deadline: context.clock.now.advanced(by: Self.diskWait))
        toStore.offer(record)
        if !changes.isEmpty { toAnnounce.offer(record) }
    }

    private func store() async throws {
        while let records = try await toStore.next(upTo: 16) {
            let entries = records.flatMap(\.readings).map { Entry([$0]) }
            if records.allSatisfy(\.changes.isEmpty) {
                await context.gateway.submit(
                    Submission(entries: entries, counts: [], window: context.configuration.storage.commitWindow))
            } else {
                await context.gateway.commit { _ in Submission(entries: entries, counts: [], window: .zero) }
            }
            for record in records { record.stored.close() }
        }
    }

    private func announce() async throws {
        while let record = try await toAnnounce.next(upTo: 1)?.first {
            await withTaskGroup(of: Void.self) { [clock = context.clock] group in
                group.addTask { _ = try? await record.stored.next(upTo: 1) }
                group.addTask { try? await clock.sleep(until: record.deadline) }
                await group.next()
                group.cancelAll()
            }
            for change in record.changes where change.cause != .handover { act(on: change) }
        }
    }

    private func act(on change: AlarmChange) {
        let gateway = context.configuration.gateway.name
        log.line(change.isActive ? .warning : .notice, source: "alarm \(change.rule.name)", burst: 20, change.text)
        for notifier in notifiers where change.rule.notify.contains(notifier.configuration.name) {
            notifier.queue.offer([
                "gateway": gateway, "alarm": change.rule.name, "series": change.series,
                "state": change.isActive ? "active" : "cleared",
                "time": context.clock.stamp.wall.iso8601, "text": "\(gateway): \(change.text)",
            ])
        }
        guard !change.command.isEmpty else { return }
        control.command(change.command) { [log] outcome in
            log.line(.notice, source: "alarm \(change.rule.name)", burst: 20, "alarm \(change.rule.name): \(outcome)")
        }
    }
}

/// Identifies a reading among all logs.
package struct ReadingPosition: Hashable {
    private let log: LogID
    private let offset: Offset

    package init(_ stored: StoredReading) { (log, offset) = (stored.log, stored.offset) }
}

extension Stamp {
    fileprivate var sinceBoot: Duration { .microseconds(uptime.rawValue) }

    /// Never in the future, whatever another gateway's clock says.
    fileprivate func sinceBoot(at time: Milliseconds) -> Duration {
        sinceBoot - .milliseconds(max(0, wall.rawValue &- time.rawValue))
    }
}
