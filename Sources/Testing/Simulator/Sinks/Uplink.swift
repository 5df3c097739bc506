/// The way from the site to its sinks, while it has faults. All gateways share its bandwidth.
struct Uplink {
    /// A router forgets a connection that is idle for this long. Real ones wait for minutes, which is longer than a
    /// history.
    private static let memory = 4 * SimulatedTime.second
    private static let roundTrip = 600 * SimulatedTime.millisecond

    /// When its queue is empty.
    private var freeAt: Int64 = 0
    /// When the connection of a gateway to a sink was last used. The key has both indices.
    private var usedAt: [[Int]: Int64] = [:]

    /// Returns the time until the answer.
    mutating func carry(readings: Int, perSecond: Int64, at time: Int64) -> Int64 {
        freeAt = max(freeAt, time) + Int64(readings) * SimulatedTime.second / perSecond
        return freeAt - time + Self.roundTrip
    }

    /// Returns `true` if the request is lost. The next one then opens a new connection.
    mutating func hasForgotten(gateway: Int, sink: Int, at time: Int64) -> Bool {
        let isForgotten = usedAt[[gateway, sink]].map { time - $0 > Self.memory } ?? false
        usedAt[[gateway, sink]] = isForgotten ? nil : time
        return isForgotten
    }
}
