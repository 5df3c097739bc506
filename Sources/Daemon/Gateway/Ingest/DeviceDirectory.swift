import Supervision
import ConnectorKit
import Devices
import Environment
import GatewayCore
import GatewaySetup
import Model
import Synchronization
import TOMLConfiguration

/// All devices of this gateway, configured and discovered ones. The broker feeds, the intake and the HTTP API share
/// it.
final class DeviceDirectory: DeviceElements {
    struct Entry: Sendable {
        let device: Device
        /// Its name in the configuration.
        let driver: String
        /// How long its readings may wait for a commit.
        let window: Duration
        /// The id of its element in the configuration, perhaps with `{device}`.
        let pattern: String
    }

    private struct Slot {
        var entry: Entry
        /// The next check for silence; `nil` for none.
        var silenceCheck: MonotonicInstant?
    }

    /// Sent when a device is added, configured anew, or removed.
    let changes = ChangeSignal()
    private let slots = Mutex<[DeviceID: Slot]>([:])
    private let budget = SeriesBudget()
    private let patternFailures = Mutex<[String: Rejection]>([:])
    private let unrouted = Mutex(RecentMessages())
    private let questions: Mutex<[String: Mailbox<Bool>]> = Mutex([:])
    private let online: Mutex<Set<DeviceID>> = Mutex([])
    /// Shared by all devices.
    let pressure = RingPressure()

    let crashGuard: any CrashGuard
    let retainedMemory: any RetainedMemory
    let probes: SharedProbes
    let layouts: any LayoutMemory
    let report: @Sendable ([SourceReport]) -> Void

    /// - Parameter report: Gets those of all devices, and must not block.
    init(
        crashGuard: any CrashGuard, retainedMemory: any RetainedMemory, probes: SharedProbes, layouts: any LayoutMemory,
        report: @escaping @Sendable ([SourceReport]) -> Void
    ) {
        self.retainedMemory = retainedMemory
        self.probes = probes
        self.layouts = layouts
        self.crashGuard = crashGuard
        self.report = report
    }

    subscript(id: DeviceID) -> Entry? { slots.withLock { $0[id]?.entry } }

    var count: Int { slots.withLock(\.count) }

    /// All devices, sorted by name.
    var all: [(id: DeviceID, entry: Entry)] {
        let present = slots.withLock(\.self)
        // Names are much cheaper to sort than entries.
        return present.keys.sorted().compactMap { id in present[id].map { (id, $0.entry) } }
    }

    var elements: [(id: DeviceID, pattern: String)] { all.map { ($0.id, $0.entry.pattern) } }

    func element(of device: DeviceID) -> String? { self[device]?.pattern }

    /// Returns the device with this name, and makes it if there is none. The caller has added the name to the roster
    /// before.
    func findOrMake(_ id: DeviceID, _ configured: DeviceConfiguration, now: MonotonicInstant) -> (
        entry: Entry, isNew: Bool
    ) {
        if let entry = self[id] { return (entry, false) }
        defer { changes.send() }
        return slots.withLock { slots in
            if let slot = slots[id] { return (slot.entry, false) }
            let device = Device(
                id: id, policy: configured.policy, series: budget, pressure: pressure, createdAt: now,
                crashGuard: crashGuard, retainedMemory: retainedMemory, probeMemory: probes, layouts: layouts,
                report: report)
            let entry = Entry(device, configured)
            slots[id] = Slot(entry: entry, silenceCheck: now)
            return (entry, true)
        }
    }

    /// Replaces the configuration of the device with this name, and makes the device if there is none. Its series and
    /// counts stay.
    @discardableResult
    func place(_ id: DeviceID, _ configured: DeviceConfiguration, now: MonotonicInstant) -> Entry {
        defer { changes.send() }
        return slots.withLock { slots in
            let device =
                slots[id]?.entry.device
                ?? Device(
                    id: id, policy: configured.policy, series: budget, pressure: pressure, createdAt: now,
                    crashGuard: crashGuard, retainedMemory: retainedMemory, probeMemory: probes, layouts: layouts,
                    report: report)
            let entry = Entry(device, configured)
            slots[id] = Slot(entry: entry, silenceCheck: now)
            return entry
        }
    }

    func remove(_ id: DeviceID) {
        slots.withLock { $0[id] = nil }
        setOnline(false, id)
        changes.send()
    }

    /// Records why the driver of an element with `{device}` finds no device.
    func setFailure(_ failure: Rejection?, of pattern: String) {
        patternFailures.withLock { $0[pattern] = failure }
    }

    var failures: [(device: DeviceID, fault: Rejection)] {
        patternFailures.withLock(\.self).sorted { $0.key < $1.key }.compactMap { pattern, fault in
            DeviceID(validating: pattern).map { ($0, fault) }
        }
    }

    /// Wakes the driver of an element: with `true` when a rule asks for its values, and with `false` for its timer.
    func questions(to pattern: String) -> Mailbox<Bool> {
        questions.withLock { all in
            let mailbox = all[pattern] ?? Mailbox(capacity: 1, overflow: .dropOldest)
            all[pattern] = mailbox
            return mailbox
        }
    }

    // MARK: Wills

    /// Records what the topic of a device's will says. The device may have sent no value yet.
    func setOnline(_ isOnline: Bool, _ id: DeviceID) {
        online.withLock { online in
            if !isOnline {
                online.remove(id)
            } else if online.count < 2 * Limits.devices || self[id] != nil {
                online.insert(id)
            }
        }
    }

    func isOnline(_ id: DeviceID) -> Bool { online.withLock { $0.contains(id) } }

    // MARK: Messages without a device

    func noteUnrouted(_ message: Message, _ rejection: Rejection, clock: any Environment.Clock) {
        var counts = DeviceCounts()
        counts.rejected.add(1, rejection.reason)
        unrouted.withLock {
            $0.add(message, at: clock.timestamp.wall, counts: counts, rejections: [rejection], now: clock.now)
        }
    }

    func watchUnrouted(now: MonotonicInstant) -> [RecentMessages.Entry] {
        unrouted.withLock { $0.watch(now: now) }
    }

    // MARK: Silence

    var nextSilenceCheck: MonotonicInstant? { slots.withLock { $0.values.lazy.compactMap(\.silenceCheck).min() } }

    /// Devices whose check for silence is due.
    func dueForSilenceCheck(now: MonotonicInstant) -> [Device] {
        slots.withLock { slots in
            slots.values.filter { slot in slot.silenceCheck.map { $0 <= now } ?? false }.map(\.entry.device)
        }
    }

    /// - Parameter next: `nil` for no further check.
    func setSilenceCheck(of id: DeviceID, at next: MonotonicInstant?) {
        slots.withLock { $0[id]?.silenceCheck = next }
    }
}

extension DeviceDirectory.Entry {
    fileprivate init(_ device: Device, _ configured: DeviceConfiguration) {
        self.init(
            device: device, driver: configured.source.name, window: configured.commitWindow,
            pattern: configured.id)
    }
}
