// Pure.

/// What a person can see of the gateways' work without asking them.
package enum Sighting: Sendable {
    /// A broker has passed the reading on to its subscribers.
    case delivered(sensor: String, value: Double)
    /// A broker has passed on that the sensor is offline, which ends its value.
    case offline(sensor: String)
    case switched(PlantDevice, isOn: Bool)
    /// The dead man's timer of the relay has switched it off.
    case expired(PlantDevice)
    /// The gateway of this board has answered that the order is carried out.
    case accepted(Order, board: Int)
    /// The text of any notification.
    case message(String)
    /// The phone has got a notification of the frost alarm.
    case notified(bed: String, BedState)
    /// The phone has got the death of these boards, or their return.
    case missing(boards: [Int], isTrue: Bool)
    case heartbeat(isOK: Bool)
    /// A subscriber has got the energy total, in kWh.
    case total(Double)

    /// Reads the members of a notification or a heartbeat as a person would; `nil` if no property looks at it.
    ///
    /// - Parameter boards: The names of their gateways.
    package init?(notification members: [String: String], boards: [String]) {
        if let health = members["health"] {
            self = .heartbeat(isOK: health == "ok")
            return
        }
        if members["alarm"] == "(faults)" {
            let faults = (members["series"] ?? "").split(separator: ", ")
            let missing = boards.indices.filter { faults.contains("peer-missing \(boards[$0])") }
            self = .missing(boards: missing, isTrue: members["state"] == "active")
            return
        }
        guard members["alarm"] == "frost", let series = members["series"] else { return nil }
        let bed = String(series.prefix { $0 != "/" })
        switch members["state"] {
        case "cleared": self = .notified(bed: bed, .normal)
        case "active": self = .notified(bed: bed, members["text"]?.contains("silent") == true ? .silent : .frozen)
        default: return nil
        }
    }
}
