import BenchmarkKit
import Environment
import Glibc
import Model
import Posix
import RingLog
import Synchronization
import TestKit

/// Measures commits of 100 readings each: in a new ring, in one that was filled once, and in other stores. The ring
/// merges on another thread at the same time, as in the daemon.
struct Append {
    let commits: Int
    let runs: Int

    static let readingsPerCommit = 100
    private static let ringBytes = 32 << 20

    private struct Figures {
        /// Readings per second of wall time.
        let rate: Double
        /// Duration of each commit in seconds.
        let commits: [Double]
        /// Bytes per reading that were handed to the kernel.
        let written: Double
        /// Bytes per reading that the kernel accounts as written: whole folios, however small the changed part is.
        let accounted: Double
        let atRest: Double
    }

    func run() throws {
        let commitsOfReadings = Self.makeReadings(commits)
        var young: [Figures] = []
        var ring: [Figures] = []
        var peers: [(name: String, figures: [Figures])] = []
        var limit: [Figures] = []
        for _ in 0..<runs {
            young.append(try measureRing(commitsOfReadings, isNew: true))
            ring.append(try measureRing(commitsOfReadings, isNew: false))
            for (index, make) in Self.peers.enumerated() {
                let (name, figures) = try measurePeer(commitsOfReadings, make)
                if peers.count == index { peers.append((name, [])) }
                peers[index].figures.append(figures)
            }
            limit.append(try measureDisk())
        }
        var report = Report(
            "append",
            columns: [
                "what", "readings/s", "times the ring", "a commit, ms: p50", "p99", "bytes written per reading",
                "as the kernel accounts", "bytes at rest per reading",
            ], details: ["times the ring", "as the kernel accounts", "bytes at rest per reading"])
        let own = Spread(ring.map(\.rate)).median
        Self.add("ring, filled once, as it is for the rest of its life", ring, own, to: &report)
        Self.add("ring, new: zeros are written ahead of the readings", young, own, to: &report)
        for (name, figures) in peers { Self.add(name, figures, own, to: &report) }
        Self.add("4 KiB overwritten and synced, and nothing else: the disk's limit", limit, own, to: &report)
        report.note("Each of the \(runs) runs has \(commits) commits of \(Self.readingsPerCommit) readings.")
        try report.publish()
    }

    /// The other stores. Each gets the path of a file or folder of its own.
    private static var peers: [(String) throws -> any Peer] {
        [{ try SQLitePeer(path: $0) }, { try LMDBPeer(path: $0) }, { try RocksDBPeer(path: $0) }]
    }

    private static func makeReadings(_ commits: Int) -> [[Reading]] {
        var trace = Trace(devices: readingsPerCommit)
        return (0..<commits).map { _ in trace.next() }
    }

    /// - Parameter own: The ring's readings per second.
    private static func add(_ name: String, _ figures: [Figures], _ own: Double, to report: inout Report) {
        let rates = Spread(figures.map(\.rate))
        func latency(_ part: Double) -> String {
            Spread(figures.map { Spread($0.commits).quantile(part) * 1000 }).median.text(2)
        }
        let atRest = Spread(figures.map(\.atRest)).median
        report.add(
            name, rates.text, (rates.median / own).text(2), latency(0.5), latency(0.99),
            Spread(figures.map(\.written)).median.text(1), Spread(figures.map(\.accounted)).median.text(1),
            atRest > 0 ? atRest.text(1) : "–")
    }

    private func measureRing(_ commits: [[Reading]], isNew: Bool) throws -> Figures {
        let folder = try Files.makeFolder()
        defer { Files.remove(folder) }
        let disk = try MeteredDisk(path: folder + "/ring", size: Self.ringBytes)
        var random = SeededRandom(seed: 1)
        var ring = try RingLog.open(disk: disk, options: RingOptions(), using: &random).ring
        let now = MonotonicInstant(nanoseconds: 0)
        if !isNew { try fill(&ring, disk, now, &random) }
        let merging = Merging()
        let before = try Usage(of: getpid())
        let began = monotonicSeconds()
        var times: [Double] = []
        for readings in commits {
            let start = monotonicSeconds()
            defer { times.append(monotonicSeconds() - start) }
            for reading in readings { _ = try ring.append(Entry([reading])) }
            // The very first commit contains only a header.
            repeat { try commit(&ring, disk, now, &random) } while ring.waitingReadings > 0
            merging.step(&ring, disk)
        }
        let wall = monotonicSeconds() - began
        let used = try Usage(of: getpid()).since(before)
        let written = disk.counts
        merging.finish(&ring)
        // Merges the rest, as the size at rest is that of merged blocks.
        while ring.hasWork || merge(&ring, disk) { try commit(&ring, disk, now, &random) }
        let count = Double(commits.count * Self.readingsPerCommit)
        return Figures(
            rate: count / wall, commits: times, written: Double(written.all) / count,
            accounted: Double(used.bytesWritten) / count, atRest: ring.statistics.bytesHeldPerReading)
    }

    /// Fills the ring once, so that every later write is an overwrite.
    private func fill(
        _ ring: inout RingLog, _ disk: MeteredDisk, _ now: MonotonicInstant, _ random: inout SeededRandom
    ) throws {
        var trace = Trace(devices: Self.readingsPerCommit)
        disk.sync(for: false)
        while ring.statistics.evictedPending == 0 {
            for reading in trace.next() { _ = try ring.append(Entry([reading])) }
            repeat { try commit(&ring, disk, now, &random) } while ring.waitingReadings > 0
            _ = merge(&ring, disk)
        }
        disk.sync(for: true)
        try disk.sync()
        disk.forgetCounts()
    }

    private func commit(
        _ ring: inout RingLog, _ disk: MeteredDisk, _ now: MonotonicInstant, _ random: inout SeededRandom
    ) throws {
        guard let plan = ring.makeWritePlan(now: now, using: &random) else { return }
        let result = plan.perform(on: disk)
        for event in ring.finished(plan.id, result, now: now) {
            if case .failed(let error) = event { throw ChildFailure(description: error.message) }
        }
    }

    private func merge(_ ring: inout RingLog, _ disk: MeteredDisk) -> Bool {
        guard let plan = ring.maintenance() else { return false }
        _ = ring.finished(plan.perform(on: disk))
        return true
    }

    /// Measures the disk's limit: only writes and syncs of a block.
    private func measureDisk() throws -> Figures {
        let folder = try Files.makeFolder()
        defer { Files.remove(folder) }
        let blocks = 1024
        let disk = try FileDisk(path: folder + "/blocks", size: blocks * 4096)
        for place in 0..<blocks { try disk.write([UInt8](repeating: 0, count: 4096), at: place * 4096) }
        try disk.sync()
        let block = [UInt8](repeating: 0xA5, count: 4096)
        let before = try Usage(of: getpid())
        let began = monotonicSeconds()
        var times: [Double] = []
        for place in 0..<commits {
            let start = monotonicSeconds()
            try disk.write(block, at: place % blocks * 4096)
            try disk.sync()
            times.append(monotonicSeconds() - start)
        }
        let wall = monotonicSeconds() - began
        let used = try Usage(of: getpid()).since(before)
        let count = Double(commits * Self.readingsPerCommit)
        return Figures(
            rate: count / wall, commits: times, written: Double(commits * block.count) / count,
            accounted: Double(used.bytesWritten) / count, atRest: 0)
    }

    private func measurePeer(
        _ commits: [[Reading]], _ make: (String) throws -> any Peer
    ) throws -> (name: String, figures: Figures) {
        let folder = try Files.makeFolder()
        defer { Files.remove(folder) }
        let peer = try make(folder + "/peer")
        let before = try Usage(of: getpid())
        let began = monotonicSeconds()
        var times: [Double] = []
        for readings in commits {
            let start = monotonicSeconds()
            try peer.commit(readings)
            times.append(monotonicSeconds() - start)
        }
        let wall = monotonicSeconds() - began
        let used = try Usage(of: getpid()).since(before)
        let count = Double(commits.count * Self.readingsPerCommit)
        let written = Double(used.bytesWritten) / count
        let figures = Figures(
            rate: count / wall, commits: times, written: written, accounted: written,
            atRest: Double(try peer.settle()) / count)
        return (peer.name, figures)
    }
}

/// Merges sealed segments on another thread, one at a time, as the daemon does.
private final class Merging: Sendable {
    private let state = Mutex<(isRunning: Bool, result: MaintenanceResult?)>((false, nil))

    /// Completes the merge that has ended, and starts the next one, if there is any.
    func step(_ ring: inout RingLog, _ disk: MeteredDisk) {
        guard complete(&ring), let plan = ring.maintenance() else { return }
        state.withLock { $0.isRunning = true }
        Task.detached { [self] in
            let result = plan.perform(on: disk)
            state.withLock { $0 = (false, result) }
        }
    }

    /// Waits for the merge under way.
    func finish(_ ring: inout RingLog) {
        while !complete(&ring) { sched_yield() }
    }

    /// Completes the merge that has ended. Returns `true` if none is under way.
    private func complete(_ ring: inout RingLog) -> Bool {
        let (isRunning, result) = state.withLock { state in
            defer { state.result = nil }
            return state
        }
        if let result { _ = ring.finished(result) }
        return !isRunning
    }
}
