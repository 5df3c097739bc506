import Environment
import Model

/// The simulated time of one site, and what is due in it. Time counts from the beginning of a case.
final class Timeline {
    /// The date of the time zero.
    let firstWall: UnixTime
    private(set) var now: Duration
    var random: SeededRandom
    /// The latest first. A site has only a few dozen.
    private var agenda: [(at: Duration, action: () -> Void)] = []

    /// - Parameter firstWall: By default Monday, 12 January 2026, 06:00 UTC.
    init(startingAt start: Duration, seed: UInt64, firstWall: UnixTime = UnixTime(1_768_197_600_000)) {
        self.firstWall = firstWall
        now = start
        random = SeededRandom(seed: seed)
    }

    var wall: UnixTime { wall(at: now) }

    func wall(at time: Duration) -> UnixTime { UnixTime(firstWall.rawValue + time.nanoseconds / 1_000_000) }

    /// Actions of one moment keep their order.
    func schedule(after delay: Duration, _ action: @escaping () -> Void) {
        let time = now + max(.zero, delay)
        var place = agenda.count
        while place > 0, agenda[place - 1].at <= time { place -= 1 }
        agenda.insert((time, action), at: place)
    }

    func repeatEachSecond(_ action: @escaping () -> Void) {
        schedule(after: .seconds(1)) { [unowned self] in
            repeatEachSecond(action)
            action()
        }
    }

    func run(until end: Duration) {
        while let next = agenda.last, next.at <= end {
            agenda.removeLast()
            now = next.at
            next.action()
        }
        now = end
    }

    /// Frees all that waits.
    func clear() { agenda = [] }
}

/// A timer with one deadline.
final class Wakeup {
    private var deadline: Duration?
    private var generation: Int = 0

    /// Replaces the deadline, unless that is earlier and `keepsEarlier`.
    func set(
        _ time: Duration, keepsEarlier: Bool = false, now: Duration,
        schedule: (Duration, @escaping () -> Void) -> Void, _ action: @escaping () -> Void
    ) {
        if let deadline, deadline == time || keepsEarlier && deadline < time { return }
        deadline = time
        generation += 1
        schedule(time - now) { [self, generation] in
            guard generation == self.generation else { return }
            deadline = nil
            action()
        }
    }
}
