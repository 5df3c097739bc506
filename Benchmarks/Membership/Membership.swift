import BenchmarkKit
import Glibc
import TestKit

/// Compares membership with Debian's serf. Both run at the same time on the same machine, with each node in a network
/// namespace of its own, encrypted and otherwise with defaults. The logs show what each node detects.
///
/// Usage: `membership-benchmark [SECONDS [KILLS [SIZE…]]]`; needs root.
@main
struct Membership {
    /// Seconds until a new cluster is at rest. New peers compare their statistics at pauses that double. The streams of
    /// the round at 254 s are closed by then, and the next round is at 510 s.
    private static let settling = 390
    /// Length of every phase without kills.
    let seconds: Double
    let kills: Int

    static func main() async throws {
        let numbers = CommandLine.arguments.dropFirst().compactMap { Int($0) }
        let sizes = numbers.count > 2 ? Array(numbers.dropFirst(2)) : [3, 10, 32]
        let benchmark = Membership(
            seconds: Double(numbers.first ?? 60), kills: numbers.dropFirst().first ?? 8)
        var quiet = Report(
            "membership-quiet", columns: ["gateways", "program", "sent B/s each", "RSS MiB", "CPU % of a core each"])
        var deaths = Report(
            "membership-detection",
            columns: [
                "gateways", "program", "first suspects, s", "all call it dead, s", "p99 of observers, s",
                "a return known to 99 %, s",
            ], details: ["p99 of observers, s", "a return known to 99 %, s"])
        var wrong = Report(
            "membership-false-deaths",
            columns: ["gateways", "program", "without faults", "10 % loss", "30 % loss", "starved nodes"])
        for size in sizes {
            let results = try await benchmark.compare(size)
            for (contender, result) in zip(Contender.allCases, results) {
                quiet.add(
                    "\(size)", contender.rawValue, result.bytes.text(), result.resident.text(1), result.cpu.text(2))
                deaths.add(
                    "\(size)", contender.rawValue, Spread(result.firstSuspicions).text1,
                    Spread(result.allDead).text1, Spread(result.deaths).quantile(0.99).text(1),
                    Spread(result.returns).text1)
                wrong.add(["\(size)", contender.rawValue] + result.falseDeaths.map { $0.text(1) })
            }
        }
        quiet.note(
            "The table covers \(numbers.first ?? 60) s without load or faults, beginning \(settling) s after "
                + "all nodes have found each other. Bytes include Ethernet headers.")
        deaths.note("The figures are from \(benchmark.kills) consecutive kills with `kill -9`.")
        wrong.note("Each phase lasts \(numbers.first ?? 60) s.")
        try quiet.publish()
        try deaths.publish()
        wrong.show()
    }

    struct Result: Sendable {
        var bytes = 0.0
        var resident = 0.0
        var cpu = 0.0
        var firstSuspicions: [Double] = []
        var allDead: [Double] = []
        /// Detection times of all observers.
        var deaths: [Double] = []
        var returns: [Double] = []
        /// Per node and hour: without faults, at 10 % and 30 % loss, with starved nodes.
        var falseDeaths: [Double] = []
    }

    /// Measures both at the same time, so that other load on the machine affects both.
    private func compare(_ size: Int) async throws -> [Result] {
        try roomForNeighbours(2 * size * size)
        return try await withThrowingTaskGroup(of: (Contender, Result).self) { group in
            for contender in Contender.allCases {
                group.addTask { (contender, try await measure(contender, size)) }
            }
            var results: [Contender: Result] = [:]
            for try await (contender, result) in group { results[contender] = result }
            return Contender.allCases.compactMap { results[$0] }
        }
    }

    /// Enlarges the kernel's table of neighbours (ARP), which all namespaces share. By default it has room for 1,024;
    /// when it is full, packets are dropped.
    private func roomForNeighbours(_ count: Int) throws {
        let path = "/proc/sys/net/ipv4/neigh/default/gc_thresh3"
        let known = Int(try Files.read(path).prefix { $0.isNumber }) ?? 0
        if known < 2 * count { try Files.write("\(2 * count)", to: path) }
    }

    private func measure(_ contender: Contender, _ size: Int) async throws -> Result {
        let clan = try await Clan(contender, size)
        let begin = monotonicSeconds()
        for index in 0..<size { try clan.start(index) }
        let isWhole = try await clan.wait(since: begin, seconds: 120) { words in
            Set(words.filter { $0.kind == .joined }.map { $0.observer * size + $0.subject }).count == size * (size - 1)
        }
        guard isWhole else { throw ChildFailure(description: "\(contender) of \(size): not all nodes know each other") }
        try await Task.sleep(for: .seconds(Self.settling))
        var result = Result()
        try await idle(clan, &result)
        for percent in [10, 30] {
            try await clan.network.loss(percent)
            result.falseDeaths.append(try await falseDeaths(clan) { try await Task.sleep(for: .seconds(seconds)) })
            try await clan.network.heal()
            try await settle(clan)
        }
        result.falseDeaths.append(try await falseDeaths(clan) { try await starve(clan) })
        try await settle(clan)
        for round in 0..<kills { try await kill(clan, round * 7 % size, &result) }
        await clan.end()
        print("\(contender.rawValue) of \(size) is done")
        return result
    }

    private func idle(_ clan: Clan, _ result: inout Result) async throws {
        let (before, usage) = (try await clan.network.traffic(), try clan.usage())
        let start = monotonicSeconds()
        let wrong = try await falseDeaths(clan) { try await Task.sleep(for: .seconds(seconds)) }
        let span = monotonicSeconds() - start
        let (after, used) = (try await clan.network.traffic(), try clan.usage())
        let sent = zip(before, after).reduce(0) { $0 + $1.1.sentBytes - $1.0.sentBytes }
        result.bytes = Double(sent) / span / Double(clan.count)
        result.resident = used.reduce(0) { $0 + Double($1.residentKiB) / 1024 } / Double(clan.count)
        let cpu = zip(usage, used).reduce(0) { $0 + $1.1.since($1.0).cpu }
        result.cpu = cpu / span / Double(clan.count) * 100
        result.falseDeaths.append(wrong)
    }

    private func falseDeaths(_ clan: Clan, while body: () async throws -> Void) async throws -> Double {
        let start = monotonicSeconds()
        try await body()
        let hours = (monotonicSeconds() - start) / 3600
        // A death counts once, however many nodes report it, unless the node has returned in between.
        var dead: Set<Int> = []
        var count = 0
        for word in clan.words(since: start) {
            switch word.kind {
            case .died: if dead.insert(word.subject).inserted { count += 1 }
            case .joined: dead.remove(word.subject)
            case .suspected: break
            }
        }
        return Double(count) / hours / Double(clan.count)
    }

    private func starve(_ clan: Clan) async throws {
        let end = monotonicSeconds() + seconds
        var turn = 0
        while monotonicSeconds() < end {
            let starved = (0..<max(1, clan.count / 4)).map { (turn + $0) % clan.count }
            turn += starved.count
            for index in starved { clan.send(SIGSTOP, to: index) }
            try await Task.sleep(for: .seconds(4))
            for index in starved { clan.send(SIGCONT, to: index) }
            try await Task.sleep(for: .seconds(6))
        }
    }

    /// Waits until nodes that were declared dead have returned.
    private func settle(_ clan: Clan) async throws { try await Task.sleep(for: .seconds(20)) }

    private func kill(_ clan: Clan, _ victim: Int, _ result: inout Result) async throws {
        let others = clan.count - 1
        let killed = monotonicSeconds()
        await clan.kill(victim)
        let isKnown = try await clan.wait(since: killed, seconds: 90) { words in
            Set(words.filter { $0.kind == .died && $0.subject == victim }.map(\.observer)).count == others
        }
        guard isKnown else { throw ChildFailure(description: "\(clan.contender): g\(victim) is not dead for all") }
        let words = clan.words(since: killed).filter { $0.subject == victim }
        let dead = words.filter { $0.kind == .died }.map { $0.at - killed }
        if let first = words.first(where: { $0.kind == .suspected }) {
            result.firstSuspicions.append(first.at - killed)
        }
        result.deaths += dead
        result.allDead.append(dead.max() ?? 0)
        let started = monotonicSeconds()
        try clan.start(victim)
        let isBack = try await clan.wait(since: started, seconds: 90) { words in
            Set(words.filter { $0.kind == .joined && $0.subject == victim }.map(\.observer)).count == others
        }
        guard isBack else { throw ChildFailure(description: "\(clan.contender): g\(victim) is not back for all") }
        let heard = clan.words(since: started).filter { $0.kind == .joined && $0.subject == victim }.map(\.at).sorted()
        let part = heard[min(Int((Double(heard.count) * 0.99).rounded(.up)), heard.count) - 1]
        result.returns.append(part - heard[0])
        try await Task.sleep(for: .seconds(5))
    }
}

extension Spread {
    /// Median, minimum and maximum with one decimal.
    fileprivate var text1: String { "\(median.text(1)) (\(least.text(1))–\(most.text(1)))" }
}
