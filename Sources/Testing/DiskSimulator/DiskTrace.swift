package import LogFormat
package import Model
package import RingLog
import Synchronization

/// All operations of a gateway's disk, in order, and what the gateway had reported as durable at each point.
package struct DiskTrace: Sendable {
    package enum Step: Sendable {
        case write(position: Int, bytes: [UInt8])
        /// A sync has returned: everything written before is durable.
        case sync
        /// A start from here on must find this.
        case durable(DurableState)
    }

    /// Size of the disk in bytes. It contains only zeros at first.
    package let size: Int
    package let options: RingOptions
    package private(set) var steps: [Step] = []

    package init(size: Int, options: RingOptions) {
        self.size = size
        self.options = options
    }

    package mutating func append(_ step: Step) { steps.append(step) }

    package var writes: Int { steps.count { if case .write = $0 { true } else { false } } }
    package var syncs: Int { steps.count { if case .sync = $0 { true } else { false } } }
}

/// What a gateway has reported as durable at one moment. A start after a power cut must find it.
package struct DurableState: Sendable {
    package struct Log: Sendable {
        package let log: LogID
        package let isOwn: Bool
        /// Readings that are durable and not reported as lost.
        package let held: [Range<Offset>]
        /// One past the last assigned offset.
        package let end: Offset

        package init(log: LogID, isOwn: Bool, held: [Range<Offset>], end: Offset) {
            self.log = log
            self.isOwn = isOwn
            self.held = held
            self.end = end
        }
    }

    package var logs: [Log] = []
    /// Values that each small record may have: the durable one and newer ones.
    /// An empty value means that the record may be missing.
    package var states: [StateKey: [[UInt8]]] = [:] {
        didSet { kept = states.keys.filter { states[$0]?.contains([]) == false }.sorted() }
    }
    /// Records that must not be missing.
    package private(set) var kept: [StateKey] = []
    /// `false` if the small records were not recorded.
    package var isAboutRecords = true
    /// Recently acknowledged messages, which must be recognized when they are redelivered.
    package var marks: [DeliveryMark] = []
    /// `true` if the ring was so nearly full that a start may find it full. Two segments are its reserve, and a start
    /// may have to give up the two that were being written.
    package private(set) var mayBeFull = false

    package init() {}

    /// The logs of `ring`, own ones and copies; without small records and marks.
    package init(of ring: RingLog) {
        mayBeFull = ring.statistics.freeSegments <= 4
        for log in ring.logs {
            let end = log.log == ring.currentLog ? max(log.end, ring.nextOffset) : log.end
            logs.append(Log(log: log.log, isOwn: true, held: ring.ranges(of: log.log), end: end))
        }
        for copy in ring.copies {
            logs.append(Log(log: copy.log, isOwn: false, held: copy.ranges, end: copy.end))
        }
    }
}

/// Every reading that was ever assigned an offset, by log and offset. An image must not contain others.
package struct AssignedReadings: Sendable {
    private var logs: [LogID: [Reading?]] = [:]

    package init() {}

    package mutating func note(_ log: LogID, _ readings: [Reading?]) { logs[log] = readings }

    package func reading(_ log: LogID, _ offset: Offset) -> Reading? {
        guard let known = logs[log], offset.rawValue < UInt64(known.count) else { return nil }
        return known[Int(offset.rawValue)]
    }
}

/// Records the operations of a disk. Thread-safe.
package final class DiskRecorder: Sendable {
    private let state: Mutex<DiskTrace>

    package init(size: Int, options: RingOptions) { state = Mutex(DiskTrace(size: size, options: options)) }

    package func note(_ step: DiskTrace.Step) { state.withLock { $0.append(step) } }

    package var trace: DiskTrace { state.withLock { $0 } }
}
