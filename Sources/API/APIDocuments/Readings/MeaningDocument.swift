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
    package var label = ""
    package var flagWords: [String]?
    package var displayUnit: String?
    package var displayFactor: Double?
    package var rank = 0
    package var isMain = false
    package var isMeter = false
    package var totalLabel: String?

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
        member("label", &label, "The plain name of the metric, for where name is null")
        member.ifPresent("flag_words", &flagWords, "For false and for true")
        member.ifPresent("display_unit", &displayUnit, "If people read another unit, such as kWh for Wh")
        member.ifPresent("display_factor", &displayFactor, "Converts from unit to display_unit")
        member("rank", &rank, "0 for the most telling value of its device")
        member("is_main", &isMain, "One of the few values that its device exists for")
        member("is_meter", &isMeter, "A counter whose use no other counter of its device includes")
        member.ifPresent("total_label", &totalLabel, "The tariffs of a device with the same text add up to one meter")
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

/// A series of a device, and the probe that it belongs to.
package struct ProbeDocument: Document {
    package var device: String = ""
    package var series: String = ""
    package var id: String?
    package var isPresent: Bool = false

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("device", &device)
        member("series", &series, "The part of its metrics before the dot")
        member("id", &id, "Null if the series has no probe")
        member("present", &isPresent, "The device's last list of probes had it")
    }
}
