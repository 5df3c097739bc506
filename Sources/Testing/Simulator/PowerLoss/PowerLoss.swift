package import DiskSimulator
package import Environment
package import RingLog
import Synchronization

/// Records the disk operations of whole sites, and then starts on images of power cuts at every moment of them.
package struct PowerLoss {
    /// Opens a ring as the daemon does at its start.
    package typealias Opener =
        @Sendable (SimulatedDisk, RingOptions, inout SeededRandom) throws(RingError) -> (
            RingLog, RecoveryReport
        )

    /// Counts and failures of many images.
    package struct Tally: Sendable {
        package internal(set) var traces = 0
        package internal(set) var writes = 0
        package internal(set) var syncs = 0
        /// Number of starts.
        package internal(set) var images = 0
        /// Images with different contents.
        package internal(set) var distinct = 0
        /// Distinct images on which one more reading was committed (rule P8), and a whole core was started (P9).
        package internal(set) var continued = 0
        package internal(set) var resumed = 0
        package internal(set) var failures: [(trace: String, moment: Int, failure: CrashFailure)] = []

        package init() {}

        package mutating func add(_ other: Tally) {
            traces += other.traces
            writes += other.writes
            syncs += other.syncs
            images += other.images
            distinct += other.distinct
            continued += other.continued
            resumed += other.resumed
            failures += other.failures
        }
    }

    /// Random subsets of unsynced sectors for each write.
    package var variety = 48
    /// Number of distinct images after which the run ends.
    package var wanted = Int.max
    package var open: Opener = { (disk, options, random) throws(RingError) in
        try RingLog.open(disk: disk, options: options, using: &random)
    }

    private let seen: SeenImages
    /// Images on which a start was tested since the latest promise.
    private var startedOn: Set<UInt64> = []
    package private(set) var tally = Tally()

    /// - Parameter seen: Images that were tested already. Concurrent runs can share it.
    package init(seen: SeenImages = SeenImages()) {
        self.seen = seen
    }

    package var isDone: Bool { seen.count >= wanted || tally.failures.count >= 5 }

    /// Replays a trace, and starts on the images of each moment. `name` identifies the trace in failures.
    package mutating func replay(_ trace: DiskTrace, _ truth: AssignedReadings, name: String) {
        var replay = DiskReplay(size: trace.size, geometry: trace.options.geometry)
        var check = CrashCheck(options: trace.options, truth: truth, open: open)
        var random = SeededRandom(seed: UInt64(trace.steps.count))
        let images = CrashImages(variety: variety)
        var promise = DurableState()
        startedOn = []
        tally.traces += 1
        tally.writes += trace.writes
        tally.syncs += trace.syncs
        for (moment, step) in trace.steps.enumerated() {
            guard !isDone else { return }
            switch step {
            case .write(let position, let bytes): replay.write(bytes, at: position)
            case .sync: replay.sync()
            case .durable(let new):
                promise = new
                startedOn = []
                // The images are the same, and more is promised. Their subsets were tested after the write.
                for isKept in [false, true] where isKept || !replay.pending.isEmpty {
                    start(replay.image { _ in isKept }, &check, promise, moment, name)
                }
                continue
            }
            images.forEach(replay, using: &random) { start($0, &check, promise, moment, name) }
        }
    }

    private mutating func start(
        _ image: DiskReplay.Image, _ check: inout CrashCheck, _ promise: DurableState, _ moment: Int, _ name: String
    ) {
        let identity = image.identity
        guard !isDone, startedOn.insert(identity).inserted else { return }
        let isNew = seen.insert(identity)
        tally.images += 1
        if isNew { tally.distinct += 1 }
        let goesOn = isNew && tally.distinct.isMultiple(of: 16)
        let resumes = isNew && tally.distinct.isMultiple(of: 64)
        tally.continued += goesOn ? 1 : 0
        tally.resumed += resumes ? 1 : 0
        if let failure = check.perform(image, promise, goesOn: goesOn, resumes: resumes) {
            tally.failures.append((name, moment, failure))
        }
    }
}

extension PowerLoss {
    /// Excluded faults: those that lose or change what was written. The power is cut in the replay instead.
    private static let barred = FaultSet([
        .powerCut, .massRestart, .failedWrite, .failedSync, .readOnlyDisk, .fullDisk, .lyingSync, .tornSectors, .bitRot,
        .misdirectedWrite, .unreadableSectors, .wipedDisk, .oldImage, .clonedCard,
    ])

    /// Runs the site of `seed`, then replays the disk of every gateway.
    ///
    /// - Returns: The failures of the site itself, if any.
    @discardableResult
    package mutating func runSite(seed: UInt64, options given: RunOptions = RunOptions()) -> [Failure] {
        var options = given
        options.records = true
        for kind in Self.barred.kinds { options.without.insert(kind) }
        let world = World(seed: seed, options: options)
        world.run()
        var truth = AssignedReadings()
        for book in world.reference.logs { truth.note(book.log, book.readings.map { $0?.reading }) }
        for gateway in world.gateways {
            guard let recorder = gateway.recording?.recorder else { continue }
            replay(recorder.trace, truth, name: "seed \(seed), gateway \(gateway.index)")
        }
        return world.failures
    }
}

/// The images tested so far, identified by hashes of their contents. Thread-safe.
package final class SeenImages: Sendable {
    private let known = Mutex<Set<UInt64>>([])

    package init() {}

    package var count: Int { known.withLock { $0.count } }

    /// Returns `true` if the image is new.
    func insert(_ identity: UInt64) -> Bool { known.withLock { $0.insert(identity).inserted } }
}
