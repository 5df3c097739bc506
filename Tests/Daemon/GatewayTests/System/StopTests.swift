import APIDocuments
import Glibc
import TestKit
import Testing

@Suite("Stop while all other parts hang", .serialized)
struct StopTests {
    /// The documented limit. systemd waits for 20 s.
    private static let limit = Duration.seconds(5)

    @Test(
        "With a sink that never answers, a half-open broker connection and a slow disk, a stop takes 5 s at most and loses no acknowledged message"
    )
    func endsInTime() async throws {
        let site = try await Site(window: "1 s")
        let slow = ["/usr/bin/strace", "-D", "-f", "-o", "/dev/null", "-e", "trace=fdatasync"]
        try await site.start(under: slow + ["-e", "inject=fdatasync:delay_enter=300000"])
        site.receiver.mode = .hang
        let load = Load(site: site, publishers: 2)
        try await load.run(count: 500, rate: nil)
        // The broker's process is stopped. Its connections stay open, and answer nothing, not even a DISCONNECT.
        let broker = site.broker.processID
        #expect(Glibc.kill(broker, SIGSTOP) == 0)
        let clock = ContinuousClock()
        let began = clock.now
        let ending = await site.terminate()
        let took = clock.now - began
        #expect(Glibc.kill(broker, SIGCONT) == 0)
        #expect(ending == .exited(0))
        #expect(took < Self.limit, "\(took)")

        // Acknowledged messages are in the ring. The broker still has the others.
        site.receiver.mode = .accept
        try await site.start()
        try await site.receiver.waitForReadings(load.acknowledged)
        #expect(load.compare(with: site.receiver) == (0, 0))
        let ledger = try await site.status().ledger
        #expect(ledger.stored == load.acknowledged)
        #expect(ledger.balances)
        print("stopped in \(took) with \(load.acknowledged) acknowledged")
        await site.end()
    }
}
