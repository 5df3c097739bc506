import ArgumentParser
import Console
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
        let output = Output()
        let findings = try stopped.verify(isInUse: isInUse) { try output.line($0) }
        for line in findings.summary(stopped.ring.inventory) { try output.line(line) }
        try output.flush()
        if findings.isDamaged { throw ExitCode(Failure.Code.unhealthy.rawValue) }
    }
}
