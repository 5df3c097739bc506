import BenchmarkKit
import Glibc
import TestKit

/// Measures the bytes that a gateway writes to flash, for hours of simulated time. Its core runs with a simulated clock
/// and a real file, gets readings as from an MQTT broker in one commit per second, and has a sink that accepts
/// everything. Other stores get the same commits.
struct Flash {
    let rate: Int
    let hours: Int

    private static let ringBytes = 64 << 20
    /// Limit of commits for other stores, after which their figures are steady.
    private static let maxCommits = 3600

    private struct Figures {
        let name: String
        let readings: Int
        /// Usage of the process, and bytes written by the device, if that has counters.
        let used: Usage
        let device: Int?
        /// Only for the ring.
        var counts: MeteredDisk.Counts?

        /// For the ring, its own count of whole pages. The kernel would account whole folios of its file, see
        /// Documentation/Reference/Benchmarks.md.
        var process: Int { counts?.steady ?? used.bytesWritten }
        var handed: Int { counts?.steady ?? used.bytesHanded }

        func perReading(_ bytes: Int) -> Double { Double(bytes) / Double(readings) }
    }

    static func run(_ cases: [Flash]) throws {
        var parts = Report(
            "flash",
            columns: ["what", "bytes per reading", "blocks", "merging", "headers, footers", "with zero-fill"],
            details: ["blocks", "merging", "headers, footers"])
        var peers = Report(
            "flash-peers",
            columns: [
                "readings/s, and where they are kept", "bytes handed to the kernel per reading",
                "accounted to the process", "written by the device", "times the ring", "by the device",
            ],
            details: [
                "bytes handed to the kernel per reading", "accounted to the process", "times the ring", "by the device",
            ])
        for flash in cases {
            let own = try flash.measureRing()
            if let counts = own.counts {
                let bytes = [counts.steady, counts.blocks, counts.merged, counts.frames, counts.all]
                parts.add(
                    ["\(flash.rate) readings/s, \(flash.hours) h"] + bytes.map { own.perReading($0).text(1) })
            }
            for figures in [own] + (try flash.measurePeers()) { flash.add(figures, beside: own, to: &peers) }
        }
        parts.note("The ring has \(ringBytes >> 20) MiB, and gets one commit per second.")
        try parts.publish()
        peers.note(try peersNote())
        try peers.publish()
    }

    private func add(_ figures: Figures, beside own: Figures, to report: inout Report) {
        let device = figures.device.map { figures.perReading($0) }
        let ratio = own.device.map { own.perReading($0) }.flatMap { ring in device.map { ($0 / ring).text(1) } }
        report.add(
            "\(rate), \(figures.name)", figures.perReading(figures.handed).text(1),
            figures.perReading(figures.used.bytesWritten).text(1), device?.text(1) ?? "–",
            (figures.perReading(figures.process) / own.perReading(own.process)).text(1), ratio ?? "–")
    }

    private func measureRing() throws -> Figures {
        try counting("ring") { folder in
            let disk = try MeteredDisk(path: folder + "/ring", size: Self.ringBytes)
            var site = try FlashSite(disk: disk)
            var trace = Trace(devices: rate)
            for second in 0..<hours * 3600 { try site.live(second, trace.next()) }
            guard site.stored == rate * hours * 3600 else {
                throw ChildFailure(description: "\(site.stored) of \(rate * hours * 3600) readings were stored")
            }
            return (site.stored, disk.counts)
        }
    }

    private func measurePeers() throws -> [Figures] {
        [
            try measure("SQLite") { try SQLitePeer(path: $0 + "/peer.db") },
            try measure("LMDB") { try LMDBPeer(path: $0 + "/peer.mdb") },
            try measure("RocksDB") { try RocksDBPeer(path: $0 + "/peer.rocks") },
        ]
    }

    private func measure(_ name: String, _ make: (String) throws -> any Peer) throws -> Figures {
        try counting(name) { folder in
            let peer = try make(folder)
            var trace = Trace(devices: rate)
            for _ in 0..<min(hours * 3600, Self.maxCommits) { try peer.commit(trace.next()) }
            // Deferred work counts too.
            _ = try peer.settle()
            return (peer.readings, nil)
        }
    }

    /// Counts the bytes that are written while `work` stores readings in a new folder.
    private func counting(
        _ name: String, _ work: (String) throws -> (readings: Int, counts: MeteredDisk.Counts?)
    ) throws -> Figures {
        let folder = try Files.makeFolder()
        defer { Files.remove(folder) }
        let device = try BlockDevice(below: folder)
        let written = try device?.bytesWritten()
        let before = try Usage(of: getpid())
        let (readings, counts) = try work(folder)
        let used = try Usage(of: getpid()).since(before)
        var fromDevice: Int?
        if let device, let written { fromDevice = try device.bytesWritten() - written - (counts?.zeros ?? 0) }
        let figures = Figures(name: name, readings: readings, used: used, device: fromDevice, counts: counts)
        say(
            "\(rate) readings/s, \(name): \(figures.perReading(figures.process).text(1)) bytes by the process, "
                + "\(fromDevice.map { figures.perReading($0).text(1) } ?? "–") by the device", to: STDERR_FILENO)
        return figures
    }

    private static func peersNote() throws -> String {
        let folder = try Files.makeFolder()
        defer { Files.remove(folder) }
        let fileSystem = try BlockDevice(below: folder)?.fileSystem ?? "no device"
        return "The other stores get up to \(maxCommits) commits. The device's count includes the journal of "
            + "\(fileSystem)."
    }
}
