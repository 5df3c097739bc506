package import ControlAPI
import Environment
import GatewayCore
import GatewayRules
import GatewayStatus
import Model
import Posix
import RingLog

/// The content of `/v1/events`.
package actor LiveUpdates {
    /// Series in one update. If more have changed, each has the same chance, and the others wait.
    private static let limit = 1000

    private var sent: Set<ReadingPosition>?

    package init() {}

    package func next(_ backend: GatewayBackend) async -> EventFeed.Update {
        let document = await backend.document()
        var (status, values) = (JSONWriter(), JSONWriter())
        document.write(to: &status, isBrief: true)
        let core = document.core
        let all = core.latest.all + core.copiedLatest.all
        let changed = all.filter { sent?.contains(ReadingPosition($0)) == false }.shuffled()
        sent = Set(all.map(ReadingPosition.init)).subtracting(changed.dropFirst(Self.limit).map(ReadingPosition.init))
        let (owners, clock) = (core.owners(node: document.node, name: document.gateway), core.ring.clock)
        values.array { json in
            for stored in changed.prefix(Self.limit) {
                stored.write(to: &json, owner: owners[stored.log], clock: clock)
            }
        }
        return EventFeed.Update(status: status.bytes, latest: changed.isEmpty ? nil : values.bytes)
    }
}

/// Identifies a reading among all logs.
private struct ReadingPosition: Hashable {
    private let log: LogID
    private let offset: Offset

    init(_ stored: StoredReading) {
        log = stored.log
        offset = stored.offset
    }
}
