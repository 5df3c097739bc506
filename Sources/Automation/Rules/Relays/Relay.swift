package import Duties
package import Model

/// A device of this gateway with the verbs on and off.
package struct Relay: Hashable, Sendable {
    package let device: String
    /// `true` if other gateways with this id mean the same device.
    package let isShared: Bool
    let safeLevel: Bool
    /// How long the relay may take to report a state.
    let timeout: Duration
    let duty: DutyID
    /// The protections that the rules apply. The output service has the minimum times of GPIO outputs, and the
    /// interlocks among them.
    package var protections = Protections()
    /// `true` if only the gateway that polls it gets its reports.
    package var isPolled = false
    /// `true` if it has a message that makes it report its state.
    package var canBeAsked: Bool = false
    /// The length of its ``DefaultTimer``; `nil` if it gets none.
    package var defaultTimer: Duration?
    /// `true` if it gets no ``defaultTimer``, but would keep an earlier one through any `on`.
    package var mayKeepOldTimer: Bool = false
    /// The duty that the gateways offer which know its protections; `nil` if it has none, or is not shared.
    package var protectionDuty: DutyID?
    /// Identifies the hardware, whatever its name; `nil` if only the name does.
    package var address: RelayAddress?

    package init(_ device: String, isShared: Bool, safeLevel: Bool, timeout: Duration) {
        self.device = device
        self.isShared = isShared
        self.safeLevel = safeLevel
        self.timeout = timeout
        duty = Duty.relay(device).id
    }

    /// The place of the same hardware among the relays of another configuration.
    func place(among others: [Relay]) -> Int? {
        others.firstIndex { $0.address == address && $0.device == device }
            ?? others.firstIndex { $0.address == address && address != nil }
    }
}

/// Where a relay is connected. The fact set has its text, so each version must derive the same.
package struct RelayAddress: Hashable, Sendable {
    private static let linePrefix = "gpio "

    let text: String

    package static func line(_ name: String) -> RelayAddress { RelayAddress(text: linePrefix + name) }

    /// The description is hashed, as a payload may have a secret.
    package static func network(_ description: String) -> RelayAddress {
        RelayAddress(text: String(description.stableHash, radix: 36))
    }

    /// `true` if the relay keeps its state without a gateway.
    var isOnNetwork: Bool { !text.hasPrefix(Self.linePrefix) }
}

/// News of a relay.
package enum RelayReport: Hashable, Sendable {
    case state(isOn: Bool)
    /// Why nothing can be sent; `nil` if it can.
    case notReadyReason(String?)
    /// The relay has refused the state, or has answered with something else.
    case refused(String)
    /// The relay will accept the state once a minimum time is over.
    case postponed(String)
    /// The relay has carried out a plain command.
    case commanded
    /// The relay has gone offline or has come back, so that its state is not known.
    case presenceChanged
    /// The protection of its device has switched it off, for a cause such as `overpower`. That may be old news.
    case tripped(String)
    /// The relay's device reports no cause for a trip of this kind.
    case tripEnded(TripKind)
    case timer(TimerNews)
}

/// A line of the audit trail of a relay.
package struct RelayAudit: Hashable, Sendable {
    /// Raw values are the words of commands.
    package enum Stage: String, Sendable {
        case attempt, done, failed, unknown
    }

    package let device: String
    let id: String
    let isOn: Bool
    package let stage: Stage
    /// Who wants the state.
    package let source: String

    /// `ID VERB STATE`, as for commands.
    package var text: String { "\(id) \(isOn ? "on" : "off") \(stage.rawValue)" }
}
