import Logging
import TOMLConfiguration
import GatewaySetup
import GatewayLog
import ConnectorKit
import Devices
import Duties
import Environment
import GatewayCore
import Model
import RingLog
import Supervision

/// Passes the values of one local driver to their devices, and the readings to the core.
struct LocalFeed: LocalPort {
    /// The id of its `[[device]]` element.
    let pattern: String
    let devices: DeviceService
    let child: ChildContext

    private var context: GatewayContext { devices.context }
    var clock: any Environment.Clock { context.clock }

    func heartbeat() { child.heartbeat() }

    func reached(_ hasReached: Bool) { devices.duties.record(hasReached, for: duty) }

    func report(isOn: Bool) { devices.commandHub.report(isOn: isOn, of: pattern) }

    func waitForQuestion(until end: MonotonicInstant) async throws -> Bool {
        let questions = context.directory.questions(to: pattern)
        let timer = clock.schedule(at: end) { questions.offer(false) }
        defer { timer.cancel() }
        return try await questions.next(upTo: 1)?.first ?? false
    }

    private var duty: Duty? {
        let configuration = context.configuration
        return configuration.site == nil
            ? nil : configuration.device(configuredAs: pattern).flatMap(configuration.duty(of:))
    }

    /// Runs the driver. In a site, one that polls a server or is a shared program runs on one gateway at a time.
    func run(_ driver: any LocalDriver) async throws {
        guard context.configuration.device(configuredAs: pattern)?.source.reach.isDuty == true else {
            return try await driver.run(self)
        }
        try await devices.duties.perform({ duty }) {
            heartbeat()
            let device = DeviceID(validating: pattern).flatMap { context.directory[$0] }?.device
            await device?.activeOnPeer(now: clock.now)
            await device?.leaveToPeer(topic: nil, at: clock.timestamp.uptime)
        } _: {
            try await driver.run(self)
        }
    }

    func log(_ line: String) {
        context.log.line(.info, source: "driver \(pattern)", burst: 20, "device \(pattern): \(line)")
    }

    func deliver(_ decoded: Decoded, raw: Message, from sender: Sender?, waitsForDisk: Bool) async -> Rejection? {
        // A reload may change rules and limits while the driver runs.
        guard let configured = context.configuration.device(configuredAs: pattern) else {
            return Rejection(.unknownTopic, "the device was removed from the configuration")
        }
        let isKnown = configured.deviceID(named: sender?.name).flatMap { context.directory[$0] } != nil
        if decoded == Decoded(), !isKnown || raw.payload.isEmpty { return nil }
        let timestamp = clock.timestamp
        var decoded = decoded
        if !configured.isPattern { decoded.origin = sender?.identity }
        // The driver's thread may block, so other work must not be scheduled on it.
        return await withTaskExecutorPreference(globalConcurrentExecutor) { [decoded] in
            do throws(Rejection) {
                // Input without any value must not create a device. A file shows that its sensor exists.
                if let rejection = decoded.rejections.first, decoded.measurements.isEmpty, !isKnown,
                    sender == nil || configured.source.name != "file"
                {
                    throw rejection
                }
                if decoded.measurements.isEmpty, !isKnown, sender == nil { return nil }
                let entry = try devices.device(named: sender?.name, identity: sender?.identity, of: configured)
                context.directory.setFailure(nil, of: pattern)
                let message = RoutedMessage(
                    message: raw, decoder: decoded, timestamp: timestamp, rules: configured.rules)
                return await store(message, of: entry, waitsForDisk: waitsForDisk)
            } catch {
                if error.reason == .readFailed { context.directory.setFailure(error, of: pattern) }
                await countUnrouted(error, raw)
                return error
            }
        }
    }

    func refused(_ rejection: Rejection) async {
        await countUnrouted(rejection, Message(topic: "", payload: []))
    }

    private func countUnrouted(_ rejection: Rejection, _ raw: Message) async {
        context.log.rejection(of: Ledger.unrouted, Rejection(rejection.reason, "\(pattern): \(rejection.detail)"))
        context.directory.noteUnrouted(raw, rejection, clock: clock)
        var tally = Tally<Rejection.Reason>()
        tally.add(1, rejection.reason)
        await devices.countUnrouted(tally)
    }

    private func store(_ message: RoutedMessage, of entry: DeviceDirectory.Entry, waitsForDisk: Bool) async
        -> Rejection?
    {
        let outcome = await entry.device.process([message], now: clock.now) { device in
            let configuration = context.configuration
            let isOfSite = configuration.device(configuredAs: pattern).map(configuration.isOfSite) == true
            return await context.core.read { StoredDevice(device, in: $0, includingCopies: isOfSite) }.noting {
                ConfiguredUsers(context.live.adjusted, catalogue: context.catalogue)
            }
        }
        context.log.device(entry.device.id, outcome)
        let lost = StreamCounts(lostIn: outcome.counts)
        let submission = Submission(
            entries: [Entry](message: outcome.readings),
            counts: lost.received > 0 ? [(entry.device.id, lost)] : [], window: entry.window)
        async let _ = sendHeartbeats()
        if waitsForDisk, !outcome.readings.isEmpty {
            await context.core.commit(submission)
        } else {
            await context.core.submit(submission)
        }
        return outcome.counts.rejected.total == outcome.counts.received ? outcome.rejection : nil
    }

    /// A driver that waits for a full ring or a slow disk does not hang, and a restart would not help it.
    private func sendHeartbeats() async {
        while (try? await clock.sleep(for: .seconds(1))) != nil { heartbeat() }
    }
}
