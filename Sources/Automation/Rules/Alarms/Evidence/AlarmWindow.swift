import Catalogue
import Model

/// The `window` of one alarm, whichever kind its `aggregate` needs.
struct AlarmWindow: Sendable {
    private let rule: AlarmRule
    private let meaning: SeriesMeaning
    private var corrections: [Correction] = []
    /// The time at which the board has booted, in Unix milliseconds.
    private var bootTime: Int64 = 0
    private var counted = Window()
    /// The window of an aggregate that follows values through time. It begins with the first reading.
    private var timed: TimedWindow?
    /// The last result of an aggregate that changes only with a reading.
    private(set) var result: Double?

    init(_ rule: AlarmRule, on source: SiteSeries, _ step: Step) {
        self.rule = rule
        meaning = step.rules.meaning(of: source)
        followCorrections(of: source, step)
    }

    /// Gives the window the corrections of its series, so that an edit of a meter's `scale` or `offset` is no increase.
    mutating func followCorrections(of source: SiteSeries, _ step: Step) {
        guard rule.aggregate == .increase else { return }
        bootTime = step.timestamp.wall.rawValue - step.timestamp.sinceBoot.nanoseconds / 1_000_000
        corrections = step.rules.catalogue.corrections(of: source.series, on: source.board)
        timed?.addEdits(among: corrections, bootTime: bootTime)
    }

    /// - Parameter number: `nil` for a reading without a usable value.
    mutating func add(_ number: Double?, at time: Duration) {
        if rule.aggregate.followsTime {
            if timed == nil {
                timed = TimedWindow(rule, meaning: meaning, at: time)
                timed?.addEdits(among: corrections, bootTime: bootTime)
            }
            timed?.add(number, at: time)
        } else if let number, let length = rule.window {
            result = counted.add(number, at: time, length: length, rule.aggregate).flatMap { $0.isFinite ? $0 : nil }
        }
    }

    /// Leaves out a time in which no gateway has listened.
    mutating func skip(_ downtime: ClosedRange<Duration>) { timed?.skip(downtime) }

    /// Gets the end of the value, or a sign that it still holds.
    mutating func follow(_ news: Observation) {
        if news.kind == .ended { timed?.add(nil, at: news.time) } else { timed?.confirm(at: news.time) }
    }

    /// Moves a window that follows the values through time. `isWhole` is `false` while it has watched for less than its
    /// length.
    mutating func advance(to time: Duration) -> (value: Double, isWhole: Bool)? { timed?.result(at: time) }
}
