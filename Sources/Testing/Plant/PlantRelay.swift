// Pure.

/// A relay, with what its firmware does by itself.
struct PlantRelay: Sendable {
    enum Action {
        case trip
        /// A Tasmota starts again after a trip.
        case retry
    }

    private enum State {
        case off
        case on(since: Duration, isResumed: Bool)
        /// It was on, and will be when its power returns.
        case suspended
        case tripped(at: Duration)
    }

    /// Tasmota's defaults: `MaxPowerWindow`, and `SetOption33`.
    private static let retryTime = Duration.seconds(30)
    private static let retryLimit = 5

    private let link: PlantDevice.Link
    private let resumes: Bool
    private var state = State.off
    private var overloadTime = Duration.zero
    private var retries = 0

    /// - Parameter hasFactorySettings: A Tasmota then has `PowerOnState 3`, and restores its last state.
    init(_ link: PlantDevice.Link, hasFactorySettings: Bool) {
        self.link = link
        resumes = link == .tasmota && hasFactorySettings
    }

    /// `nil` while it is off.
    var onSince: Duration? { if case .on(let since, _) = state { since } else { nil } }
    /// `nil` unless it is on, and has started by itself.
    var resumedAt: Duration? { if case .on(let since, true) = state { since } else { nil } }
    var isSuspended: Bool { if case .suspended = state { true } else { false } }

    mutating func set(isOn: Bool, now: Duration) {
        guard isOn != (onSince != nil) else { return }
        state = isOn ? .on(since: now, isResumed: false) : .off
    }

    mutating func setPower(_ hasPower: Bool, now: Duration) {
        switch (state, hasPower) {
        case (.suspended, true): state = .on(since: now, isResumed: true)
        case (.on, false): state = resumes ? .suspended : .off
        case (.tripped, false): state = .off
        default: break
        }
    }

    mutating func advance(by elapsed: Duration, isOverloaded: Bool, now: Duration) -> Action? {
        overloadTime = isOverloaded && onSince != nil ? overloadTime + elapsed : .zero
        switch state {
        case .on where overloadTime >= .seconds(link == .tasmota ? 12 : 2):
            state = .tripped(at: now)
            return .trip
        case .tripped(let time) where link == .tasmota && now - time >= Self.retryTime && retries < Self.retryLimit:
            retries += 1
            state = .on(since: now, isResumed: true)
            return .retry
        default: return nil
        }
    }
}
