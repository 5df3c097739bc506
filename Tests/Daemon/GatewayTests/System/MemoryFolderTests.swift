import APIDocuments
import Model
import Posix
import TestKit
import Testing

@Suite("Data directory in memory", .serialized)
struct MemoryFolderTests {
    /// Puts an overlay over `$D/data` as `overlayroot` does, with 400 MiB of memory.
    private static let overlay = """
        mkdir -p $D/data $D/upper && mount -t tmpfs -o size=400m memory $D/upper && mkdir $D/upper/data $D/upper/work &&
        mount -t overlay -o lowerdir=$D/data,upperdir=$D/upper/data,workdir=$D/upper/work overlay $D/data
        """

    /// Starts the gateway in a mount namespace that `script` has prepared.
    private func start(_ site: Site, after script: String) async throws {
        let script = "D='\(site.directory)'; \(script) && exec \"$@\""
        try await site.start(under: ["/usr/bin/unshare", "--mount", "/bin/sh", "-c", script, "sh"])
    }

    private func faults(of site: Site) async throws -> [String] {
        try await site.status().conditions.map(\.code).filter { $0.hasPrefix("disk-") || $0 == "data-in-overlay" }
    }

    private func expectUploads(of site: Site) async throws {
        try await Load(site: site, publishers: 1).run(count: 20, rate: nil)
        try await site.receiver.waitForReadings(20)
    }

    @Test(arguments: [false, true])
    func `a new ring leaves free memory, and only an overlay is a fault`(isOverlay: Bool) async throws {
        let site = try await Site(ringSize: "1 GiB")
        try await start(
            site, after: isOverlay ? Self.overlay : "mkdir $D/data && mount -t tmpfs -o size=400m memory $D/data")
        let words = "\(site.directory)/data is in memory: a restart of the machine loses what is not uploaded by then"
        #expect(site.gateway?.log.contains { $0.contains(words) } == true)
        #expect(try await site.runCommand("status").lines.joined(separator: " ").contains("is in memory"))
        // An eighth of the free space, in segments of 4 MiB.
        #expect(try await site.status().ring.segments == 12)
        #expect(try await faults(of: site) == (isOverlay ? ["data-in-overlay"] : []))
        try await expectUploads(of: site)
        await site.end()
    }

    @Test func `a ring that is older than the overlay is not copied into memory`() async throws {
        let site = try await Site()
        try await site.start()
        _ = await site.terminate()
        try await start(site, after: Self.overlay)
        try await expectUploads(of: site)
        #expect(try await faults(of: site) == ["data-in-overlay"])
        #expect(try await site.status().ring.isMemoryOnly)
        let process = try #require(site.gateway).processID
        let upper = File.names(in: "/proc/\(process)/root\(site.directory)/upper/data")
        #expect(!upper.isEmpty && !upper.contains("ring"))
        await site.end()
    }

    @Test func `a ring that was made in memory is written again after a restart of the gateway`() async throws {
        let site = try await Site()
        // The first run ends as soon as it is ready.
        let firstRun = """
            mkfifo $D/log && { "$@" >$D/log 2>&1 & } && exec 3<$D/log && grep -q 'is ready' <&3 && kill $! && wait
            """
        try await start(site, after: Self.overlay + " && " + firstRun)
        #expect(try await faults(of: site) == ["data-in-overlay"])
        #expect(try await !site.status().ring.isMemoryOnly)
        await site.end()
    }

    @Test func `the overlay of a container is no fault`() async throws {
        let site = try await Site()
        // A container does not see the upper folder.
        try await start(site, after: Self.overlay + " && umount -l $D/upper")
        #expect(try await faults(of: site).isEmpty)
        await site.end()
    }
}
