/// What is wrong with a sensor, a relay or the connection of a board.
struct EquipmentFailure: Hashable, Sendable {
    /// Raw values are part of the format.
    enum Kind: String, Sendable {
        /// The sensor sends nothing.
        case silent
        /// The sensor sends, but no usable value.
        case valueless
        /// The sensor loses its value again and again.
        case erratic
        /// The relay does not answer.
        case unanswered
        /// The relay answers, but does not switch on.
        case stuckOff
        /// The relay answers, but does not switch off.
        case stuckOn
        /// The gateway reaches no peer and no device.
        case cutOff
    }

    let kind: Kind
    /// `DEVICE/METRIC` of a sensor, or the name of a relay or gateway.
    let name: String
    /// The gateway whose hardware it is; `nil` for equipment of the site.
    var board: String?
    /// How long the failure had lasted when it was found, or when its entry was added to the fact set.
    var initialDuration: Duration
    /// After an outage, a sound sensor has reported within this time. It is the `max_age` of the rule.
    var reportTime: Duration = .zero
    /// `true` for the first of several devices that have vanished together. Their ``Incident`` is then an outage.
    var isInOutage: Bool = false
    /// `true` if only the sensor's ``Rhythm`` suggests the failure.
    var isEstimate: Bool = false

    /// The kind as far as it gets a message of its own. A loose contact is one failure, whichever way it shows.
    var announcedKind: Kind { kind == .erratic ? .valueless : kind }

    var isOfSensor: Bool { [.silent, .valueless, .erratic].contains(kind) }

    /// `true` if the device has vanished, so that a lost network or power supply would explain it.
    var isAbsence: Bool { kind == .silent || kind == .unanswered }

    /// The name of the device, without the metric of a sensor.
    var device: String {
        guard isOfSensor, let slash = name.lastIndex(of: "/") else { return name }
        return String(name[..<slash])
    }
}
