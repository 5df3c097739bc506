import LogFormat
import Model

extension RingLog {
    /// Inserts logs whose records are damaged into the order of logs. Each is placed where its readings are, before the
    /// first log whose readings came later, because callers that continue from a position need the true order. A log of
    /// which only gaps are known counts as the oldest.
    mutating func placeUnnamedLogs(_ found: [Recovery.Found]) {
        let named = Set(logOrder)
        let unnamed = indexes.keys.filter { !named.contains($0) }.sorted()
        guard !unnamed.isEmpty else { return }
        let arrivals = arrivals(found)
        for log in unnamed {
            guard let arrival = arrivals[log] else {
                logOrder.insert(log, at: 0)
                continue
            }
            // Copies are skipped, because they arrive in any order.
            let next = logOrder.firstIndex { indexes[$0]?.origin.node == nil && arrivals[$0] ?? 0 > arrival }
            logOrder.insert(log, at: next ?? logOrder.endIndex)
        }
    }

    /// The order in which logs got their first readings. Merged segments do not show it.
    private func arrivals(_ found: [Recovery.Found]) -> [LogID: Int] {
        var arrivals: [LogID: Int] = [:]
        for item in found where item.kind == .hot {
            let blocks = item.scan?.blocks.map(\.runs) ?? item.footer?.blocks.map(\.runs) ?? []
            for run in blocks.joined() + (item.scan?.undecodable ?? []) where arrivals[run.log] == nil {
                arrivals[run.log] = arrivals.count
            }
        }
        return arrivals
    }
}
