package import Console
import Environment
import Glibc
import LogFormat
import Model
import Posix
import RingLog

/// `covey ring repair --data-dir`: repairs the ring of a stopped gateway, and holds the gateway's lock meanwhile, so
/// that it cannot start.
package struct StoppedRepair {
    private let path: String
    private let lock: InstanceLock
    private let disk: WatchedDisk
    private var repair: RingRepair
    private var random = SystemRandomNumberGenerator()
    private let began = ContinuousClock.now

    package init(directory: String) throws(Failure) {
        FolderOwner.become(in: directory)
        let file = RingFile(directory: directory)
        path = file.path
        Progress.begin("opening \(path)")
        // Checked before the lock: a folder that is no data directory must not get a lock file or a ring.
        let size = try Self.openDisk(path, readOnly: true).size
        guard size > 0 else { throw Failure(.usage, "\(path) is empty: there is nothing to repair") }
        lock = try Self.lock(directory)
        disk = WatchedDisk(try Self.openDisk(path, readOnly: false))
        do {
            repair = try RingRepair(disk: disk, options: RingOptions(), using: &random)
        } catch {
            throw Failure(.unhealthy, "\(path): \(error.description)" + Self.hint(error))
        }
    }

    private static func openDisk(_ path: String, readOnly: Bool) throws(Failure) -> FileDisk {
        do {
            return try FileDisk(path: path, size: 0, readOnly: readOnly)
        } catch {
            throw Failure(.usage, error.description + (readOnly ? "; is that a gateway's data_dir?" : ""))
        }
    }

    private static func lock(_ directory: String) throws(Failure) -> InstanceLock {
        do {
            return try InstanceLock(directory: directory)
        } catch {
            guard case .held = error else { throw Failure(.usage, error.description) }
            throw Failure(.usage, "a gateway runs on \(directory): ask it, without --data-dir, or stop it first")
        }
    }

    private static func hint(_ error: RingError) -> String {
        guard case .notARing = error else { return "" }
        return "; the gateway sets it aside at its next start and creates a new one"
    }

    /// Returns `true` if no readings are missing at the end.
    package mutating func run() throws -> Bool {
        let output = Output()
        var findings = RingFindings(opening: repair.report.findings)
        for line in findings.opening { try output.line(line) }
        try readAll(&findings, output)
        try waitForTheRest(output)
        do {
            try repair.record(now: now, using: &random)
        } catch .ringFull {
            throw Failure(.unhealthy, "\(path): no space to record the lost readings; a running gateway frees some")
        } catch {
            throw Failure(.unhealthy, error.description)
        }
        Progress.end()
        let missing = missing
        for line in summary(findings, missing) { try output.line(line) }
        try output.flush()
        return missing.isEmpty && repair.unreadableSegments.isEmpty
    }

    private mutating func readAll(_ findings: inout RingFindings, _ output: Output) throws {
        disk.count()
        let plans = repair.ring.segmentChecks
        Progress.begin("reading \(plans.count) segments")
        for (index, plan) in plans.enumerated() {
            Progress.update {
                "\(index) of \(plans.count) segments read, \(grouped(findings.readings)) readings, "
                    + "\(grouped(repair.newlyLost)) of them found damaged"
            }
            let check: SegmentCheck
            do {
                check = try repair.check(at: plan, now: now)
            } catch {
                throw Failure(.unhealthy, error.message)
            }
            for line in findings.describe(check, isLive: false) { try output.line(line) }
            Progress.tick()
        }
    }

    /// Reads again, after a minute, what the disk could not read: the error may be temporary.
    private mutating func waitForTheRest(_ output: Output) throws {
        guard !repair.unreadableSegments.isEmpty else { return }
        try output.flush()
        let end = now.advanced(by: RingRepair.recheckDelay)
        let count = repair.unreadableSegments.count
        printMessage(
            "the disk could not read all of \(count) segment\(count == 1 ? "" : "s"); next try in a minute")
        while now < end {
            Progress.update { "next try in \(now.duration(to: end).components.seconds + 1) s" }
            usleep(Self.pause)
        }
        for loss in repair.recheckUnreadable(now: now) {
            let first = loss.range.lowerBound
            let end = loss.range.upperBound
            try output.line(
                "\(first.distance(to: end)) readings of log \(loss.log) could not be read, from offset \(first) on")
        }
    }

    private func summary(_ findings: RingFindings, _ missing: [MissingReadings]) -> [String] {
        var lines = [findings.extent]
        for segment in repair.repairedHeaders {
            lines.append("segment \(segment): the spoiled copy of its header was rewritten")
        }
        if repair.newlyLost > 0 {
            lines.append("written down: \(repair.newlyLost) reading\(repair.newlyLost == 1 ? " is" : "s are") lost")
        }
        let back = repair.ring.logs.reduce(0) { sum, log in
            sum + repair.ring.readableAgain(of: log.log).reduce(0) { $0 + $1.lowerBound.distance(to: $1.upperBound) }
        }
        if back > 0 { lines.append("\(back) readings that were damaged once can be read again") }
        let copies = repair.ring.copies.reduce(0) { $0 + Self.damaged($1.lost).reduce(0) { $0 + Self.count($1) } }
        if copies > 0 { lines.append(MissingReadings.copies(copies)) }
        if !repair.unreadableSegments.isEmpty {
            lines.append(
                "the disk could not read \(repair.unreadableSegments.count) segments: their contents are unknown")
        }
        lines += MissingReadings.lines(missing)
        if !missing.isEmpty {
            lines.append("once the gateway runs, peers that hold copies restore them: covey ring repair")
        }
        let written = ByteCount(Int64(repair.bytesWritten))
        lines.append(repair.bytesWritten == 0 ? "not a byte was written" : "\(written) were written")
        return lines
    }

    /// Missing readings of this gateway's logs, those of earlier starts included.
    private var missing: [MissingReadings] {
        repair.ring.logs.flatMap { log in
            Self.damaged(repair.ring.gaps(of: log.log)).map {
                MissingReadings(
                    log: log.log.description, first: Int64(clamping: $0.range.lowerBound.rawValue),
                    count: Int64(Self.count($0)))
            }
        }
    }

    private static func damaged(_ gaps: [Gap]) -> [Gap] { gaps.filter { $0.reason == .damaged } }

    private static func count(_ gap: Gap) -> Int { gap.range.lowerBound.distance(to: gap.range.upperBound) }

    private var now: MonotonicInstant {
        MonotonicInstant(nanoseconds: began.duration(to: .now).nanoseconds)
    }

    private static let pause: useconds_t = 200_000
}
