import APIDocuments
import HTTPAPI
import Environment
import GatewayCore
import GatewayStatus
import Model
import Posix
import RingLog
import Rules

/// The content of `/v1/events`.
actor LiveUpdates {
    /// Series in one update. If more have changed, each has the same chance, and the others wait.
    private static let limit = 1000

    private var sent: Set<ReadingPosition>?

    func next(from source: StatusSource, _ limits: LimitRoutes) async -> EventFeed.Update {
        source.context.peerValues.refreshInBackground()
        let snapshot = await source.snapshot()
        var values = JSONWriter()
        let core = snapshot.core
        let newest = source.context.newestValues(of: core, node: snapshot.node)
        let all = Array(zip(newest, await source.context.verdicts(on: newest, in: core)))
        let changed = all.filter { sent?.contains(ReadingPosition($0, $1)) == false }.shuffled()
        sent = Set(all.map(ReadingPosition.init)).subtracting(changed.dropFirst(Self.limit).map(ReadingPosition.init))
        values.array { json in
            // Events name the gateway that has stored a reading.
            for (value, verdict) in changed.prefix(Self.limit) {
                value.write(to: &json, with: verdict, site: nil, clock: core.ring.clock)
            }
        }
        let versions = [
            "status": snapshot.digest, "alarms": await source.rules.revision,
            "rules": limits.rulesDocument.json.hashValue,
            "page": source.context.buckets.pageSettings.revision, "catalogue": source.context.sharedCatalogue.revision,
        ]
        return EventFeed.Update(
            status: snapshot.document(isBrief: true).json, latest: changed.isEmpty ? nil : values.bytes,
            versions: versions)
    }
}

/// Identifies a reading among all logs. A change of its state is news too.
private struct ReadingPosition: Hashable {
    private let log: LogID
    private let offset: Offset
    private let state: ShownState

    init(_ value: NewestValue, _ verdict: ShownValues.Verdict) {
        log = value.entry.stored.log
        offset = value.entry.stored.offset
        state = verdict.state
    }
}
