import ArgumentParser
import Console
import Environment
import Glibc
import LogFormat
import Model
import RingLog
import RingTools

struct RingVerifyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Read every block of a ring and report damage. Exits with 1 if there is any.",
        discussion: """
            Checks every checksum and the chain of blocks, and decodes every reading. Writes nothing, and needs memory \
            for one segment of 4 MiB. The ring of a running gateway can be verified, too.
            """)

    @OptionGroup var ring: RingFileOptions

    func validate() throws {
        if ring.file == nil {
            throw ValidationError(
                "name the ring with --data-dir DIR or --ring FILE; its gateway may be running")
        }
    }

    func run() throws {
        guard let file = ring.file else { return }
        defer { Progress.end() }
        let stopped = try StoppedRing(file)
        let isInUse = file.isInUse
        if isInUse {
            printMessage(
                "a gateway runs on it: parts that change during the check are skipped and not reported as damage")
        }
        var findings = RingFindings(opening: try Self.opening(stopped, file, isInUse: isInUse))
        let output = Output()
        for line in findings.opening { try output.line(line) }
        // Data in the page cache would hide damage on the disk.
        stopped.disk.dropCache()
        stopped.disk.count()
        let plans = stopped.ring.segmentChecks
        Progress.begin("reading \(plans.count) segments")
        for (index, plan) in plans.enumerated() {
            Progress.update {
                "\(index) of \(plans.count) segments read, \(grouped(findings.readings)) readings, "
                    + "\(findings.places) damaged places"
            }
            var check = plan.perform(on: stopped.disk)
            if check.isDamaged, isInUse {
                usleep(Self.pause)
                check = check.confirmed(by: plan.perform(on: stopped.disk))
            }
            for line in findings.describe(check, isLive: isInUse) { try output.line(line) }
            Progress.tick()
        }
        Progress.end()
        for line in findings.summary(stopped.ring.inventory) { try output.line(line) }
        try output.flush()
        if findings.isDamaged { throw ExitCode(Failure.Code.unhealthy.rawValue) }
    }

    /// Findings of opening the ring. If a gateway is using the ring, only those that a second opening confirms.
    private static func opening(
        _ stopped: StoppedRing, _ file: RingFile, isInUse: Bool
    ) throws -> [RecoveryReport.Finding] {
        guard isInUse, !stopped.seen.findings.isEmpty else { return stopped.seen.findings }
        usleep(pause)
        let again = try StoppedRing(file).seen.findings
        return stopped.seen.findings.filter(again.contains)
    }

    /// Microseconds before a second look at a block that a running gateway may have been writing. A commit takes less
    /// on any working card.
    private static let pause: useconds_t = 1_000_000
}
