import APIDocuments
import TestKit
import Testing

@Suite("Data directory in memory", .serialized)
struct MemoryFolderTests {
    enum Place: String, CaseIterable {
        /// A tmpfs of its own.
        case tmpfs
        /// The overlay of `raspi-config` on the root file system. Its tmpfs is mounted before the root changes, and
        /// hidden afterwards.
        case overlay

        /// Makes `$D/data`, of 400 MiB.
        var script: String {
            switch self {
            case .tmpfs: "mkdir $D/data && mount -t tmpfs -o size=400m memory $D/data"
            case .overlay:
                """
                mkdir $D/data $D/lower $D/upper && mount -t tmpfs -o size=400m memory $D/upper &&
                mkdir $D/upper/data $D/upper/work &&
                mount -t overlay -o lowerdir=$D/lower,upperdir=$D/upper/data,workdir=$D/upper/work overlay $D/data &&
                umount -l $D/upper && echo boot=overlay root=/dev/mmcblk0p2 >$D/cmdline && mount --bind $D/cmdline /proc/cmdline
                """
            }
        }
    }

    @Test(
        "The gateway reports it, and makes a ring that leaves free memory",
        arguments: Place.allCases)
    func isTold(place: Place) async throws {
        let site = try await Site(ringSize: "1 GiB")
        let script = "D='\(site.directory)'; \(place.script) && exec \"$@\""
        try await site.start(under: ["/usr/bin/unshare", "--mount", "/bin/sh", "-c", script, "sh"])
        let words = "\(site.directory)/data is in memory: a restart of the machine loses what is not uploaded by then"
        #expect(site.gateway?.log.contains { $0.contains(words) } == true)
        #expect(try await site.runCommand("status").lines.joined(separator: " ").contains("is in memory"))
        // An eighth of the free space, in segments of 4 MiB.
        #expect(try await site.status().ring.segments == 12)
        try await Load(site: site, publishers: 1).run(count: 20, rate: nil)
        try await site.receiver.waitForReadings(20)
        await site.end()
    }
}
