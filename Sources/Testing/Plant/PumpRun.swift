// Pure.

/// How long the pump has run, for its `max_on`. It knows only the relay, so it has a bound on each side of what
/// gateways may count.
struct PumpRun: Sendable {
    /// Since the pump went on, while a gateway was capable. Gateways must count at least that.
    private(set) var certainTime = Duration.zero
    /// All that it has run since the tank was last full, or the pump has rested.
    private var possibleTime = Duration.zero
    /// Since the pump went off, while a gateway was capable.
    private var offTime = Duration.zero
    private var wasOn = false
    private var wasFull: Bool = false

    init() {}

    private init(possibleTime: Duration, wasOn: Bool) {
        self.possibleTime = possibleTime
        self.wasOn = wasOn
    }

    /// `true` while gateways may keep it off for having run too long.
    var mayRest: Bool {
        !wasOn && possibleTime >= PlantRules.longestRun - Judge.reactionTime && offTime < PlantRules.rest
    }

    /// The pump has no power, and will resume. Gateways that find it on count such a gap.
    mutating func addGap(_ elapsed: Duration) {
        possibleTime += elapsed
        offTime = .zero
    }

    /// - Parameter isDisturbed: `true` while a person or a separated gateway may switch it against the gateway that
    ///   counts.
    mutating func advance(by elapsed: Duration, isOn: Bool, isFull: Bool, isServed: Bool, isDisturbed: Bool) {
        let served = isServed ? elapsed : .zero
        let wasOn = exchange(&self.wasOn, with: isOn)
        // A run that has reached its limit starts over, even if the tank is emptied before the pump can stop.
        if exchange(&wasFull, with: isFull), !isFull { certainTime = .zero }
        if isDisturbed {
            self = PumpRun(possibleTime: PlantRules.longestRun, wasOn: isOn)
        } else if isOn {
            if offTime >= PlantRules.rest { possibleTime = .zero }
            certainTime += served
            possibleTime += elapsed
            offTime = .zero
        } else {
            if wasOn, isFull, isServed, possibleTime < PlantRules.longestRun { possibleTime = .zero }
            certainTime = .zero
            offTime += served
        }
    }
}
