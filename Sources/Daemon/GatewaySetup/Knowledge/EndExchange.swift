// Pure.
package import Model

/// Decides which ends of values a gateway publishes again after its start, and which of its peers' are news.
package struct EndExchange: Sendable {
    /// Those from before the start that are not published yet.
    private var saved: [ValueEnd]
    /// Those of peers that were passed on already.
    private var known: Set<ValueEnd> = []

    package init(saved: [ValueEnd]) { self.saved = saved }

    /// Returns the ends from before the start, because a peer that joins later would otherwise use those values. An end
    /// waits while a wrong clock could put new readings before it.
    package mutating func takeSaved(at now: Timestamp) -> [ValueEnd] {
        let firstDue = saved.partition { now.isTrusted || $0.timestamp.boot == now.boot }
        defer { saved.removeSubrange(firstDue...) }
        return Array(saved[firstDue...])
    }

    /// Returns the ends that this gateway has not seen before.
    ///
    /// - Parameter published: All that peers publish now.
    package mutating func news(among published: [ValueEnd]) -> [ValueEnd] {
        let new = published.filter { known.insert($0).inserted }
        // Ends that are no longer published need no memory. Any that returns is only passed on again.
        if known.count > 2 * published.count + Limits.devices { known = Set(published) }
        return new
    }
}
