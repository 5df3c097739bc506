import GatewaySetup
import KeyValue
import Logging
import GatewayLog
import GatewayCore
import Devices
import Environment
import Model
import SavedFiles
import Supervision

/// Follows what happens to devices between their messages: silence, the ends of their values, and names that several
/// senders use.
struct DeviceWatch: Sendable {
    /// Each look visits all devices.
    private static let pause = Duration.seconds(1)
    /// The names of senders need the time, to tell a replacement from a namesake.
    private static let senderInterval = Duration.seconds(5)

    let context: GatewayContext
    let senders: SenderNames
    /// Those that the core does not have yet.
    let valueEnds: Mailbox<ValueEnd>
    let store: SavedStore

    private var clock: any Environment.Clock { context.clock }

    func run() async throws {
        async let _ = watchSilence()
        async let _ = watchSenders()
        async let _ = exchangeEnds()
        while let ends = try await valueEnds.next(upTo: .max) {
            await record(ends)
            try await clock.sleep(for: Self.pause)
        }
    }

    private func record(_ ends: [ValueEnd]) async {
        await context.core.handle(.valuesEnded(ends))
        SavedValueEnds(store: store).update(from: await context.core.read { $0 })
    }

    private func watchSilence() async {
        let changes = Changes(of: [context.directory.changes], pause: Self.pause, clock: clock)
        while await changes.next(until: context.directory.nextSilenceCheck) { await reportSilentDevices() }
    }

    private func reportSilentDevices() async {
        for device in context.directory.dueForSilenceCheck(now: clock.now) {
            let (notice, next) = await device.checkSilence(now: clock.now)
            context.directory.setSilenceCheck(of: device.id, at: next)
            guard let notice else { continue }
            context.log.line(.warning, source: "device \(device.id) silence", "device \(device.id): \(notice)")
        }
    }

    private func watchSenders() async {
        let series = context.core.newSeries
        let changes = Changes(of: [series, context.directory.changes], pause: Self.pause, clock: clock)
        var learned: Int?
        while await changes.next(every: Self.senderInterval) {
            let began = clock.now
            if learned != series.revision {
                learned = series.revision
                senders.learn(
                    from: await context.core.read { ($0.latest.all + $0.copiedLatest.all).map(\.reading.series.device) }
                )
            }
            updateSenders()
            try? await clock.sleep(until: context.nextScan(after: began))
        }
    }

    private func updateSenders() {
        let (ambiguous, saved) = senders.advance(to: clock.now)
        for name in ambiguous {
            context.log.line(
                .warning, source: "senders", burst: 20,
                "several senders are called \(name): from now on each is a device \(name)@IDENTITY; covey devices lists them"
            )
        }
        if let saved { store.apply([.put(.identity, key: "senders", value: saved)]) }
    }

    private func exchangeEnds() async {
        let changes = Changes(of: [context.core.gossipChanges], pause: Self.pause, clock: clock)
        var exchange = EndExchange(saved: SavedValueEnds(store: store).all)
        while await changes.next() {
            let due = exchange.takeSaved(at: clock.timestamp)
            if !due.isEmpty { await context.core.handle(.valuesEnded(due)) }
            let new = exchange.news(among: await context.core.read { $0.endsOfPeers.map(\.end) })
            for end in new { await context.directory[end.device]?.device.endedOnPeer(end) }
            // The gateway that has got one of the site's ends forgets it when it restarts.
            let ofSite = new.filter { context.names.isOfSite($0.device) }
            if !ofSite.isEmpty { await record(ofSite) }
        }
    }
}
