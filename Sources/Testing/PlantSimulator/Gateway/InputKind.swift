import Rules

/// A case of `RuleInput`, without its values.
package enum InputKind: CaseIterable, Sendable {
    case stored, unchanged, lineRead, heard, active, missedChange, retained, retainedChange, ended, rejected
    case mayBeAsleep, unreachable, online, withdrawn, bridge, reconnected, kept, signOfLife

    init(_ input: RuleInput) {
        switch input {
        case .stored: self = .stored
        case .unchanged: self = .unchanged
        case .lineRead: self = .lineRead
        case .heard: self = .heard
        case .active: self = .active
        case .missedChange: self = .missedChange
        case .retained: self = .retained
        case .retainedChange: self = .retainedChange
        case .ended: self = .ended
        case .rejected: self = .rejected
        case .mayBeAsleep: self = .mayBeAsleep
        case .unreachable: self = .unreachable
        case .online: self = .online
        case .withdrawn: self = .withdrawn
        case .bridge: self = .bridge
        case .reconnected: self = .reconnected
        case .kept: self = .kept
        case .signOfLife: self = .signOfLife
        }
    }
}
