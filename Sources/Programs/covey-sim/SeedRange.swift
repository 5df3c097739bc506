import ArgumentParser

/// `1..100`, or a single seed.
struct SeedRange: ExpressibleByArgument {
    enum Next {
        case proceed
        /// No further history begins.
        case stop
    }

    let first: UInt64
    let last: UInt64
    var count: Int { Int(last - first) + 1 }

    init?(argument: String) {
        let ends = argument.split(separator: ".", omittingEmptySubsequences: true).compactMap { UInt64($0) }
        guard let first = ends.first, let last = ends.last, ends.count <= 2, first <= last, last < .max else {
            return nil
        }
        self.first = first
        self.last = last
    }

    /// Simulates `jobs` seeds at a time, and reports their histories in the order of the seeds.
    func run<History: Sendable>(
        jobs: Int, _ simulate: @escaping @Sendable (UInt64) -> History, report: (UInt64, History) -> Next
    ) async {
        await withTaskGroup(of: (UInt64, History).self) { group in
            var waiting = first..<last + 1
            var early: [UInt64: History] = [:]
            var due = first
            for _ in 0..<max(1, jobs) {
                if let seed = waiting.popFirst() { group.addTask { (seed, simulate(seed)) } }
            }
            while let (seed, history) = await group.next() {
                early[seed] = history
                while let history = early.removeValue(forKey: due) {
                    if report(due, history) == .stop { waiting = 0..<0 }
                    due += 1
                }
                if let seed = waiting.popFirst() { group.addTask { (seed, simulate(seed)) } }
            }
        }
    }
}
