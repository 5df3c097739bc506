import Console
import Glibc
import RingLog

extension StoppedRing {
    /// Microseconds before a second look at a block that a running gateway may have been writing. A commit takes less
    /// on any working card.
    private static let pause: useconds_t = 1_000_000

    /// Reads and checks every block. `line` gets each finding as soon as it is certain.
    ///
    /// - Parameter isInUse: `true` if a gateway runs on the ring.
    package func verify(isInUse: Bool, line: (String) throws -> Void) throws -> RingFindings {
        var findings = RingFindings(opening: try openingFindings(isInUse: isInUse))
        try findings.opening.forEach(line)
        // Data in the page cache would hide damage on the disk.
        disk.dropCache()
        disk.count()
        let plans = ring.segmentChecks
        Progress.begin("reading \(plans.count) segments")
        defer { Progress.end() }
        for (index, plan) in plans.enumerated() {
            Progress.update {
                "\(index) of \(plans.count) segments read, \(grouped(findings.readings)) readings, "
                    + "\(findings.places) damaged places"
            }
            var check = plan.perform(on: disk)
            if check.isDamaged, isInUse {
                usleep(Self.pause)
                check = check.confirmed(by: plan.perform(on: disk))
            }
            try findings.describe(check, isLive: isInUse).forEach(line)
            Progress.tick()
        }
        return findings
    }

    /// If a gateway is using the ring, only those that a second opening confirms.
    private func openingFindings(isInUse: Bool) throws -> [RecoveryReport.Finding] {
        guard isInUse, !seen.findings.isEmpty else { return seen.findings }
        usleep(Self.pause)
        let again = try StoppedRing(file).seen.findings
        return seen.findings.filter(again.contains)
    }
}
