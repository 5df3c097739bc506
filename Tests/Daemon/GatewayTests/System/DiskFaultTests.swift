import APIDocuments
import Model
import TestKit
import Testing

@Suite("Slow and failing disks", .serialized)
struct DiskFaultTests {
    @Test("With a sync of 300 ms, no message is acknowledged before its commit is durable")
    func acknowledgesAfterTheSync() async throws {
        let site = try await Site()
        let output = site.directory + "/strace.log"
        try await site.start(
            under: StraceLog.command(output: output, injections: ["fdatasync:delay_enter=300000"]))
        let load = Load(site: site, publishers: 2)
        try await load.run(count: 150, rate: 100)
        try await site.receiver.waitForReadings(300)
        #expect(await site.terminate() == .exited(0))
        // A stop writes only the remaining readings, so that even this disk finishes in time.
        #expect(site.gateway?.log.contains { $0.contains("last readings were not written") } == false)

        let trace = try trace(site, output)
        #expect(trace.acknowledgements.count == 300)
        #expect(trace.early.isEmpty)
        #expect(trace.failed.isEmpty)
        // The delay took effect: 300 ms are between the start of a sync and the first acknowledgement after its end.
        // One during the sync may be for the commit before, which `early` tells apart.
        for commit in trace.commits {
            let next = trace.acknowledgements.first { $0.call.firstLine > commit.sync.lastLine }
            if let next { #expect(next.call.time - commit.sync.time >= 0.3) }
        }
        #expect(
            trace.commits.contains { commit in
                trace.acknowledgements.contains { $0.call.firstLine > commit.sync.lastLine }
            })
        await site.end()
    }

    @Test(
        "While syncs fail, messages are acknowledged only after a durable commit in another segment",
        arguments: [Outage(failures: 1, sinkTakes: true), Outage(failures: 3, sinkTakes: false)])
    func writesElsewhere(outage: Outage) async throws {
        let (site, load, trace) = try await run(outage)
        #expect(trace.acknowledgements.count == load.acknowledged)
        #expect(trace.early.isEmpty)
        try await expectOnce(site, load)
    }

    @Test(
        "Without a writable disk, readings are uploaded from memory, and acknowledged after that"
    )
    func acknowledgesAfterTheReceipt() async throws {
        let (site, load, trace) = try await run(Outage(failures: 3, sinkTakes: true))
        #expect(trace.acknowledgements.count == load.acknowledged)
        #expect(!trace.early.isEmpty)
        #expect(trace.unfounded.isEmpty)
        try await expectOnce(site, load)
    }

    struct Outage: Sendable, CustomTestStringConvertible {
        /// Consecutive syncs that fail. After three, the gateway leaves the disk alone for a while.
        let failures: Int
        /// `true` if the sink accepts readings meanwhile.
        let sinkTakes: Bool

        var testDescription: String { "\(failures) failures, the sink \(sinkTakes ? "takes" : "refuses") readings" }
    }

    private func trace(_ site: Site, _ output: String) throws -> AcknowledgementTrace {
        AcknowledgementTrace(
            try StraceLog(contentsOf: output), ring: site.directory + "/data/ring", brokerPort: site.broker.port,
            sinkPort: site.sinkPort)
    }

    /// Runs a gateway under load through an outage of its disk, until the sink has all readings, and stops it.
    private func run(_ outage: Outage) async throws -> (Site, Load, AcknowledgementTrace) {
        let site = try await Site()
        let output = site.directory + "/strace.log"
        // Faults are counted by thread, so that they affect the one that commits.
        let injection = "fdatasync:error=EIO:when=20..\(19 + outage.failures)"
        if !outage.sinkTakes { site.receiver.mode = .status(503) }
        try await site.start(under: StraceLog.command(output: output, injections: [injection]))
        let load = Load(site: site, publishers: 2)
        // The number of messages in a commit depends on the machine, so messages are sent until the sync has failed.
        let sign = outage.failures >= 3 ? "disk not writable" : "is not used any more"
        var hasFailed: Bool { site.gateway?.log.contains { $0.contains(sign) } != false }
        while !hasFailed {
            try await load.run(count: 5, rate: 200)
            // On a busy machine a traced gateway reads too slowly, and a backlog would make its commits ever rarer.
            try await until("the messages are stored", every: .milliseconds(100)) {
                try await site.status().ledger.stored >= load.acknowledged || hasFailed
            }
        }
        try await load.run(count: 100, rate: 200)
        if outage.failures >= 3 {
            #expect(await site.gateway?.waitForLog(containing: "disk writable again: readings are stored") == true)
        }
        site.receiver.mode = .accept
        try await load.run(count: 200, rate: nil)
        try await site.receiver.waitForReadings(load.acknowledged)
        let status = try await site.status()
        let words = try await site.runCommand("status").lines.joined(separator: " ")
        #expect(await site.terminate() == .exited(0))

        let trace = try trace(site, output)
        // One commit and its further attempts, which use no new segment.
        let failed = trace.failed + trace.probes.filter { !$0.isDurable }
        #expect(trace.failed.count == 1)
        #expect(failed.count == outage.failures)
        #expect(failed.allSatisfy { $0.sync.error == "EIO" })
        #expect(trace.probes.last?.isDurable == true)
        #expect(trace.intoFailedSegments.isEmpty)
        let retired = Set(trace.failed.flatMap(\.segments))
        #expect(status.health == .degraded)
        #expect(status.ring.retired == retired.count)
        #expect(Set(status.ring.retiredSegments.map(\.segment)) == retired)
        #expect(status.ring.retiredSegments.allSatisfy { $0.reason.contains("Input/output error") })
        for segment in retired { #expect(words.contains("segment \(segment) of the ring is not used any more")) }
        return (site, load, trace)
    }

    /// The next process uploads no readings again that a failed segment contains in spite of the error.
    private func expectOnce(_ site: Site, _ load: Load) async throws {
        #expect(load.compare(with: site.receiver) == (0, 0))
        try await site.start()
        try await load.run(count: 100, rate: nil)
        try await site.receiver.waitForReadings(load.acknowledged)
        #expect(load.compare(with: site.receiver) == (0, 0))
        let ledger = try await site.status().ledger
        #expect(ledger.stored == load.acknowledged)
        #expect(ledger.balances)
        #expect(ledger.sinks["cloud"]?.balances == true)
        await site.end()
    }

    @Test("A full or read-only disk at the start is reported, and the gateway runs from memory")
    func namesWhatIsWrongAtTheStart() async throws {
        let site = try await Site()
        let ring = site.directory + "/data/ring"
        let load = Load(site: site, publishers: 1)
        for (injection, words) in [
            ("fallocate:error=ENOSPC", "reserving 32 MiB of \(ring): No space left on device"),
            ("openat:error=EROFS", "open of \(ring): Read-only file system"),
        ] {
            try await site.start(under: StraceLog.command(path: ring, injections: [injection]))
            #expect(site.gateway?.log.contains { $0.contains(words) } == true)
            let status = try await site.status()
            #expect(status.health == .failed)
            #expect(status.reasons.contains { $0.contains("readings stay in memory") && $0.contains(words) })
            try await load.run(count: 20, rate: nil)
            try await site.receiver.waitForReadings(load.acknowledged)
            #expect(await site.terminate() == .exited(0))
        }
        // No files are left that would be in the way once the disk works.
        try await site.start()
        try await load.run(count: 20, rate: nil)
        try await site.receiver.waitForReadings(load.acknowledged)
        #expect(load.compare(with: site.receiver) == (0, 0))
        #expect(try await site.status().health == .ok)
        await site.end()
    }

    @Test("With too little free space, a smaller ring is made and reported")
    func makesASmallerRing() async throws {
        let site = try await Site(ringSize: "64 MiB")
        let ring = site.directory + "/data/ring"
        try await site.start(under: StraceLog.command(path: ring, injections: ["fallocate:error=ENOSPC:when=1"]))
        #expect(site.gateway?.log.contains { $0.contains("No space left on device; trying half the size") } == true)
        #expect(try await site.status().ring.segments == 8)
        await site.end()
    }
}
