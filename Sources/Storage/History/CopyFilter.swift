package import Model

/// Finds the readings that several gateways have stored from one message, as in a partition: they have the same time
/// and content, and are in different logs. Equal readings of one log are different messages.
///
/// It gets readings in the order of time and log, ascending or descending.
package struct CopyFilter<Content: Hashable & Sendable>: Sendable {
    private var time: Int64?
    private var log: LogID?
    /// The readings of the present time from the present log that are no copies.
    private var fresh: [(content: Content, place: Int)] = []
    /// The places of those from earlier logs, and how many of them the present log has repeated.
    private var earlier: [Content: [Int]] = [:]
    private var repeats: [Content: Int] = [:]

    package init() {}

    /// Returns the place of the reading that this one is a copy of; `nil` if it is none.
    ///
    /// - Parameter place: Any number by which the caller knows this reading.
    package mutating func original(of content: Content, at time: Int64, in log: LogID, place: Int = 0) -> Int? {
        if time != self.time {
            self.time = time
            if !earlier.isEmpty { earlier = [:] }
            fresh.removeAll(keepingCapacity: true)
        }
        if log != self.log {
            self.log = log
            for reading in fresh { earlier[reading.content, default: []].append(reading.place) }
            fresh.removeAll(keepingCapacity: true)
            if !repeats.isEmpty { repeats = [:] }
        }
        if !earlier.isEmpty, let places = earlier[content], case let count = repeats[content] ?? 0, count < places.count
        {
            repeats[content] = count + 1
            return places[count]
        }
        fresh.append((content, place))
        return nil
    }
}
