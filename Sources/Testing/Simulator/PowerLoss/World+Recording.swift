import DiskSimulator
import GatewayCore
import LogFormat
import Model
import RingLog

/// Records the operations of a gateway's disk, and what the gateway reports as durable.
struct Recording {
    let recorder: DiskRecorder
    private var promise = DurableState()
    /// The small records in the latest write plan; `nil` if the plan did not contain all of them.
    private var cut: [StateKey: [UInt8]]?
    /// Marks of acknowledged messages, the newest last.
    private var marks: [DeliveryMark] = []

    /// The ring keeps many more marks, but a broker can only send the newest messages again.
    private static let marksKept = 16

    init(of disk: SimulatedDisk, options: RingOptions) {
        recorder = DiskRecorder(size: disk.size, options: options)
        disk.record(to: recorder)
    }

    /// Call this when a process has opened the ring: everything that it found is durable.
    mutating func start(_ ring: RingLog) {
        cut = nil
        promise.states = Self.values(of: ring).mapValues { [$0] }
        note(ring)
    }

    /// Call this when a write plan has been made and nothing of it is written. After a crash each record may have its
    /// old or its new value, and readings that the plan evicts may be missing.
    mutating func recordPlan(_ ring: RingLog) {
        let values = Self.values(of: ring)
        var possible = promise.states
        for key in Set(possible.keys).union(values.keys).sorted() {
            let value = values[key] ?? []
            guard possible[key, default: [[]]].contains(value) == false else { continue }
            possible[key, default: [[]]].append(value)
        }
        // The step that made the plan may have changed these again.
        for (key, value) in ring.plannedStates where !possible[key, default: [[]]].contains(value) {
            possible[key, default: [[]]].append(value)
        }
        promise.states = possible
        cut = ring.hasUnplannedRecords ? nil : values
        note(ring)
    }

    /// Call this when the write plan is durable.
    mutating func commit(_ ring: RingLog) {
        if let cut { promise.states = cut.mapValues { [$0] } }
        cut = nil
        note(ring)
    }

    /// Call this when messages are acknowledged.
    mutating func answer(_ marks: [DeliveryMark], _ ring: RingLog) {
        self.marks = (self.marks + marks).suffix(Self.marksKept)
        note(ring)
    }

    /// Call this when a broker has lost a session: it cannot deliver those messages again.
    mutating func forget(session: String, _ ring: RingLog) {
        marks.removeAll { $0.session == session }
        note(ring)
    }

    private mutating func note(_ ring: RingLog) {
        var now = DurableState(of: ring)
        now.states = promise.states
        now.marks = marks
        promise = now
        recorder.note(.durable(now))
    }

    private static func values(of ring: RingLog) -> [StateKey: [UInt8]] {
        Dictionary(uniqueKeysWithValues: ring.states.map { ($0.key, $0.value) })
    }
}

extension World {
    func recordCut(_ gateway: SimulatedGateway) {
        guard gateway.recording != nil, let ring = gateway.process?.core.ring else { return }
        gateway.recording?.recordPlan(ring)
    }

    func recordCommit(_ gateway: SimulatedGateway) {
        guard gateway.recording != nil, let ring = gateway.process?.core.ring else { return }
        gateway.recording?.commit(ring)
    }

    func recordSessionLoss(_ gateway: SimulatedGateway, at broker: String) {
        guard gateway.recording != nil, let core = gateway.core else { return }
        gateway.recording?.forget(session: core.mark(broker: broker, message: 0, hash: 0).session, core.ring)
    }

    func recordAnswer(_ gateway: SimulatedGateway, to broker: String, _ messages: [ModelBroker.Delivery]) {
        guard gateway.recording != nil, let core = gateway.core else { return }
        // A full ring that refuses a message stores nothing of it, so a redelivery cannot become a duplicate.
        let stored = messages.filter { delivery in
            ringOptions.retention != .rejectNew
                || delivery.message.values.allSatisfy { reference.keyOfValue[$0.1] != nil }
        }
        let marks = stored.map { core.mark(broker: broker, message: $0.packetID, hash: $0.message.hash) }
        gateway.recording?.answer(marks, core.ring)
    }
}
