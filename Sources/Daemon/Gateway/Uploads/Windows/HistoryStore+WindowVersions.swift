import GatewayCore
import GatewaySetup
import Model
import Statistics

extension HistoryStore {
    /// Returns the batch as a sink gets it, with the ``WindowVersion`` of each window.
    ///
    /// - Parameter replaces: `true` gives each window the value of its highest revision.
    func resolveWindows(in stored: NativeBatch, replaces: Bool) async throws -> NativeBatch {
        var batch = stored
        let items = stored.items.map(\.asUploaded)
        batch.items = items
        let places = items.indices.filter { items[$0].revision > 0 || replaces && items[$0].window != nil }
        let starts = Dictionary(grouping: places) { items[$0].time }.sorted { $0.key < $1.key }
        guard let first = starts.first?.key, let last = starts.last?.key else { return batch }
        var reader = try StoredWindowReader(
            first..<UnixTime(last.rawValue + 1), of: Set(places.map { items[$0].series.device }), history: self)
        let owner = await context.clockAndOwners.owners[batch.log]
        for (start, places) in starts {
            let windows = try await reader.windows(at: start)
            for place in places {
                let series = stored.items[place].series
                guard let window = windows[series, context.board(of: series.device, storedBy: owner)] else {
                    continue
                }
                if !window.firstGateway.isEmpty { batch.items[place].window?.gateway = window.firstGateway }
                if let offset = window.legacyOffset { batch.items[place].window?.legacyOffset = offset }
                guard replaces, window.revision > items[place].revision else { continue }
                batch.items[place].window?.revision = window.revision
                batch.items[place].value = window.value
            }
        }
        return batch
    }
}
