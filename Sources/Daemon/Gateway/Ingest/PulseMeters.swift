import Devices
import Drivers
import Environment
import GatewayCore
import KeyValue
import Model
import RingLog
import SavedFiles
import Supervision
import Synchronization
import TOMLConfiguration

/// The shell of ``PulseTable``. It stands between the drivers of pulse meters and the intake.
///
/// After an edit of a meter, its driver keeps counting, but its samples wait until the table is saved and
/// ``CalibrationWatch`` has recorded the edit. Otherwise a crash could apply the edit twice, and an alarm could take it
/// for a leak.
final class PulseMeters: Sendable {
    private struct State {
        var table = PulseTable()
        var lastSamples: [DeviceID: Sample] = [:]
        /// The first and the last waiting sample of each edited meter. The last includes the pulses in between.
        var waiting: [DeviceID: [Sample]] = [:]
        /// The edition of the configuration that the table has; `nil` while a reload changes a meter.
        var edition: Int?
    }

    private static let space = KeySpace("pulses")
    private static let key: String = "meters"
    /// A hung card must not keep the totals from alarms and uploads.
    private static let saveLimit: Duration = .seconds(5)

    /// It is sent when the table has a new configuration.
    let changes = ChangeSignal()
    private let state: Mutex<State> = Mutex(State())
    private let context: GatewayContext
    private let mailboxes: DriverMailboxes
    private let store: SavedStore
    private let files: DataDirectory

    init(context: GatewayContext, mailboxes: DriverMailboxes, store: SavedStore, files: DataDirectory) {
        self.context = context
        self.mailboxes = mailboxes
        self.store = store
        self.files = files
    }

    /// Call it after the newest readings are restored, and before any driver runs.
    func restore() async {
        let table = PulseTable(
            saved: store.get(Self.key, in: Self.space) ?? [], stored: await context.core.read { $0.latest.all })
        state.withLock { $0.table = table }
        await save()
    }

    /// Returns the port for the driver of a meter.
    func port(for device: DeviceID, before next: DriverPort) -> DriverPort {
        var port = DriverPort(
            clock: next.clock, emit: { self.receive($0, from: device) }, confirm: next.confirm,
            heartbeat: next.heartbeat)
        port.countedPulses = state.withLock { $0.table.pulses(of: device) }
        return port
    }

    private func receive(_ samples: [Sample], from device: DeviceID) {
        guard let last = samples.last else { return }
        state.withLock { state in
            state.table.note(last, of: device)
            state.lastSamples[device] = last
            guard let earlier = state.waiting[device] else { return mailboxes.offer(samples, from: device) }
            state.waiting[device] = earlier.prefix(1) + [last]
        }
    }

    /// Call it before a device adopts new rules. It returns when the old rules have converted their last sample.
    func prepare(for new: DeviceConfiguration) async {
        guard let meter = new.pulseMeter else { return }
        let isEdited = state.withLock { state in
            guard state.table.isEdited(meter) else { return false }
            state.edition = nil
            // The installer sees the new total without waiting for a pulse.
            let repeated = state.lastSamples[meter.device].map { last in
                var sample = Sample(metric: last.metric, value: last.value, timestamp: context.clock.timestamp)
                sample.traits = last.traits
                return sample
            }
            state.waiting[meter.device] = [repeated].compactMap(\.self)
            return true
        }
        if isEdited { await mailboxes.close(meter.device) }
    }

    /// Saves the pulses with the present configuration. Call it also at a stop, as a `deadband` keeps the last pulses
    /// out of the ring.
    func save() async {
        let meters = context.configuration.devices.compactMap(\.pulseMeter)
        let devices = meters.map(\.device)
        let stored = await context.core.read { core in
            func time(_ stored: StoredReading) -> UnixTime { core.ring.clock.time(of: stored.reading.timestamp).time }
            return core.latest.all.filter { devices.contains($0.reading.series.device) }.sorted { time($0) < time($1) }
        }
        state.withLock { state in
            let edited = state.table.configure(meters, stored: stored, at: context.clock.timestamp)
            for device in edited where state.waiting[device] == nil { state.waiting[device] = [] }
            state.waiting = state.waiting.filter { devices.contains($0.key) }
            state.lastSamples = state.lastSamples.filter { devices.contains($0.key) }
            state.edition = context.live.edition
            if !state.table.isEmpty { store.put(state.table.encoded, for: Self.key, in: Self.space) }
        }
        changes.send()
    }

    /// Passes on the waiting samples.
    ///
    /// - Parameter edition: The edition of the configuration whose edits are recorded.
    func release(edition: Int) async {
        guard state.withLock({ $0.edition == edition && !$0.waiting.isEmpty }) else { return }
        await context.clock.wait(atMost: Self.saveLimit) { [store, files] in
            // The data directory reports a failure, and tries again.
            _ = await Task(executorPreference: files.thread) { try store.commit([]) }.result
        }
        state.withLock { state in
            guard state.edition == edition else { return }
            for (device, samples) in exchange(&state.waiting, with: [:]) { mailboxes.offer(samples, from: device) }
        }
    }
}

extension DeviceConfiguration {
    /// It is `nil` unless the device counts the pulses of a GPIO line.
    var pulseMeter: PulseMeter? {
        guard let gpio, gpio.countsPulses, let device = DeviceID(validating: id) else { return nil }
        return PulseMeter(device: device, line: gpio.lineIdentity, rules: rules)
    }
}
