import BenchmarkKit
import TestKit

/// Measures durability, takeover and repair in a cluster of real gateways. Each has its broker and a network namespace
/// of its own, and a folder on a real disk.
///
/// Usage, as root: `covey-benchmark durable [SECONDS [WINDOW…]]`, `covey-benchmark takeover [KILLS [SIZE…]]`,
/// `covey-benchmark repair [READINGS…]` or `covey-benchmark state [REQUESTS]`, which uses the loopback interface.
@main
struct CoveyBenchmark {
    /// Parent of the gateways' folders. `/tmp` is often in memory.
    static let disk = "/var/tmp"

    static func main() async throws {
        let words = CommandLine.arguments.dropFirst()
        let numbers = words.compactMap { Int($0) }
        try requireDisk()
        switch words.first {
        case "durable":
            let windows = words.dropFirst().filter { Int($0) == nil }
            try await Durable(seconds: numbers.first ?? 10, windows: windows.isEmpty ? Durable.usualWindows : windows)
                .run()
        case "takeover":
            let sizes = Array(numbers.dropFirst())
            try await Takeover(kills: numbers.first ?? 10, sizes: sizes.isEmpty ? [3, 5] : sizes).run()
        case "repair": try await Repair(amounts: numbers.isEmpty ? [36_000, 360_000] : numbers).run()
        case "state": try await SharedState(requests: numbers.first ?? 300).run()
        default:
            throw ChildFailure(
                description:
                    "usage: covey-benchmark durable [SECONDS [WINDOW…]] | takeover [KILLS [SIZE…]] | repair [READINGS…] | state [REQUESTS]"
            )
        }
    }

    /// The file system at ``disk``. A benchmark in memory would mislead, so it does not run there.
    static let fileSystem: String = {
        var best = (path: "", kind: "unknown")
        for line in ((try? Files.read("/proc/self/mounts")) ?? "").split(separator: "\n") {
            let words = line.split(separator: " ")
            guard words.count > 2, disk == words[1] || words[1] == "/" || disk.hasPrefix(words[1] + "/") else {
                continue
            }
            if words[1].count >= best.path.count { best = (String(words[1]), String(words[2])) }
        }
        return best.kind
    }()

    private static func requireDisk() throws {
        guard fileSystem != "tmpfs" else {
            throw ChildFailure(description: "\(disk) is in memory: mount a real file system there")
        }
    }
}
