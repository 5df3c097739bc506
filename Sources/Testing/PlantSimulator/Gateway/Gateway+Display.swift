import GatewayCore
import GatewaySetup
import Model
import RingLog
import Rules

extension Gateway: Display {
    var name: String { board.name }

    var seriesStates: [String: ShownState] {
        let values = newestValues(among: core.latest.allEntries + core.copiedLatest.allEntries, of: core, node: node)
        let verdicts = verdicts(on: values, in: core, by: rules.engine.shownValues(at: timestamp))
        return Dictionary(zip(values.map(\.reading.series.description), verdicts.map(\.state))) { $1 }
    }

    /// Two boards may both store a message. Like a sink, this merges such copies by their time and value.
    func history(of series: String) -> [(value: Value, time: UnixTime)] {
        var history: [(value: Value, time: UnixTime)] = []
        var lastLog: LogID?
        for timed in storedReadings(from: nil, limit: .max, where: { $0.description == series }) {
            let row = (value: timed.stored.reading.value, time: timed.time)
            let isOtherLog = exchange(&lastLog, with: timed.stored.log) != timed.stored.log
            if !isOtherLog || history.last.map({ $0 != row }) ?? true { history.append(row) }
        }
        return history
    }
}
