import Commissioning
import ConnectorKit
import Model

/// One check of `covey doctor`. It changes nothing.
struct Check: Sendable {
    /// Named in the finding if the check does not end.
    let name: String
    let run: @Sendable () async -> [Finding]

    init(_ name: String, run: @escaping @Sendable () async -> [Finding]) {
        self.name = name
        self.run = run
    }

    /// Runs all checks at the same time. Those that have not ended after `limit` are reported.
    static func runAll(_ checks: [Check], within limit: Duration) async -> [Finding] {
        await withTaskGroup(of: (Int, [Finding]).self) { group in
            for (index, check) in checks.enumerated() {
                group.addTask {
                    let hung = Finding(check.name, .problem, "no answer within \(limit.text)")
                    return (index, await bounded(limit, check.run) ?? [hung])
                }
            }
            var findings = [[Finding]](repeating: [], count: checks.count)
            for await (index, found) in group { findings[index] = found }
            return findings.flatMap(\.self)
        }
    }
}
