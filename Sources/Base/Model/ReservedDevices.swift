// The device names under which a gateway stores and counts its own data. A sensor with such a name could forge that
// data, for example end an alarm.
extension DeviceID {
    /// Its flags are the states of the alarms.
    package static let alarms = DeviceID("(alarms)")
    /// Its series say how a gateway is, with `health` in `[site]`.
    package static let health = DeviceID("(health)")
    /// Its series are those of `[[derived]]`.
    package static let derived = DeviceID("derived")

    /// `true` if its series are the gateway's own reports. Patterns of rules do not match them, and they have no
    /// windows.
    package var isReport: Bool { self == .alarms || self == .health }

    /// The names that no device may have. Stored readings and counts do have them.
    ///
    /// - Parameter hasDerivedSeries: Without derived series, ``derived`` is an ordinary name that sites may use.
    package static func reserved(hasDerivedSeries: Bool) -> [DeviceID] {
        // The ledger counts under the two after the reports, and the metrics page sums devices under the last.
        let names = [alarms, health, DeviceID("(unrouted)"), DeviceID("(unattributed)"), DeviceID("(others)")]
        return hasDerivedSeries ? names + [derived] : names
    }
}
