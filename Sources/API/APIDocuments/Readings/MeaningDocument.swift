package import Model

/// An element of `/v1/catalogue`.
package struct MeaningDocument: Document {
    package var device = ""
    package var metric = ""
    package var gateway: String?
    package var kind = ""
    package var quantity: String?
    package var unit: String?
    package var deviceName: String?
    package var name: String?
    package var role = ""
    package var longestHold: Double?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("device", &device)
        member("metric", &metric)
        member("gateway", &gateway)
        member("kind", &kind, "sample, held, state, counter, resetting-counter, net-counter or angle")
        member("quantity", &quantity, "A device class of Home Assistant")
        member("unit", &unit, "That of windows and charts")
        member("device_name", &deviceName)
        member("name", &name)
        member("role", &role, "main, other or diagnostic")
        member("max_hold_s", &longestHold, "Null if the interval of the readings decides")
    }
}

/// An element of `/v1/retired`.
package struct RetirementDocument: Document {
    package var device = ""
    package var time = UnixTime(0)
    package var successor: String?
    package var author: String?
    package var notes: [String]?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("device", &device)
        member("t", &time)
        member("successor", &successor)
        member.ifPresent("by", &author, "The phone that has ordered it")
        member.ifPresent("notes", &notes, "In the answer to PUT: the alarms that end, and what is left to do")
    }
}
