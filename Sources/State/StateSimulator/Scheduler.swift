import Environment
import Model

/// Simulated time, and the only source of randomness of a history.
package final class Scheduler {
    package private(set) var now = Duration.zero
    private var generator: SeededRandom
    /// The next one last.
    private var events: [(time: Duration, action: () -> Void)] = []

    package init(seed: UInt64) { generator = SeededRandom(seed: seed) }

    package func random() -> UInt64 { generator.next() }
    package func chance(percent: Int) -> Bool { random() % 100 < percent }
    package func pick<Element>(_ choices: [Element]) -> Element { choices[Int(random() % UInt64(choices.count))] }
    package func time(upTo limit: Duration) -> Duration { .nanoseconds(1 + random() % UInt64(limit.nanoseconds)) }

    package func after(_ delay: Duration, _ action: @escaping () -> Void) {
        let time = now + max(delay, .nanoseconds(1))
        events.insert((time, action), at: events.lastIndex { $0.time > time }.map { $0 + 1 } ?? 0)
    }

    package func run(for duration: Duration) {
        let end = now + duration
        while let next = events.last, next.time <= end {
            events.removeLast()
            now = next.time
            next.action()
        }
        now = end
    }

    /// Drops the remaining events, which hold the objects of the history.
    package func finish() { events = [] }
}
